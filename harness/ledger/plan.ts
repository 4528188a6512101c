/**
 * The first line of a ledger: what ran, on what, and the judgement plan, which is what the drill declared, as data, so that judging needs no
 * scenario file (law 1). Declared once, as a schema; the types are derived.
 */
import { z } from "zod";
import { id, schemasOf, tagged, text, type Infer } from "./parts.ts";

/** The schema version of ledgers written now. A reader refuses any other. */
export const LEDGER_SCHEMA_VERSION = 8;

const durationMs = z.number().positive();

const grid = z.strictObject({ periodMs: durationMs, timeoutMs: durationMs });
/** A fixed-rate grid of probes: an open model, each probe has its own deadline. */
export type GridPlan = Infer<typeof grid>;

const workload = z.strictObject({
  /** Writes per second over all clients, on a schedule of its own. */
  writesPerSecond: z.number().nonnegative(),
  readsPerSecond: z.number().nonnegative(),
  /** Deadline of one operation. */
  timeoutMs: durationMs,
  clients: id,
  /** How much must have been proven before the injection, else the run is inconclusive. */
  adequacy: z.strictObject({
    /** The window before the injection that is looked at. */
    windowMs: durationMs,
    /** The share (0 to 1) of the window's schedule that must be acknowledged. */
    acknowledgedShare: z.number().min(0).max(1),
    /** One acknowledged write must have been answered at most this long before the injection. */
    lastWriteWithinMs: durationMs,
  }),
});
export type WorkloadPlan = Infer<typeof workload>;

const promisedService = z.strictObject({
  lost: id,
  /**
   * - `writable`: through each member that is left one can write and read.
   * - `readable`: each member that is left answers from what it holds; nothing can be written, and no read tells what was agreed on.
   * - `down`: no member is left.
   */
  service: z.enum(["writable", "readable", "down"]),
});
/** What a cluster is to be good for once so many of its members are gone. */
export type PromisedService = Infer<typeof promisedService>;

/** The parameters of each check; integrity/checks has an implementation of the same id. */
const CHECKS = tagged("id")({
  "steady-before-fault": {},
  "workload-adequate": {},
  /** The symptoms of the fault that its witness must see after the injection, and must not have seen before it. */
  "fault-confirmed": { symptoms: z.array(text) },
  "only-the-runbook-acted": {},
  "roles-bound": {},
  "commands-known": {},
  "every-step-ran": {},
  converged: {},
  "time-trustworthy": {},
  "read-back-complete": {},
  "acknowledged-writes-kept": {},
  "loss-within-objective": {},
  "nothing-resurrected": {},
  "nothing-duplicated": {},
  "transactions-whole": {},
  linearizable: {},
  "members-agree": {},
  "restart-keeps-data": {},
  /** Each member must also have the peer URL of its node, as the ledger's node entries say. */
  "membership-as-promised": { voters: id },
  /** Whether it must be the one from before the fault, or must have changed. */
  "cluster-id-as-promised": { clusterId: z.enum(["kept", "changed", "any"]) },
  "same-list-from-every-member": {},
  "no-learner": {},
  "no-alarm": {},
  /** How far each member lets its database grow: as before the fault, or higher, on every member. */
  "quota-as-promised": { quota: z.enum(["kept", "raised"]) },
  "every-member-writes": {},
  "configuration-kept": {},
  "no-fatal-log-line": {},
  "old-data-cannot-rejoin": {},
  "can-be-upgraded": {},
  /** `mayGoBack`: the runbook says that revisions start again lower. */
  "revision-not-back": { mayGoBack: z.boolean() },
  "survives-rolling-restart": {},
  "watches-told": {
    /** An open watch must have delivered what was acknowledged this long before it was ended. */
    deliverWithinMs: durationMs,
    /** True where the runbook says that revisions start again lower: watchers that are left behind by that are stated, not held against it. */
    mayGoBack: z.boolean(),
  },
  /** What must be left of the service while members are taken away one after another. */
  "service-as-promised": { promised: z.array(promisedService) },
  /** The other cluster beside the one that the drill is about, how it is watched, and what it may suffer. */
  "second-cluster-unharmed": {
    /** Its name, e.g. `events`. */
    cluster: text,
    voters: id,
    serviceProbe: grid,
    workload,
    /** There may be no longer time in which no member of it acknowledged a write. */
    noServiceForMs: durationMs,
  },
  /** What the user's own load promises by its thresholds. */
  "load-within-thresholds": {
    /** The k6 script. */
    script: z.strictObject({ file: text, sha256: text }),
    /** As the script has them: the metric with its tags, e.g. `http_req_duration{name:login}`, and e.g. `p(95)<200`. Empty: nothing is judged. */
    thresholds: z.array(z.strictObject({ metric: text, expression: text })),
  },
  "recovery-time-within-objective": {},
  "nothing-left-behind": {},
  "stayed-steady": {},
  /** `selfHealing`: why the fault ends by itself, if it does; then the cluster must converge without anybody. */
  "did-not-converge": { selfHealing: text.nullable() },
  "restart-does-not-suffice": {},
});

