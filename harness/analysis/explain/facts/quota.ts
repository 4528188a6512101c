/** How much space etcd's members have, before and after the runbook. */
import type { MemberState } from "../../changes/index.ts";
import type { MemberFacts } from "./members.ts";

/** The setting that limits the size of a member's database. */
export const QUOTA_SETTING = "quota-backend-bytes";

/** etcd raises the alarm when the next write would not fit, so a database counts as full from this share of its quota. */
export const FULL_SHARE = 0.9;

/** https://etcd.io/docs/v3.6/dev-guide/limit/#storage-size-limit */
const DEFAULT_QUOTA_BYTES = 2 * 1024 ** 3;

/** The quota with which a member has started. 0 stands for the default. */
export function quotaBytesOf(state: MemberState | undefined): number {
  return Number(state?.settings[QUOTA_SETTING]) || DEFAULT_QUOTA_BYTES;
}

/** Whether the member's database fills its quota at the end of the recovery. */
export function isFull({ before, start, status }: MemberFacts): boolean {
  const quotaBytes = Number(status?.quotaBytes) || quotaBytesOf(start ?? before);
  return (status?.dataBytes ?? Infinity) >= FULL_SHARE * quotaBytes;
}
