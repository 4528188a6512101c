/**
 * The schema of `result.json`, which is derived from the ledger alone and feeds all reports. It defines the field
 * order, the types and the JSON Schema in docs/.
 */
import { z } from "zod";
import { STATE_IDS } from "../../explain/index.ts";
import { OUTCOMES_WORST_FIRST } from "../../../core/index.ts";
import {
  checkId,
  CONTROLS,
  ENTRY_SCHEMAS,
  environment,
  RUNBOOK_KINDS,
  store,
  type Infer,
} from "../../../ledger/index.ts";
import {
  DOWNTIME,
  DOWNTIMES,
  LOAD_PHASE_STATS,
  RECOVERY_PART,
  RECOVERY_TIME,
  TIME_SPENT_SCHEMA,
  TIMELINE,
} from "../../measure/index.ts";
import { CRITERIA } from "./criteria.ts";

export type { Downtime, LoadPhase, RecoveryPart, RecoveryTime, Timeline, TimeSpent } from "../../measure/index.ts";

/** The current schema version of result.json. */
export const RESULT_SCHEMA_VERSION = 14;

const text = z.string();
const ms = z.number();
const count = z.int().nonnegative();
const outcome = z.enum(OUTCOMES_WORST_FIRST);

const faultProof = z.enum(["confirmed", "mismatch", "inconclusive"]);
/** Whether the observed symptoms prove that the fault happened. */
export type FaultProof = Infer<typeof faultProof>;

const expected = z.strictObject({
  /** The checks that are expected to fail. */
  findings: z.array(checkId),
  reason: text,
  /** The title of the finding that explains the failure, as docs/explanation/findings.md lists it. */
  docsHeading: text,
  /**
   * True if only the expected checks failed; false if another failed or an expected one passed; null if not evaluated.
   */
  asExpected: z.boolean().nullable(),
  /** The outcome that counts when several runs are combined into one verdict: `passed` if it failed as expected. */
  countsAs: outcome,
  /** The checks that are inconclusive as a consequence of the expected failures. */
  undecidedChecks: z.array(checkId),
  /** Why the run did or did not match the expectation. */
  details: z.array(text),
});
/** An expected failure, compared with the actual result. */
export type ExpectedResult = Infer<typeof expected>;

const lossRange = z.strictObject({ low: count, high: count });
/**
 * Bounds on lost writes. `low` counts acknowledged writes that are proven lost. `high` adds missing writes of unknown
 * outcome, which may never have been applied and so do not count against an objective.
 */
export type LossRange = Infer<typeof lossRange>;

const writeTotals = z.strictObject({
  attempted: count,
  acknowledged: count,
  refused: count,
  unknown: count,
  /**
   * The number of acknowledged writes that all members have. Null unless every member's keys were read completely, both
   * after the recovery and after any rolling restart.
   */
  kept: count.nullable(),
  lost: lossRange.nullable(),
  /** If `lost` is null: how many acknowledged writes are missing on the members that could be read. Omitted if none. */
  lostAtLeast: count.exactOptional(),
  /**
   * Lost writes that had to survive: those up to the recovery point (e.g. a backup) or acknowledged after the runbook
   * began. Null if writes were lost and that point is unknown. An unanswered write that may lie on either side of the
   * point counts in the upper bound of both this field and `lostAfterRecoveryPoint`.
   */
  lostGuaranteed: lossRange.nullable(),
  /** Lost writes that came after the recovery point, such as a backup, so that their loss is expected. */
  lostAfterRecoveryPoint: lossRange.nullable(),
  /** The number of keys with at least one lost write. */
  lostKeys: lossRange.nullable(),
  /** Time from the oldest lost write's acknowledgement to the fault. Ignores overwritten writes. 0 without loss. */
  lostTimeMs: ms.nullable(),
  /** The number of keys holding a value that a later acknowledged write had replaced or deleted. */
  resurrected: count.nullable(),
  /** The number of keys with a write that was applied twice, not counting rewrites that the drill allows. */
  duplicated: count.nullable(),
  /** The number of writes with an unknown outcome that were not found to be lost. */
  unknownKept: count.nullable(),
  /** The number of writes of unknown outcome that are missing from the stored data. */
  unknownLost: count.nullable(),
});
/**
 * Counts of all writes (puts and deletes) by result. attempted = acknowledged + refused + unknown. After a complete
 * read-back, also: acknowledged = kept + lost.low, and unknown = unknownKept + unknownLost.
 */