type Checks = { readonly [Id in keyof typeof CHECKS]: Infer<(typeof CHECKS)[Id]> };
export type SecondClusterCheckPlan = Checks["second-cluster-unharmed"];
export type LoadCheckPlan = Checks["load-within-thresholds"];
export type LoadThreshold = LoadCheckPlan["thresholds"][number];

/** The id of a check. */
export type CheckId = keyof Checks | HarmCheckPlan["id"];
/** The schema of a check's id. */
export const checkId = z.enum([...Object.keys(CHECKS), "harm-as-expected"] as CheckId[]);

/** The step at which the runbook sees that it is not needed, and stops; null when it is followed to its end. */
const stopsAt = text.nullable();
const expectedHarm = z.union([
  z.strictObject({ kind: z.literal("harmless"), stopsAt }),
  /** Each of these checks fails, and no other does. */
  z.strictObject({ kind: z.literal("harmful"), findings: z.array(checkId), because: text.min(1), stopsAt }),
]);
/** What the runbook does to a healthy cluster, as the scenario declares it. */
export type ExpectedHarm = Infer<typeof expectedHarm>;

/** The check that applies others. Its type cannot be derived: it contains itself. */
interface HarmCheckPlan {
  readonly id: "harm-as-expected";
  readonly expected: ExpectedHarm;
  /** Those that the runbook is judged by; their findings are compared with what was expected. */
  readonly checks: readonly CheckPlan[];
}
/** One check and its parameters. */
export type CheckPlan = Checks[keyof Checks] | HarmCheckPlan;
const check: z.ZodType<CheckPlan> = z.discriminatedUnion("id", [
  ...schemasOf(CHECKS),
  z.strictObject({
    id: z.literal("harm-as-expected"),
    expected: expectedHarm,
    checks: z.array(z.discriminatedUnion("id", schemasOf(CHECKS))),
  }),
]);

/** The kinds of runs that are not the drill itself, in the order in which they are run. */
export const CONTROLS = ["no-fault", "no-recovery", "restart-only", "recovery-only"] as const;
export type ControlKind = (typeof CONTROLS)[number];

const control = z.union([
  z.strictObject({ kind: z.enum(["none", "no-fault", "recovery-only"]) }),
  z.strictObject({
    kind: z.enum(["no-recovery", "restart-only"]),
    /** Not shorter than a recovery was observed to take, from the injection on. */
    waitMs: durationMs,
    /** Where `waitMs` comes from, for the report. */
    waitBecause: text,
  }),
]);
/**
 * Which course the run takes: `none` is the drill itself; a control leaves something out, so that a pass of the drill
 * says something. Each control passes when it shows what it must:
 *
 * - `no-fault`: nothing is broken and nobody acts; the cluster must stay steady. Else the harness breaks it by itself.
 * - `no-recovery`: the fault, and nobody follows the runbook; the cluster must not converge. Else it heals by itself.
 * - `restart-only`: the fault, then everything that stopped is started and nothing else is done; it must not converge
 *   without loss. Else the runbook proves nothing beyond a restart.
 * - `recovery-only`: the runbook on a healthy cluster; the harm must be what the scenario declares.
 */
export type ControlPlan = Infer<typeof control>;

/**
 * The runbook that a run follows.
 *
 * - `as-written`: the drill's own.
 * - `corrected`: what the scenario gives beside one that is expected to fail.
 * - `given`: another one, named on the command line. It is judged as one that must pass.
 */
export const RUNBOOK_KINDS = ["as-written", "corrected", "given"] as const;
export type RunbookKind = (typeof RUNBOOK_KINDS)[number];

