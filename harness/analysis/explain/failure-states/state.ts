import type { Blame } from "../diagnosis.ts";
import type { MemberFacts } from "../facts/members.ts";

/** The failure states of a cluster, for any store. A state that can cause another is listed before it. */
export const STATE_IDS = [
  "outside-unit",
  "data-missing",
  "stale-process",
  "exits",
  "split",
  "no-quorum",
  "member-down",
  "no-writes",
] as const;

export type StateId = (typeof STATE_IDS)[number];

/** What is wrong with some members when the recovery ends. It says nothing about the mistake behind it. */
export interface State {
  readonly id: StateId;
  readonly members: readonly MemberFacts[];
  /** One sentence. */
  readonly summary: string;
  /** The log message from the store, the kubelet or systemd that `summary` quotes. */
  readonly quote?: string | undefined;
  /** Who logged the quote, e.g. `etcd`. */
  readonly quoteSource?: string;
  /** The summary without the quote. */
  readonly condition?: string;
  /** The steps that caused this state, if the ledger proves it. They are reported in addition to any other cause. */
  readonly cause?: Blame | undefined;
  /** The steps that led to this state. They are reported as the cause only if no other cause is found. */
  readonly origin?: Blame | undefined;
}