export type WriteTotals = Infer<typeof writeTotals>;

/** The figures of the user's application. */
const application = z.strictObject({
  name: text,
  acknowledged: count,
  /** The writes that threw or timed out. They never count as lost. */
  unknown: count,
  /** How many ids it had before the first write. */
  earlierIds: count,
  /** How many ids `readAll` returned when the application was back. Null if it did not come back. */
  recoveredRows: count.nullable(),
  /** Null if it could not be read after the recovery. */
  lost: z
    .strictObject({
      writes: count,
      /** Those of them that no RPO excuses. */
      guaranteedWrites: count,
      earlierIds: count,
      /** From the oldest lost write to the fault, or to the newest if that is later. Null if earlier ids are lost. */
      timeMs: ms.nullable(),
    })
    .nullable(),
  /** How long it took no write, until the checks end. Null if no write succeeded or failed. */
  downtime: DOWNTIME.nullable(),
});

const change = z.strictObject({
  subject: z.enum(["file", "process", "setting", "unit", "cluster", "object"]),
  /** A start is `added`, and a stop `removed`. `none`: a file was rewritten with the same contents. */
  effect: z.enum(["added", "removed", "changed", "none"]),
  /** Null for the cluster and for Kubernetes' objects. */
  node: text.nullable(),
  /** The path, setting, unit or object. */
  name: text,
  /** For people, e.g. `root:root 600 → root:root 644`. The ledger has it as data. */
  detail: text,
  /** The lines that ran at the same time, and may have made the change instead. */
  otherLines: z.array(count).exactOptional(),
});
/** One line of the change log. */
export type Change = Infer<typeof change>;

const changeLog = z.strictObject({
  /** The drift that the recovery's steps have caused. */
  lasting: z.array(change),
  /** What the log may have missed, and why. */
  gaps: z.array(text),
});

const changes = z.array(change).exactOptional();
const { id, part, file, line, isOwn, role, node, status, exitCode, expect, startMs, endMs } = ENTRY_SCHEMAS.step.shape;
const step = z.strictObject({
  id,
  part,
  file,
  line,
  isOwn,
  role,
  node,
  status,
  exitCode,
  expect,
  startMs,
  endMs,
  changes,
});
/** The result of one runbook step. */
export type StepResult = Infer<typeof step>;

const runbook = z.strictObject({
  file: text,
  sha256: text,
  steps: z.array(step),
});
/** The runbook and its step results. */
export type RunbookResult = Infer<typeof runbook>;

const promises = z.strictObject({
  members: count.exactOptional(),
  quota: z.literal("raised").exactOptional(),
  revisions: z.literal("may-go-back").exactOptional(),
  settings: z.array(text).exactOptional(),
});
/** Entries of a plan's `promises`. */
export type Promises = Infer<typeof promises>;