const expectedFailure = z
  .strictObject({
    kind: z.literal("failed"),
    /** Each of these checks fails. */
    findings: z.array(checkId).min(1),
    /** These may fail too, where the same defect shows in them by chance (few writes are hit, say); no other check does. */
    alsoPossible: z.array(checkId),
    /**
     * The steps at one of which the runbook stops, where it stops. Not empty where `every-step-ran` is among the findings, or possible;
     * else null: the runbook is followed to its end.
     */
    stopsAt: z.array(text.min(1)).min(1).nullable(),
    /** Why, in one sentence. */
    because: text.min(1),
    /** The heading in docs/findings.md under which the story is told. */
    story: text.min(1),
  })
  .refine((failure) => mayStop(failure) === (failure.stopsAt !== null), "stopsAt goes with every-step-ran");
/** The runbook fails, and it is known how. */
export type ExpectedFailurePlan = Infer<typeof expectedFailure>;

/** Whether a runbook of which this is declared may stop before its end, so that it must be said where. */
export function mayStop(declared: {
  readonly findings: readonly CheckId[];
  readonly alsoPossible: readonly CheckId[];
}): boolean {
  return [...declared.findings, ...declared.alsoPossible].includes("every-step-ran");
}

const expected = z.union([z.strictObject({ kind: z.literal("passed") }), expectedFailure]);
/** What must come of the run. A runbook that does not do what it promises is kept with its true outcome declared. */
export type ExpectedPlan = Infer<typeof expected>;

/**
 * What a store may lack of what a drill uses and judges. What is lacking is neither used by the workload nor judged, and
 * the reports say so with the reason.
 *
 * - `revisions`: an acknowledged write is told no number that orders it; then a value alone names its write.
 * - `deletes`, `transactions`: clients cannot delete; cannot write several keys at once, nor on a condition.
 * - `watches`: no client is told of changes as they happen.
 * - `local-reads`: no member answers from what it holds itself; what does is read from its files.
 * - `member-names`: the member list has ids and peer addresses, and neither names nor addresses for clients.
 * - `cluster-id`, `alarms`, `quota`: no member tells one.
 * - `state-hash`: no member hashes its own data; agreement is then seen by the read-back alone.
 */
export const STORE_FEATURES = [
  "revisions",
  "deletes",
  "transactions",
  "watches",
  "local-reads",
  "member-names",
  "cluster-id",
  "alarms",
  "quota",
  "state-hash",
] as const;
export type StoreFeature = (typeof STORE_FEATURES)[number];

/** What the plan says of the store. */
export const store = z.strictObject({ unsupported: z.partialRecord(z.enum(STORE_FEATURES), text.min(1)) });
export type StorePlan = Infer<typeof store>;
/** Each lacking feature with the reason, one sentence for the report; of a store that has all: empty. */
export type UnsupportedFeatures = StorePlan["unsupported"];

const recoveryPoint = z.union([
  z.strictObject({
    kind: z.enum(["everything", "survivor-commit", "nothing"]),
    /** One sentence for the report. */
    description: text,
  }),
  z.strictObject({ kind: z.literal("backup"), step: text.min(1), description: text }),
]);
/**
 * Up to which write the recovery promises to keep everything.
 *
 * - `survivor-commit`: what the surviving member had committed when it was diagnosed; writes of a later revision are counted as lost after the point.
 *   Where the store does not support `revisions`: writes that the survivor itself did not hold then.
 * - `everything`: no acknowledged write may be lost; the quorum was never gone for good.
 * - `nothing`: the runbook promises to keep nothing of before; every loss is counted.
 * - `backup`: every write that was acknowledged more than one election time-out before this step of the preparation began, whatever the
 *   backup turns out to hold. Of a runbook without a step of that name, before its preparation began.
 */
export type RecoveryPointPlan = Infer<typeof recoveryPoint>;

const detection = z.union([
  z.strictObject({ kind: z.enum(["no-member-serves", "not-steady"]), unavailableForMs: durationMs }),
  z.strictObject({ kind: z.literal("none"), because: text.min(1) }),
]);
/**
 * When the disaster counts as detected, so that somebody begins with the runbook.
 *
 * - `no-member-serves`: no member acknowledged a service probe for this long.
 * - `not-steady`: at every instant for this long, some probe stood bad: writes through a member failed, or a look at the
 *   whole cluster showed something wrong (a member that does not answer, an alarm, members that disagree).
 * - `none`: nobody is alerted, and the runbook is begun at once (maintenance), or nobody acts at all.
 */
export type DetectionPlan = Infer<typeof detection>;

