/** The input of all checks, derived once from the ledger. */
import type { JudgementPlan, Ledger, LedgerEntry, StepEntry, UnsupportedFeatures } from "../ledger/index.ts";
import {
  measureRecovery,
  memberNodesAfter,
  nodePlaces,
  secondClusterLedger,
  startingNodes,
  type NodePlace,
  type Recovery,
  type Timeline,
} from "../measure/index.ts";
import { accountOf, type Account } from "./account.ts";
import type { LostWrite } from "./loss-ranges.ts";
import { unsupportedOf } from "./unsupported-features.ts";

export interface Evidence {
  readonly ledger: Ledger;
  readonly plan: JudgementPlan;
  readonly unsupported: UnsupportedFeatures;
  /** The members' nodes just before the read-back. The runbook may have moved members to other nodes. */
  readonly nodes: readonly string[];
  readonly startingNodes: readonly string[];
  /** All nodes, including spares. */
  readonly places: readonly NodePlace[];
  readonly recovery: Recovery;
  readonly timeline: Timeline;
  readonly account: Account;
  all<K extends LedgerEntry["kind"]>(kind: K): readonly EntryOf<K>[];
}

export type EntryOf<K extends LedgerEntry["kind"]> = Extract<LedgerEntry, { readonly kind: K }>;

const derived = new WeakMap<Ledger, Evidence>();

/** Cached, because a million operations take seconds. */
export function evidenceOf(ledger: Ledger): Evidence {
  const known = derived.get(ledger);
  if (known !== undefined) return known;
  const evidence = derive(ledger);
  derived.set(ledger, evidence);
  return evidence;
}

function derive(ledger: Ledger): Evidence {
  const recovery = measureRecovery(ledger);
  const places = nodePlaces(ledger.entries);
  const nodes = memberNodesAfter(pick(recovery.watched, "cluster-probe"), places);
  const byKind = new Map<LedgerEntry["kind"], LedgerEntry[]>();
  for (const entry of ledger.entries) {
    const same = byKind.get(entry.kind);
    if (same === undefined) byKind.set(entry.kind, [entry]);
    else same.push(entry);
  }
  return {
    ledger,
    plan: ledger.header.plan,
    unsupported: unsupportedOf(ledger).unsupported,
    nodes,
    startingNodes: startingNodes(places),
    places,
    recovery,
    timeline: recovery.timeline,
    account: accountOf(ledger, recovery.timeline, nodes),
    all: <K extends LedgerEntry["kind"]>(kind: K) => (byKind.get(kind) ?? []) as unknown as readonly EntryOf<K>[],
  };
}

export function pick<K extends LedgerEntry["kind"]>(entries: readonly LedgerEntry[], kind: K): readonly EntryOf<K>[] {
  return entries.filter((entry): entry is EntryOf<K> => entry.kind === kind);
}

/** The first failed recovery step, null if all succeeded, or why that is unknown. */
export type Stop =
  | { readonly known: true; readonly at: StepEntry | null }
  | { readonly known: false; readonly because: string };

/** Ignores steps that belong to another reading of the runbook. */
export function whereStopped({ all }: Evidence): Stop {
  const onRecord = all("step");
  const unprepared = onRecord.find((step) => step.part === "preparation" && isBad(step));
  if (unprepared !== undefined)
    return {
      known: false,
      because: `The runbook's preparation stopped at ${unprepared.id}, so that nothing is known of the rest.`,
    };
  const steps = onRecord.filter((step) => step.part === "recovery");
  const ended = all("runbook").findLast((entry) => entry.part === "recovery" && entry.event === "ended");
  if (ended === undefined || steps.length === 0 || steps.length !== ended.steps)
    return { known: false, because: "It is not on record that the runbook was followed." };
  return { known: true, at: steps.find(isBad) ?? null };
}

/** A missing or killed command says nothing about the runbook. */
export function couldNotRun({ exitCode, status }: StepEntry): boolean {
  return status === "skipped" || (status === "ran" && COULD_NOT_RUN.has(exitCode));
}

/** bash: not executable, not found. */
const COULD_NOT_RUN: ReadonlySet<number | null> = new Set([126, 127, null]);

function isBad({ exitCode, status }: StepEntry): boolean {
  return status !== "not-chosen" && (status !== "ran" || exitCode !== 0);
}

export function describeLoss({ write, missingOn, afterRecoveryPoint, objection }: LostWrite): string {
  const kept = objection === null ? "" : `, and not by design: ${plain(objection)}`;
  const beyond = afterRecoveryPoint ? ", after the recovery point" : kept;
  const revision = write.revision === null ? "" : ` at revision ${write.revision}`;
  return `${printable(write.key)}: ${write.op} ${write.id}${revision} is missing on ${missingOn.map(plain).join(", ")}${beyond}`;
}

/** The content of lost-keys.txt. */
export function lostKeysText(ledger: Ledger): string {
  const lostIn = (one: Ledger, prefix: string): readonly string[] =>
    evidenceOf(one).account.lost.map((write) => `${prefix}${describeLoss(write)}\n`);
  const besides = ledger.header.plan.checks.flatMap((check) =>
    check.id === "second-cluster-unharmed" ? lostIn(secondClusterLedger(ledger, check), `${check.cluster}: `) : [],
  );
  return [...lostIn(ledger, ""), ...besides].join("");
}

export function printable(name: string): string {
  return /^[\x21-\x7e]+$/.test(name) ? name : plain(JSON.stringify(name));
}

/** JSON.stringify does not escape C1 controls or bidi overrides. */
function plain(text: string): string {
  return text.replace(/[^\x20-\x7e]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}
