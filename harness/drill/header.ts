import type { SecretFinder } from "../core/index.ts";
import {
  LEDGER_SCHEMA_VERSION,
  type ControlPlan,
  type EnvironmentRecord,
  type LedgerHeader,
  type RunbookKind,
  recordedRunbook,
  type RunbookRecord,
} from "../ledger/index.ts";
import type { LoadScript } from "../workload/index.ts";
import { faultOf } from "./course.ts";
import type { Drill, DrillSettings } from "./drill.ts";
import { drillName } from "./drill-name.ts";
import { judgementPlan } from "./plan.ts";

export interface HeaderOptions {
  readonly runId: string;
  readonly seed: number;
  /** Wall clock at the run's start, ISO 8601. */
  readonly startedAt: string;
  readonly substrate: string;
  readonly settings: DrillSettings;
  readonly control: ControlPlan;
  readonly runbookKind: RunbookKind;
  /** The user's own load. Default: none. */
  readonly load?: LoadScript | null;
  /** Null for a self-healing drill. */
  readonly runbook: Omit<RunbookRecord, "redactions"> | null;
  /** Used to redact the runbook. */
  readonly secrets: SecretFinder;
  readonly environment: EnvironmentRecord;
}

/** Builds the header of a run of `drill`. */
export function ledgerHeader(drill: Drill, options: HeaderOptions): LedgerHeader {
  const fault = faultOf(drill, options.control);
  return {
    kind: "header",
    schemaVersion: LEDGER_SCHEMA_VERSION,
    runId: options.runId,
    drillId: drillName(drill),
    title: drill.title,
    proves: drill.proves,
    system: drill.system.id,
    substrate: options.substrate,
    seed: options.seed,
    startedAt: options.startedAt,
    fault: { id: fault.id, effect: fault.effect },
    runbook: options.runbook === null ? null : recordedRunbook(options.runbook, options.secrets),
    plan: judgementPlan(drill, options),
    environment: options.environment,
  };
}