const finding = z.strictObject({
  checkId,
  /** The check's outcome. A `skipped` check does not affect the drill's outcome. */
  outcome: z.enum([...OUTCOMES_WORST_FIRST, "skipped"]),
  /**
   * What a program can decide on, since `summary` may be reworded. Most findings have none.
   * - `host-overloaded`: the check is inconclusive because the host was too slow: the members waited for a CPU,
   *   Drillbook stalled, or the warm-up was poor.
   * - `no-statistics`: an overload could explain the check's result, and the kernel has no scheduler statistics to tell.
   * - `cut-short`: the check had not held when a proven failure ended the wait. It might have later.
   * - `lost-writes`: writes of the clients that had to survive are lost.
   * - `lost-at-restart`: the lost writes had survived the recovery.
   * - `revision-went-back`: watches wait for a revision that the store has not reached again.
   * - `stays-down`: an application that served before the fault no longer does.
   * - `rows-missing`: the application lacked rows when the wait ended early, as it does with `--debug`.
   * - `new-volume`: a claim has lost its volume, and nothing shows that its data is back.
   * - `left-out-of-service`: no object is lost, but a Node is cordoned or tainted, or the sample app is scaled to 0.
   * - `not-recovered`: the RTO is not met, because another check speaks against the recovery of the healthy cluster.
   */
  reason: z.exactOptional(
    z.enum([
      "host-overloaded",
      "no-statistics",
      "cut-short",
      "lost-writes",
      "lost-at-restart",
      "revision-went-back",
      "stays-down",
      "rows-missing",
      "new-volume",
      "left-out-of-service",
      "not-recovered",
    ]),
  ),
  /** Set if the check had failed, and is inconclusive because the runbook may not be the cause. */
  isExcused: z.exactOptional(z.literal(true)),
  /** Why the check's result does not count, if that is not its own finding. `summary` ends with it. */
  excuse: z.exactOptional(text),
  /** Set with `excuse`: what the check has found, without the excuse. */
  summaryWithoutExcuse: z.exactOptional(text),
  /** Set if the cluster has survived Drillbook's reboot, but the user's application has not. */
  failedPart: z.exactOptional(z.literal("application")),
  /** The line of the runbook that the finding is about. */
  line: z.exactOptional(count),
  /** A one-sentence summary, with figures. */
  summary: text,
  /** The affected keys, members, steps or entries. `lost-keys.txt` has the full key list. */
  details: z.array(text),
  /**
   * Side effects that the check found and the drill allows, in one sentence. The verdict shows it in the row "Allowed".
   */
  allowed: z.exactOptional(text),
  /** The plan's promises with which this check would pass. */
  allowedBy: z.exactOptional(promises),
  /** What the check found different but harmless. */
  notes: z.exactOptional(z.array(text)),
});
/** The result of one check. */
export type Finding = Infer<typeof finding>;

const sourceLocation = z.strictObject({
  file: text,
  line: count,
  /** For a line in a function that a script calls from several places: the line of the call. */
  calledAt: count.exactOptional(),
});
/** A line of the runbook, of a file that it uses, or of the plan. */
export type SourceLocation = Infer<typeof sourceLocation>;

const cause = z.strictObject({
  /** The id of a known mistake, e.g. `no-revision-bump`. `read` uses the same ids. Null for any other cause. */
  mistake: text.nullable(),
  /** What went wrong, in one sentence. */
  summary: text,
  /** The steps that did it. For an omission, those whose result should have been changed. Empty if that is not known. */
  places: z.array(sourceLocation),
  /** What those steps did, e.g. `restored without a revision bump.` */
  action: text,
  fix: text.nullable(),
  /** Why the drill shows a problem that a test by hand may not. */
  background: text.exactOptional(),
  /** Set if it can neither keep a member down nor stop the runbook. */
  isSideEffect: z.literal(true).exactOptional(),
  /** The part of a failed check's `allowedBy` that belongs to this cause. */
  allowedBy: promises.exactOptional(),
  /** Where the fix is documented. */
  source: text.nullable(),
});
/** Why a runbook failed. */
export type Cause = Infer<typeof cause>;

const failureState = z.strictObject({
  /** docs/how-to/bring-a-cluster-back.md has the ways out of each state. Results of 0.4 have none. */
  state: z.enum(STATE_IDS).exactOptional(),
  nodes: z.array(text),
  summary: text,
  /** The words of the store, the kubelet or systemd. Null if their logs have nothing new. */
  quote: text.nullable(),
  /** Who logged the quote, e.g. `etcd`. */
  quoteSource: text.exactOptional(),
  /** The summary without the quote. Omitted if there is no quote. */
  condition: text.exactOptional(),
});

const stop = z.strictObject({
  file: text,
  line,
  node,
  /** Names a dependency that the step has missed, and how to supply it. It never changes the outcome. */
  hint: text.exactOptional(),
  /** The other paths and users of the command that its machine has never had, each with how to add it. */
  missing: z.array(text).exactOptional(),
  /** Says why the user might continue after this command, and how the plan allows that. */
  mayFail: text.exactOptional(),
});

