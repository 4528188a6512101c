/** Run ids sort by time, name the drill and end in a random suffix. */
import { randomBytes } from "node:crypto";

/** A new run id, e.g. `20261121T160501Z-etcd-quorum-loss-a1b2`. */
export function newRunId(
  drillId: string,
  now: Date = new Date(),
  suffix: string = randomBytes(2).toString("hex"),
): string {
  return `${stamp(now)}-${drillId}-${suffix}`;
}

/** A new id of a suite, e.g. `suite-20261121T160501Z-a1b2`: no run has such a name. */
export function newSuiteId(now: Date = new Date(), suffix: string = randomBytes(2).toString("hex")): string {
  return `suite-${stamp(now)}-${suffix}`;
}

function stamp(now: Date): string {
  return now.toISOString().replace(/\.\d+/, "").replaceAll(/[-:]/g, "");
}

/** Whether a folder's name is one that `newRunId` makes. */
export function isRunId(name: string): boolean {
  return /^\d{8}T\d{6}Z-[a-z0-9]+([.-][a-z0-9]+)*-[0-9a-f]{4}$/.test(name);
}

/** The timestamp in a suite folder's name, or undefined for other names. */
export function suiteTimestamp(name: string): string | undefined {
  return /^(?:suite|[a-z0-9]+(?:[.-][a-z0-9]+)*-(?:repeats|matrix))-(\d{8}T\d{6}Z)-[0-9a-f]{4}$/.exec(name)?.[1];
}

/** The id prefix of a run started `agoMs` ago. */
export function stampOf(agoMs: number, now: Date = new Date()): string {
  return stamp(new Date(now.getTime() - agoMs));
}
