/** The part of a ledger that reporters get while the drill runs. */
import type { LedgerEntry, MappedHost } from "../ledger/index.ts";

const SENT_KINDS = [
  "install",
  "phase",
  "fault",
  "detection",
  "role",
  "runbook",
  "step",
  "paused",
  "resumed",
  "failure-proven",
  "waiting",
  "application-wait",
  "application-count",
  "unready-pods",
  "restart",
  "old-data",
  "upgrade",
  "run-error",
  "end",
] as const;

/** A ledger entry that shows progress, the user's host names, what runs in the drill, or the start of a step. Steps come without their output. */
export type ProgressEntry =
  | Extract<LedgerEntry, { readonly kind: (typeof SENT_KINDS)[number] | "service-probe" | "kubernetes-check" }>
  | { readonly kind: "hosts"; readonly hosts: readonly MappedHost[] }
  | {
      readonly kind: "services";
      readonly store: string;
      readonly members: readonly string[];
      readonly isApplicationDown: boolean;
    }
  | {
      readonly kind: "step-started";
      readonly file: string;
      readonly id: string;
      readonly line: number;
      readonly node: string | null;
    };

/** Whether this kind of ledger entry always goes to reporters. Service probes and Kubernetes' checks go only when they change. */
export function isAlwaysForwarded(entry: LedgerEntry): entry is LedgerEntry & ProgressEntry {
  return (SENT_KINDS as readonly string[]).includes(entry.kind);
}