const toleratedFailure = z.strictObject({
  file: text,
  line,
  node,
  /** 0 if the line itself hides the failure, as in `tool || true`. */
  exitCode,
  /** `plan`: the command has `mayFail`. `code`: the runbook itself ignores the error. */
  by: z.enum(["plan", "code"]),
  /** The decisive line of the command's output. */
  error: text.exactOptional(),
});

const objective = z.strictObject({
  id: z.enum(["rto", "rpo"]),
  /** The longest allowed time. For the RPO, null means that any data loss is allowed. */
  limit: ms.nullable(),
  /** The upper bound of the recovery time (RTO), or `lostTimeMs` (RPO). Null without a recovery or a measurement. */
  measured: ms.nullable(),
  /** Whether the objective was met. Null if that could not be decided. */
  met: z.boolean().nullable(),
});
/** An objective and its measured value, in milliseconds. */
export type ObjectiveResult = Infer<typeof objective>;

const DRILL_RESULT_SCHEMA = z.strictObject({
  schemaVersion: z.literal(RESULT_SCHEMA_VERSION),
  runId: text,
  /** The ledger file's digest, verified before a run is judged again. Null for an in-memory ledger. */
  ledgerSha256: text.nullable(),
  drillId: text,
  title: text,
  /** What a pass of the drill proves, in one sentence. */
  proves: text,
  system: text,
  /** The program or library that implements a member, as `environment.programs` names it. */
  storeProgram: text,
  /** What the running servers reported before the fault, each version once. dqlite reports none. */
  serverVersions: z.array(z.strictObject({ name: text, version: text })).exactOptional(),
  /** Features that the store lacks, with reasons. They are neither used nor checked. */
  store,
  substrate: text,
  seed: z.int(),
  /** The member that `--member` or `--each-member` chose for the fault. */
  member: text.exactOptional(),
  /** Which of the extra runs of `--controls` this is, or `none` for a normal run. */
  control: z.enum(["none", ...CONTROLS]),
  /** Whether the run executed the drill's own runbook, its corrected version, or one given with `--runbook`. */
  runbookKind: z.enum(RUNBOOK_KINDS),
  /** The value chosen for each decision that the runbook leaves to the operator. Null if there are none. */
  variant: z.record(text, text).nullable(),
  /** Set if the drill let its machines reach the host and its networks. */
  allowOutside: z.literal(true).exactOptional(),
  /** What steps tried to reach outside the drill. Omitted if nothing. */
  blockedDestinations: z.array(text).exactOptional(),
  /** Describes each command of a step that was refused, because it would have changed the host. Omitted if none. */
  refusedCommands: z.array(text).exactOptional(),
  /** The actual outcome, which is `failed` even if the failure was expected. */
  outcome,
  /** The step at which the runbook stopped, even if that is excused. Omitted if none failed. */
  stop: z.exactOptional(stop),
  /** The commands that failed without stopping the runbook, once for each line and machine. Omitted if there are none. */
  tolerated: z.exactOptional(z.array(toleratedFailure)),
  /** Why the run failed, causes before their consequences. Omitted if the ledger shows none. */
  causes: z.exactOptional(z.array(cause)),
  /** The members of a failed run that take no writes, grouped by their failure state. Omitted if there are none. */
  troubles: z.exactOptional(z.array(failureState)),
  /**
   * Set after a manual intervention, so that the run cannot pass. `hasRecovered`: nothing else stands against a pass.
   */
  person: z.exactOptional(z.strictObject({ hasRecovered: z.boolean() })),
  /** Set if no drill ran, and the ledger is a recording from another computer. It cannot pass. */
  isRecording: z.exactOptional(z.literal(true)),
  /** The expected failure and whether the run matched it. Null if a pass is expected. */
  expected: expected.nullable(),
  startedAt: z.iso.datetime(),
  fault: z.strictObject({ id: text, effect: text, injectedAtMs: ms.nullable(), proof: faultProof }),
  timeline: TIMELINE,
  measurements: z.strictObject({
    recoveryTimeMs: RECOVERY_TIME,
    /** Set if the cluster became healthy but has not recovered, for example because data is lost: when it did. */
    healthyAfterMs: z.exactOptional(z.strictObject({ low: ms, high: ms })),
    /** Why the recovery may have been quicker on a quiet host. Such a time stays out of trends and comparisons. */
    timeDisturbance: z.exactOptional(text),
    /** How much of `recoveryTimeMs.low` a busy host, stalls and Drillbook's work between steps can explain. */
    possibleDelayMs: z.exactOptional(ms),
    /** The consecutive parts of the recovery time, which add up to `recoveryTimeMs.high`. Empty without a recovery. */
    parts: z.array(RECOVERY_PART),
    writes: writeTotals,
    /** The clients' rate. Omitted by Drillbook 0.3. */
    writesPerSecond: z.exactOptional(z.number()),
    /** The size of the largest member's database before the fault. Omitted if the store does not report it. */
    dataBytes: z.exactOptional(count),
    /** From the start of the runbook's backup to the fault. Omitted unless the recovery point is a backup. */
    backupAgeMs: z.exactOptional(ms),
    /** On kubeadm: from the clients' start until the checks end. The drill's own reboot comes later. */
    downtime: z.exactOptional(DOWNTIMES),
    /** Omitted unless the drill has an `application`. `writes` then still has the store's. */
    application: z.exactOptional(application),
    /** With `loseCluster`: the time to make the new cluster. The recovery time leaves it out, and no check reads `writes`. */
    newClusterMs: z.exactOptional(ms),
    /** How many times the cluster failed again after it had become steady. */
    laterOutages: count,
    maxLoopLagMs: ms.nullable(),
    /** A breakdown of the run's total duration. */
    timeSpentMs: TIME_SPENT_SCHEMA,
  }),
  /** The user's backup that the cluster started from, and its age at the run's start. Omitted without one. */
  startBackup: z.exactOptional(z.strictObject({ file: text, ageMs: ms, timeSource: text })),
  /** k6 results before, during and after the outage. Omitted without a k6 script. */
  load: z.exactOptional(z.array(LOAD_PHASE_STATS)),
  /** The runbook and its step results. Null if the cluster must recover by itself. */
  runbook: runbook.nullable(),
  /** Omitted if the ledger has no change log. Each step has its own `changes`. */
  changeLog: changeLog.exactOptional(),
  roles: z.array(z.strictObject({ role: text, node: text.nullable(), reason: text })),
  findings: z.array(finding),
  /** Problems outside the checks that downgrade the outcome, such as harness errors or a truncated ledger. */
  notes: z.array(text),
  objectives: z.array(objective),
  /** What the drill demands. */
  criteria: CRITERIA,
  /** Assumed operator response time, or null if not set. Not included in any measurement. */
  assumedReactionMs: ms.nullable(),
  /** Waits that simulated programs left out of the recovery. Not included in any measurement, but count against the RTO. */
  omittedWaits: z.exactOptional(z.array(z.strictObject({ name: text, totalMs: ms }))),
  environment,
});
/** The result of one run. Times are milliseconds since the run began. Null means "did not happen" or "unknown". */
export type DrillResult = Infer<typeof DRILL_RESULT_SCHEMA>;

/**
 * Serializes result.json deterministically, with fields in schema order.
 * @throws if the result violates the schema, which is a harness bug.
 */
export function serializeResult(result: DrillResult): string {
  return `${JSON.stringify(DRILL_RESULT_SCHEMA.parse(result), undefined, 2)}\n`;
}

/** Parses result.json. @throws if it does not match the current schema. */
export function parseResult(json: string): DrillResult {
  return DRILL_RESULT_SCHEMA.parse(JSON.parse(json));
}

/** The JSON Schema of result.json, as published in docs/. */
export function resultJsonSchema(): object {
  return z.toJSONSchema(DRILL_RESULT_SCHEMA);
}
