/** Which releases of etcd can restore with --bump-revision and --mark-compacted. */
import { minorOf } from "../../../../core/index.ts";
import { entriesOf, type Ledger } from "../../../../ledger/index.ts";

/** The first release with these flags, by minor version (etcd's changelogs: pull requests 16193 and 16165). */
const FIRST_RELEASES: Readonly<Record<string, string>> = { "3.4": "3.4.27", "3.5": "3.5.10" };

/** For a reader whose version is not known. */
export const RELEASES_WITH_BUMP: string = `etcd ${Object.values(FIRST_RELEASES).join(", ")} or later`;

/** A release without the flags, and the nearest one that has them. */
export interface MissingBump {
  readonly version: string;
  readonly firstRelease: string;
}

/** Undefined if this version has the flags. */
export function missingBumpIn(version: string): MissingBump | undefined {
  const firstRelease = FIRST_RELEASES[minorOf(version)];
  if (firstRelease === undefined) return undefined;

  const isOlder = version.localeCompare(firstRelease, "en", { numeric: true }) < 0;
  return isOlder ? { version, firstRelease } : undefined;
}

/** Goes by the members' own version, since an installer may have chosen it. On kind, the tools have a version of their own. */
export function missingBumpOf(ledger: Ledger): MissingBump | undefined {
  const server = entriesOf(ledger, "server-version").find(({ name }) => name === "etcd");
  const tool = ledger.header.environment.programs.find(({ name }) => name === "etcdctl");

  return (server && missingBumpIn(server.version)) ?? (tool && missingBumpIn(tool.version));
}
