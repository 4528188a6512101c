/** Checks or generates the data that a drill starts with, before anything is started. */
import { basename } from "node:path";
import type { StartDataRequest } from "../../sandbox/cluster/index.ts";
import { badInput, formatBytes } from "../../core/index.ts";
import { requireRoomForData } from "../disks.ts";
import { generatedSnapshot } from "../../sandbox/store/index.ts";
import { findingsOf } from "../../sandbox/data-files/backup/findings.ts";
import { isOfDqlite } from "../../sandbox/data-files/backup/judge-backup.ts";
import { openBackup, type Backup } from "../../sandbox/data-files/backup/open-backup.ts";
import type { CheckedData } from "../worker/messages.ts";

/**
 * A machine holds the data as its database, in its WAL, as a snapshot file, and restored beside the old folder.
 * A database takes a fifth more than its values.
 */
const COPIES_PER_MACHINE = 5;

export interface StartDataOptions {
  /** Undefined if the platform has no etcd among its programs. */
  readonly etcd: { readonly path: string; readonly version: string } | undefined;
  readonly progress: (message: string) => void;
  readonly signal: AbortSignal;
  /** Gets the unpacked backup. */
  readonly cleanup: DisposableStack;
}

/**
 * @throws DrillError `usage` for a backup that no drill can use, or data that the members cannot hold; `environment`
 * if the disk is too small.
 */
export async function prepareStartData(request: StartDataRequest, options: StartDataOptions): Promise<CheckedData> {
  const { gigabytes = 0, isFilledAfterStart, snapshot, takesSnapshot } = request;
  if (snapshot !== undefined) return openStartBackup(snapshot, request, options);

  requireRoom(gigabytes * 1e9, request);
  if (!takesSnapshot || isFilledAfterStart || gigabytes === 0) return { gigabytes };

  const { etcd } = options;
  if (etcd === undefined) throw badInput("To generate data, the platform needs etcd among its programs.");
  return { gigabytes, snapshot: await generatedSnapshot(gigabytes, { ...options, etcd }) };
}

async function openStartBackup(
  snapshot: string,
  request: StartDataRequest,
  { cleanup, etcd }: StartDataOptions,
): Promise<CheckedData> {
  if (!request.takesSnapshot) throw badInput("Only a drill on etcd() can start from a backup. Use --size instead.");
  if (request.gigabytes !== undefined) throw badInput("data: set either snapshot or gigabytes, but not both.");

  const file = basename(snapshot);
  const backup = await openBackup(snapshot, snapshot, cleanup);
  const problems = problemsOf(backup, request.installedVersion ?? etcd?.version);
  if (problems.length > 0) throw badInput(`${file}: ${problems.join(" ")} Nothing was started.`);

  const { ageMs, path, sizeBytes, timeSource } = backup;
  requireRoom(sizeBytes, request);
  return { snapshot: path, backup: { file, ageMs, timeSource } };
}

function requireRoom(bytes: number, { limit, machines }: StartDataRequest): void {
  if (limit !== undefined && bytes > limit.bytes) {
    const problem = `${formatBytes(bytes)} of data do not fit, because only ${formatBytes(limit.bytes)} leave room for the drill's writes`;
    throw badInput(`${problem}. Raise ${limit.setting}. Nothing was started.`);
  }
  requireRoomForData(bytes, COPIES_PER_MACHINE * machines);
}

function problemsOf(backup: Backup, etcdVersion: string | undefined): readonly string[] {
  if (isOfDqlite(backup)) return ["It is a backup of dqlite, but a drill can only start from an etcd snapshot."];

  const findings = findingsOf(backup, etcdVersion);
  const failures = findings.filter(({ outcome }) => outcome === "failed" || backup.whyUnread !== undefined);
  const problems = failures.map(({ text }) => text);
  if (backup.contents?.isAuthEnabled === true) {
    problems.push(
      "The backup has authentication enabled, so the drill's clients could not log in. Restore it on a test machine, run `etcdctl auth disable`, and save it again. To drill with authentication, use etcd({ auth: true }).",
    );
  }

  return problems;
}
