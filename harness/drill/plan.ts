/** Builds the ledger header and its judgement plan, so that judging needs no scenario (law 1). */
import { millisecondsOf, type SecretFinder } from "../core/index.ts";
import { checksOf, type Course } from "../integrity/index.ts";
import {
  LEDGER_SCHEMA_VERSION,
  recordedRunbook,
  type ControlPlan,
  type DetectionPlan,
  type EnvironmentRecord,
  type ExpectedPlan,
  type JudgementPlan,
  type LedgerHeader,
  type RunbookKind,
  type RunbookRecord,
} from "../ledger/index.ts";
import type { LoadScript } from "../workload/index.ts";
import { faultOf } from "./control-plan.ts";
import { drillName, type Drill, type DrillSettings } from "./drill.ts";
import { DELIVER_WITHIN_MS } from "./read-back.ts";
import { secondClusterCheck } from "./second-cluster.ts";
import { adequacyOf } from "./settings.ts";

interface PlanOptions {
  readonly settings: DrillSettings;
  readonly control: ControlPlan;
  readonly runbookKind: RunbookKind;
  /** The user's own load. Default: none. */
  readonly load?: LoadScript | null;
}

/** The judgement plan of a drill, or of one of its controls. */
export function judgementPlan(drill: Drill, { settings, control, runbookKind, load }: PlanOptions): JudgementPlan {
  const { rpo, rto } = drill.objectives;
  return {
    control,
    runbookKind,
    reading: drill.reading ?? null,
    expected: expectedOf(drill, control),
    store: { unsupported: drill.system.unsupported },
    checks: checksOf(courseOf(drill, control, load?.plan ?? null)),
    recoveryPoint: drill.recoveryPoint,
    electionTimeoutMs: drill.system.electionTimeoutMs,
    objectives: { rtoMs: millisecondsOf(rto), rpoMs: rpo === null ? null : millisecondsOf(rpo) },
    steadyState: { voters: promisedMembership(drill, control).voters },
    assumedReactionMs: settings.assumedReactionMs,
    holdForMs: settings.holdForMs,
    detection: detectionPlan(drill, settings),
    serviceProbe: { periodMs: settings.serviceProbePeriodMs, timeoutMs: settings.serviceProbeTimeoutMs },
    clusterProbe: { periodMs: settings.clusterProbePeriodMs, timeoutMs: settings.clusterProbeTimeoutMs },
    workload: {
      writesPerSecond: settings.writesPerSecond,
      readsPerSecond: settings.readsPerSecond,
      timeoutMs: settings.operationTimeoutMs,
      clients: settings.clients,
      adequacy: adequacyOf(settings.writesPerSecond),
    },
  };
}

/** The facts that determine which checks apply. */
function courseOf(drill: Drill, control: ControlPlan, load: Course["load"]): Course {
  const { recoveryOnly, selfHealing } = drill.controls;
  const { roles: _roles, ...harm } = recoveryOnly.kind === "not-applicable" ? { roles: null } : recoveryOnly;
  return {
    control: control.kind,
    hasRunbook: drill.runbook !== null,
    symptoms: drill.fault.symptoms,
    selfHealing,
    harm: "kind" in harm ? harm : null,
    membership: promisedMembership(drill, control),
    service: drill.service ?? null,
    deliverWithinMs: DELIVER_WITHIN_MS,
    triesUpgrade: drill.system.programs.some((name) => name.endsWith("@next")),
    secondCluster: secondClusterCheck(drill.system),
    load,
  };
}

function detectionPlan({ detection }: Drill, { unavailableForMs }: DrillSettings): DetectionPlan {
  return detection.kind === "none" ? detection : { kind: detection.kind, unavailableForMs };
}

/** Omits the corrected runbook, which is not serializable. Controls must always pass. */
function expectedOf({ expected }: Drill, control: ControlPlan): ExpectedPlan {
  if (control.kind !== "none" || expected.kind === "passed") return { kind: "passed" };
  const { findings, alsoPossible = [], stopsAt = null, because, story } = expected;
  return { kind: "failed", findings, alsoPossible, stopsAt, because, story };
}

/** An untouched cluster must keep its membership, whatever the runbook may change. */
function promisedMembership(drill: Drill, control: ControlPlan): Drill["membership"] {
  return isLeftAlone(drill, control)
    ? {
        ...drill.membership,
        voters: drill.system.memberNames.length,
        clusterId: "kept",
        revisionMayGoBack: false,
        quota: "kept",
      }
    : drill.membership;
}

/** No fault, and the runbook either does not run or stops as unnecessary. */
function isLeftAlone({ controls: { recoveryOnly } }: Drill, { kind }: ControlPlan): boolean {
  if (kind === "recovery-only") return recoveryOnly.kind !== "not-applicable" && recoveryOnly.stopsAt !== null;
  return kind === "no-fault";
}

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