const plan = z.strictObject({
  control,
  /** Which runbook is followed. */
  runbookKind: z.enum(RUNBOOK_KINDS),
  /** How the runbook is read where it leaves choices open: the value of each; null where it leaves none. */
  reading: z.record(text.min(1), text.min(1)).nullable(),
  /** What must come of the run; of a control, and with a runbook that is not the drill's own, a pass. */
  expected,
  /** A check that needs what the store does not support is not applied, and its finding says so. */
  store,
  checks: z.array(check),
  recoveryPoint,
  /** How long a member goes without its leader until there is an election: no healthy member lags behind for longer. */
  electionTimeoutMs: durationMs,
  /** What was promised. A measurement is never called an objective. */
  objectives: z.strictObject({
    /** From the injection to steady again. */
    rtoMs: durationMs,
    /**
     * How old acknowledged writes that are lost after the recovery point may have been at the fault; of 0 none may be lost. Null: the runbook
     * promises to keep nothing.
     */
    rpoMs: z.number().nonnegative().nullable(),
  }),
  /** The voting members of a steady cluster, each of them started, with no learner beside them. Writes through each come from the service probe. */
  steadyState: z.strictObject({ voters: id }),
  /**
   * How long people are taken to need from the alert until they begin with the runbook; null when nobody said. A parameter for
   * the reader: it is never waited for, and is in no measurement, objective or verdict.
   */
  assumedReactionMs: durationMs.nullable(),
  /** The hold of the convergence rule: steady state must last this long without a break. */
  holdForMs: durationMs,
  detection,
  /** The fast grid: one write through each member. */
  serviceProbe: grid,
  /** The slow grid: what each member says of the cluster (member list, alarms, hashes). */
  clusterProbe: grid,
  workload,
});
/** The whole plan of one drill. */
export type JudgementPlan = Infer<typeof plan>;
/** What must be true of the members for the cluster to be steady. */
export type SteadyStatePlan = JudgementPlan["steadyState"];
/** One way of reading a runbook: a value for each of its choices. */
export type Reading = Readonly<Record<string, string>>;
/** The choices that a runbook leaves open, and the values of each. */
export type Choices = Readonly<Record<string, readonly string[]>>;

/** What ran and on what. */
export const environment = z.strictObject({
  drillbook: text,
  node: text,
  os: text,
  kernel: text,
  arch: text,
  cpus: id,
  memoryBytes: id,
  /** How the nodes are kept apart from the machine and from other runs. */
  isolation: z.enum(["namespaces", "containers"]),
  /** What this substrate cannot do here, each with the reason. */
  absentCapabilities: z.array(z.strictObject({ capability: text, reason: text })),
  /** The external programs: the version that each tells itself, and where it came from: `cache`, `path`, `docker`, `debian`. */
  programs: z.array(z.strictObject({ name: text, version: text, source: text, sha256: text })),
});
export type EnvironmentRecord = Infer<typeof environment>;
export type ProgramRecord = EnvironmentRecord["programs"][number];

const runbook = z.strictObject({
  /** Its path relative to the project or to the folder the command was given in. */
  file: text,
  /** Of the runbook as it was followed. */
  sha256: text,
  /** The runbook, with a placeholder for each secret in it; its lines are those of the file. */
  text,
  /** How many secrets were replaced in `text`. */
  redactions: id,
  /** The settings that its binding announces as changed. */
  changes: z.array(text).exactOptional(),
  /** Of a runbook without attributes: how many commands its plan has, and which of them do not run as written. */
  binding: z
    .strictObject({
      file: text.nullable(),
      commands: id,
      exceptions: z.array(
        z.strictObject({ line: id, how: z.enum(["replaced", "skipped"]), quote: text, answer: text }),
      ),
    })
    .exactOptional(),
});
/** The runbook that was followed, whole, so that a report needs no other file. */
export type RunbookRecord = Infer<typeof runbook>;

/** The first line. */
export const HEADER = z.strictObject({
  kind: z.literal("header"),
  schemaVersion: z.literal(LEDGER_SCHEMA_VERSION),
  runId: text,
  drillId: text,
  title: text,
  /** What a pass of the drill proves, in one sentence. */
  proves: text,
  system: text,
  substrate: text,
  seed: z.int(),
  /** Wall clock (ISO 8601, UTC) at the run's base instant: for the record, never for a duration. */
  startedAt: z.iso.datetime(),
  fault: z.strictObject({ id: text, effect: text }),
  /** Null: nobody acts, since the fault heals by itself. */
  runbook: runbook.nullable(),
  plan,
  environment,
});
export type LedgerHeader = Infer<typeof HEADER>;
