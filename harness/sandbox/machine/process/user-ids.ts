/** The user ids of machines. An ordinary user has more than one only with subordinate ids (subuid(5)). */
import { readFileSync } from "node:fs";
import { userInfo } from "node:os";
import { tryOr } from "../../../core/index.ts";
import { isOnSystemPath, WITH_SUBORDINATE_IDS } from "./paths.ts";

/** Machines give system accounts the host's ids, up to that of `nobody`. */
const NEEDED_ID_COUNT = 65_536;

/** The prefix that runs a command as root of a user namespace, with the account's subordinate ids as the other users. */
export function rootPrefix(): readonly string[] {
  return hasSubordinateIds() ? WITH_SUBORDINATE_IDS : ["unshare", "--map-root-user", "--"];
}

/** Why machines have no user but root, with the fix. Undefined if they have several. */
export function whyOneUser(): string | undefined {
  if (hasSeveralUsers()) return undefined;

  const remedy = isOnSystemPath("newuidmap")
    ? "sudo usermod --add-subuids 1000000-1065535 --add-subgids 1000000-1065535 $USER"
    : "sudo apt-get install uidmap";
  return `the test machines cannot have users other than root. To enable them, run \`${remedy}\``;
}

function hasSeveralUsers(): boolean {
  if (process.getuid?.() !== 0) return hasSubordinateIds();

  // A drill's own process is root in its user namespace, if it has one.
  const mapsOnlyRoot = /^\s*0\s+\d+\s+1\s*$/.test(readOrEmpty("/proc/self/uid_map"));
  return !mapsOnlyRoot;
}

function hasSubordinateIds(): boolean {
  const names = tryOr(() => [userInfo().username, String(userInfo().uid)], [] as string[]);

  // with-subordinate-ids.pl takes the user's first range.
  const hasRange = (file: string): boolean => {
    const ranges = readOrEmpty(file)
      .split("\n")
      .map((line) => line.split(":"));
    const [, , idCount] = ranges.find(([name = ""]) => names.includes(name)) ?? [];
    return Number(idCount) >= NEEDED_ID_COUNT;
  };

  return ["/etc/subuid", "/etc/subgid"].every(hasRange) && ["newuidmap", "newgidmap"].every(isOnSystemPath);
}

function readOrEmpty(file: string): string {
  return tryOr(() => readFileSync(file, "utf8"), "");
}
