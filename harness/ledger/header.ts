/** The ledger header: the run's environment and its checks, so that a run can be judged without its drill file. */
import { z } from "zod";
import { CHECK_IDS } from "./check-ids.ts";
import { id, KUBERNETES_CHECK_IDS, taggedSchemas, text, type Infer, type KubernetesCheckId } from "./parts.ts";
import { authored, identifier, marked, safe } from "./privacy.ts";
import { LEDGER_SCHEMA_VERSION } from "./upgrades.ts";

const durationMs = z.number().positive();

const probeSchedule = z.strictObject({ periodMs: durationMs, timeoutMs: durationMs });
/** A probe schedule: probes are sent at a fixed rate, without waiting for replies, and each has its own timeout. */
export type ProbeSchedule = Infer<typeof probeSchedule>;

const workloadSpec = z.strictObject({
  /** Writes per second across all clients. They are sent on schedule, without waiting for replies. */
  writesPerSecond: z.number().nonnegative(),
  readsPerSecond: z.number().nonnegative(),
  /** Deadline of one operation. */
  timeoutMs: durationMs,
  clients: id,
  /** How much the clients must have written before the fault. With fewer writes, the run is inconclusive. */
  minimum: z.strictObject({
    /** How many writes must be acknowledged in the warm-up, which follows any backup. */
    acknowledgedWrites: z.int().positive(),
    /** The longest allowed time between the last acknowledged write and the fault, unless such writes may be lost. */
    lastWriteWithinMs: durationMs,
  }),
});
export type WorkloadSpec = Infer<typeof workloadSpec>;

export const promisedService = z.strictObject({
  /** How many members are lost. */
  lost: id,
  /**
   * - `writable`: every remaining member serves reads and writes.
   * - `readable`: remaining members serve only local reads.
   * - `down`: no member is left.
   */
  service: z.enum(["writable", "readable", "down"]),
});
/** The required service level after a given number of members is lost. */
export type PromisedService = Infer<typeof promisedService>;

/** The parameter schemas of those checks that take parameters, by check id. */
const PARAMETERS = taggedSchemas("id")({
  /** Signs of the fault, e.g. `survivor-has-no-leader`, that must be absent before it and present after it. */
  "fault-confirmed": { symptoms: z.array(safe) },
  /** How long after the runbook's end each check of Kubernetes may take to hold. */
  ...(Object.fromEntries(KUBERNETES_CHECK_IDS.map((name) => [name, { withinMs: durationMs }])) as Record<
    KubernetesCheckId,
    { withinMs: typeof durationMs }
  >),
  /** The least time after the runbook's end that the application gets. It also gets until the RTO. */
  "application-data-kept": {
    withinMs: durationMs,
    /** Whether the data must also survive a replacement of the pods. Unset without pods, and in ledgers of 0.5.0. */
    needsRollout: z.literal(true).exactOptional(),
  },
  "application-answers": { withinMs: durationMs },
  /** `isRequested` is unset in ledgers of 0.8.0 and earlier, which tried the upgrade whenever its program was cached. */
  "can-be-upgraded": { isRequested: z.literal(true).exactOptional() },
  /** The names of the checks in the drill's `verify`. */
  "user-checks": { names: z.array(identifier) },
  /** The expected number of voters. Each member must also be listed with its node's peer URL. */
  "membership-as-promised": { voters: id },
  /** Whether the cluster id must stay the same or change. */
  "cluster-id-as-promised": { clusterId: z.enum(["kept", "changed", "any"]) },
  /** Whether the recovery must keep or raise every member's backend quota (`--quota-backend-bytes`). */
  "quota-as-promised": { quota: z.enum(["kept", "raised"]) },
  /** `mayGoBack`: the runbook declares that the revision can decrease. */
  "revision-monotonic": { mayGoBack: z.boolean() },
  "watches-complete": {
    /** The deadline for an open watch to deliver an acknowledged write. */
    deliverWithinMs: durationMs,
    /** Whether the runbook is allowed to roll revisions back. Stale watches are then reported but do not fail the check. */
    mayGoBack: z.boolean(),
  },
  /** The required service levels as members are killed one by one. */
  "service-as-promised": { promised: z.array(promisedService) },
  /** How to monitor a bystander cluster, which runs beside the one under test and must stay unharmed. */
  "second-cluster-unharmed": {
    /** The cluster's name, e.g. `events`. */
    cluster: safe,
    /** How many voting members that cluster must have. */
    voters: id,
    serviceProbe: probeSchedule,
    workload: workloadSpec,
    /** The longest tolerated write outage. */
    noServiceForMs: durationMs,
  },
  /** The user's own load test (`--load`), whose thresholds must be met after the recovery. */
  "load-within-thresholds": {
    /** The k6 script's path and digest. */
    script: z.strictObject({ file: text, sha256: safe }),
    /** The thresholds, each with a metric such as `http_req_duration` and an expression such as `p(95)<200`. */
    thresholds: z.array(z.strictObject({ metric: identifier, expression: safe })),
  },
  /** `selfHealing` says why the cluster should recover without a runbook. Null if it should stay down. */
  "did-not-converge": { selfHealing: text.nullable() },
});

type CheckSpecById = {
  readonly [Id in CheckId]: Id extends keyof typeof PARAMETERS ? Infer<(typeof PARAMETERS)[Id]> : { readonly id: Id };
};
export type SecondClusterCheckSpec = CheckSpecById["second-cluster-unharmed"];
export type LoadCheckSpec = CheckSpecById["load-within-thresholds"];
export type LoadThreshold = LoadCheckSpec["thresholds"][number];

/** The id of a check. */
export type CheckId = (typeof CHECK_IDS)[number];
/** The schema of a check's id. */
export const checkId = z.enum(CHECK_IDS);

/** The step at which the runbook should detect a healthy cluster and stop. Null if it should run to the end. */
const stopsAt = text.nullable();
const expectedSideEffects = z.union([
  z.strictObject({ kind: z.literal("harmless"), stopsAt }),
  /** The runbook harms a healthy cluster: exactly the checks in `findings` fail. */
  z.strictObject({ kind: z.literal("harmful"), findings: z.array(checkId), reason: text.min(1), stopsAt }),
]);
/** What the drill expects to happen if the runbook is executed on a healthy cluster. */
export type ExpectedSideEffects = Infer<typeof expectedSideEffects>;

/** The check `harm-as-expected`, which contains other checks. Its type is recursive, so zod cannot infer it. */
export interface SideEffectsCheckSpec {
  readonly id: "harm-as-expected";
  readonly expected: ExpectedSideEffects;
  /** The checks to apply after the runbook ran on a healthy cluster. Those that fail must match `expected`. */
  readonly checks: readonly CheckSpec[];
}
/** One check and its parameters. */
export type CheckSpec = CheckSpecById[Exclude<CheckId, SideEffectsCheckSpec["id"]>] | SideEffectsCheckSpec;
const leafCheck = z.discriminatedUnion("id", [
  z.strictObject({ id: z.enum(CHECK_IDS.filter((name) => !(name in PARAMETERS) && name !== "harm-as-expected")) }),
  ...Object.values(PARAMETERS),
]);
const check = z.discriminatedUnion("id", [
  leafCheck,
  z.strictObject({ id: z.literal("harm-as-expected"), expected: expectedSideEffects, checks: z.array(leafCheck) }),
]) as z.ZodType<CheckSpec>;

/** The extra runs of `--controls`, in execution order. Each omits the fault, the runbook or both. */
export const CONTROLS = ["no-fault", "no-recovery", "restart-only", "recovery-only"] as const;
export type ControlKind = (typeof CONTROLS)[number];

const control = z.union([
  z.strictObject({ kind: z.enum(["none", "no-fault", "recovery-only"]) }),
  z.strictObject({
    kind: z.enum(["no-recovery", "restart-only"]),
    /** How long the cluster must stay down: at least as long as the recovery with the runbook took. */
    waitMs: durationMs,
    /** Where `waitMs` comes from, for the report. */
    waitReason: text,
  }),
]);
/**
 * `none` is a normal run. A control run omits the fault or the runbook, to show that a pass is meaningful:
 * - `no-fault`: no fault and no runbook. The cluster must stay steady, or the harness is breaking it.
 * - `no-recovery`: the fault without the runbook. The cluster must not converge, or it is self-healing.
 * - `restart-only`: the fault, then a restart of whatever stopped. The cluster must not converge without loss.
 * - `recovery-only`: the runbook on a healthy cluster. The damage must match what the drill declares.
 */
export type ControlSpec = Infer<typeof control>;

/**
 * The runbook that a run executes.
 * - `as-written`: the drill's default.
 * - `corrected`: the fixed version of a runbook that is expected to fail.
 * - `given`: passed on the command line, and expected to pass.
 */
export const RUNBOOK_KINDS = ["as-written", "corrected", "given"] as const;
export type RunbookKind = (typeof RUNBOOK_KINDS)[number];

const expectedFailure = z
  .strictObject({
    kind: z.literal("failed"),
    /** The checks that must fail. */
    findings: z.array(checkId).min(1),
    /** The checks that fail only in some runs, due to the runbook's defect. Any other failed check is unexpected. */
    mayAlsoFail: z.array(checkId),
    /** Why each of them follows from the expected failure. */
    mayAlsoFailBecause: z.partialRecord(checkId, text.min(1)).exactOptional(),
    /** The steps at which the runbook may stop. Null unless the check `every-step-ran` is allowed to fail. */
    stopsAt: z.array(text.min(1)).min(1).nullable(),
    /** Why the runbook fails, in one sentence. */
    reason: text.min(1),
    /** The title of the finding that explains the failure, as docs/explanation/findings.md lists it. */
    docsHeading: text.min(1),
  })
  .refine((failure) => allowsEarlyStop(failure) === (failure.stopsAt !== null), "stopsAt goes with every-step-ran");
/** A known failure of the runbook. */
export type ExpectedFailureSpec = Infer<typeof expectedFailure>;

/** Whether the expected failure lets the runbook stop early. If so, `stopsAt` must name the steps. */
export function allowsEarlyStop(failure: Readonly<Record<"findings" | "mayAlsoFail", readonly string[]>>): boolean {
  return [...failure.findings, ...failure.mayAlsoFail].includes("every-step-ran");
}

const expected = z.union([z.strictObject({ kind: z.literal("passed") }), expectedFailure]);
/** The expected outcome: a pass or a known failure. */
export type ExpectedSpec = Infer<typeof expected>;

/**
 * Optional store features. An unsupported feature is neither used nor checked, and the report says why.
 * - `revisions`: acknowledged writes get a sequence number. Otherwise, a write is identified by its value.
 * - `deletes`, `transactions`: deletes; multi-key and conditional writes.
 * - `watches`: change notifications.
 * - `member-names`: names and client URLs in the member list.
 * - `cluster-id`, `alarms`, `quota`: members report these in their status.
 * - `state-hash`: members hash their data. Otherwise, only comparing all keys shows divergence.
 */
export const STORE_FEATURES = [
  "revisions",
  "deletes",
  "transactions",
  "watches",
  "member-names",
  "cluster-id",
  "alarms",
  "quota",
  "state-hash",
] as const;
export type StoreFeature = (typeof STORE_FEATURES)[number];

/** What the run cannot use or check in its store. */
export const store = z.strictObject({
  /** The features that the store does not support, each with the reason. */
  unsupported: z.partialRecord(z.enum(STORE_FEATURES), text.min(1)),
  /** Set if `state-hash` is off because of the amount of data. */
  isTooLargeToHash: z.literal(true).exactOptional(),
});
export type StoreSpec = Infer<typeof store>;
/** Each unsupported feature, with a one-sentence reason for the report. */
export type UnsupportedFeatures = StoreSpec["unsupported"];

const recoveryPoint = z.strictObject({
  kind: z.enum(["everything", "survivor-commit", "database", "backup", "nothing"]),
  /** One sentence for the report that says which writes must survive the recovery. */
  description: text,
});
/**
 * Which writes must survive the recovery.
 * - `survivor-commit`: what the surviving member had committed (or, without revisions, stored) before the runbook.
 * - `database`: what every member's database file held before the runbook, without its log.
 * - `everything`: all acknowledged writes, since quorum was never lost permanently.
 * - `nothing`: none. Losses are still counted.
 * - `backup`: writes acknowledged more than one election timeout before the first step with `backup` began,
 * whatever the backup contains.
 */
export type RecoveryPointSpec = Infer<typeof recoveryPoint>;

/**
 * The simulated monitoring alert that starts the runbook.
 * - `no-member-serves`: no member acknowledged a test write for `unavailableForMs`.
 * - `not-steady`: for `unavailableForMs`, probes saw failed writes, an unreachable member, an alarm or disagreement.
 * - `none`: no alert. The runbook, if any, starts at once, as in maintenance.
 */
const detection = z.union([
  z.strictObject({ kind: z.enum(["no-member-serves", "not-steady"]), unavailableForMs: durationMs }),
  z.strictObject({ kind: z.literal("none"), reason: text.min(1) }),
]);

const choiceName = marked(text.min(1), "safe");

const spec = z.strictObject({
  control,
  /** Whether the run executes the drill's own runbook, its corrected version, or one given with `--runbook`. */
  runbookKind: z.enum(RUNBOOK_KINDS),
  /** The value chosen for each decision that the runbook leaves to the operator. Null if there are none. */
  variant: z.record(choiceName, choiceName).nullable(),
  /** Set if the drill let its machines reach the host and its networks. */
  allowOutside: z.literal(true).exactOptional(),
  /** Whether the machines are those of the user's site, or the defaults. Unset if the platform takes no site. */
  hasOwnSite: z.boolean().exactOptional(),
  /** If the members run under systemd: their service, and that of their API server. Ledgers of 0.6.0 and earlier have none. */
  memberServices: z.array(safe).exactOptional(),
  /** The name of the user's application, if the drill has one. */
  application: authored.exactOptional(),
  /** How long the application must work without an outage after the runbook. Unset if it has no hold of its own. */
  applicationHoldMs: durationMs.exactOptional(),
  /** The Deployment or StatefulSet without whose replicas the application's writes pause. */
  applicationWorkload: authored.exactOptional(),
  /** Set if the fault deletes the cluster, and makes an empty one. */
  replacesCluster: z.literal(true).exactOptional(),
  /** Set if the drill expects that only its runbook ends the outage. Ledgers of 0.8.0 and earlier do not say. */
  needsRunbook: z.literal(true).exactOptional(),
  /** The prefixes of the keys that other clients own. */
  clientPrefixes: z.array(authored).exactOptional(),
  /** Set if the fault can choose any member, as with `targets: "one"`. */
  choosesAnyMember: z.literal(true).exactOptional(),
  /** On kubeadm: set if the nodes reach the API by a name or a load balancer, and so need no update after a move. */
  hasFixedApiEndpoint: z.literal(true).exactOptional(),
  /** What the platform has in place of the real thing. Older ledgers do not say. */
  standIns: z.array(authored).exactOptional(),
  /** What the user's site says, and the drill has left out. */
  notApplied: z.array(authored).exactOptional(),
  /** The versions of the servers that the user's site names, by program. */
  siteVersions: z.record(safe, authored).exactOptional(),
  /** The size of the database file that the user's site records. */
  siteDatabaseBytes: z.int().positive().exactOptional(),
  /** How much generated data the run asked for, or 0. Unset if the platform cannot generate any, and in older ledgers. */
  generatedBytes: z.int().nonnegative().exactOptional(),
  /** The expected outcome. Always a pass for the extra runs of `--controls` and for a user-supplied runbook. */
  expected,
  /** The features that the datastore lacks, e.g. watches in dqlite. Checks that need one are skipped. */
  store,
  checks: z.array(check),
  recoveryPoint,
  /** The Raft election timeout. Also used as the longest that a healthy member can lag behind. */
  electionTimeoutMs: durationMs,
  /** The recovery time objective (RTO) and the recovery point objective (RPO). */
  objectives: z.strictObject({
    /** The longest allowed time from the fault injection until the cluster is steady again. */
    rtoMs: durationMs,
    /** The maximum age, at the fault, of lost acknowledged writes. 0 allows no loss; null allows any loss. */
    rpoMs: z.number().nonnegative().nullable(),
  }),
  /** The cluster is steady only if it has exactly this many started voting members, and no learners. */
  steadyState: z.strictObject({ voters: id }),
  /** How long an operator is assumed to need to react to the alert, or null. The drill does not wait for it. */
  assumedReactionMs: durationMs.nullable(),
  /** How long the cluster must stay healthy without a break to count as recovered. */
  holdForMs: durationMs,
  detection,
  /** The schedule of the frequent probe that writes through each member. */
  serviceProbe: probeSchedule,
  /** The schedule of the slower probe that fetches member lists, alarms and hashes. */
  clusterProbe: probeSchedule,
  workload: workloadSpec,
});
/** Everything needed to compute a run's verdict from its ledger: the checks, objectives and probe schedules. */
export type DrillSpec = Infer<typeof spec>;
/** How many voting members the cluster must have to count as healthy. */
export type SteadyStateSpec = DrillSpec["steadyState"];
/** A variant of a runbook: one value for each decision that the runbook leaves to the operator. */
export type Variant = Readonly<Record<string, string>>;
/** The decisions that a runbook leaves to the operator, each with its possible values. */
export type Choices = Readonly<Record<string, readonly string[]>>;

/** The host and the program versions of a run. */
export const environment = z.strictObject({
  drillbook: text,
  /** The host's name, or DRILLBOOK_HOST_NAME. Ledgers of 0.5 and earlier have none. */
  host: text.exactOptional(),
  node: text,
  os: text,
  kernel: text,
  arch: text,
  cpus: id,
  memoryBytes: id,
  /** How nodes are isolated from the host and from other runs. */
  isolation: z.enum(["namespaces", "containers"]),
  /** What this kind of node cannot do, e.g. simulate packet loss, each with the reason. */
  absentCapabilities: z.array(z.strictObject({ capability: text, reason: text })),
  /** External programs, with their reported version and source: `release`, `path`, `file`.... */
  programs: z.array(z.strictObject({ name: safe, version: safe, source: text, sha256: safe })),
  /** The site's `baseImage`: its name there, its distribution, and the SHA-256 of what the machines booted from. */
  baseImage: z.strictObject({ name: authored, os: text, id: safe }).exactOptional(),
  /** The Debian packages that the site lists, if any. */
  packages: z.array(z.strictObject({ name: safe, version: safe })).exactOptional(),
});
export type EnvironmentRecord = Infer<typeof environment>;
/** A Debian package that the machines had. */
export type PackageRecord = NonNullable<EnvironmentRecord["packages"]>[number];
export type ProgramRecord = EnvironmentRecord["programs"][number];

const codeForm = z.enum(["script", "playbook", "function"]);
/** The forms of a runbook besides Markdown. */
export type CodeForm = Infer<typeof codeForm>;

const reorderedEntry = z.strictObject({ line: id, reason: authored });
/** A block or paragraph that runs in another order than the runbook has, with the plan's reason. */
export type ReorderedEntry = Infer<typeof reorderedEntry>;

const mappedHost = z.strictObject({ name: authored, machine: authored });
/** One of the user's host names, and the node or role that stands for it. */
export type MappedHost = Infer<typeof mappedHost>;

const runbook = z.strictObject({
  /** Absent for Markdown. */
  form: codeForm.exactOptional(),
  /** The runbook's path, relative to the project or the working directory. */
  file: authored,
  /** Digest of the runbook before redaction. For code, it also covers the files that the code names. */
  sha256: safe,
  /** The runbook with secrets redacted. Line numbers are preserved. */
  text: authored,
  /** How many secrets were replaced in `text`. */
  redactions: id,
  /** The server settings that the runbook changes on purpose, according to its plan. */
  changes: z.array(safe).exactOptional(),
  /** For code: the machines and roles that the drill gives it. */
  givenMachines: z.array(safe).exactOptional(),
  /** The hosts that the plan or the drill maps to one machine each. Ledgers of 0.6.0 and earlier have none. */
  hosts: z.array(mappedHost).exactOptional(),
  /** The runbook's plan, and where it departs from the text. */
  plan: z
    .strictObject({
      file: authored,
      /** The digest of the plan without `reviewed`, and of the scripts that it calls. */
      sha256: safe,
      /** The runbook's commands in this variant, each once. Ledgers of 0.6.0 and earlier have none. */
      commands: z
        .array(z.strictObject({ line: id, how: z.enum(["as written", "replaced", "skipped"]) }))
        .exactOptional(),
      /** The commands that the plan replaces or skips. */
      exceptions: z.array(
        z.strictObject({ line: id, how: z.enum(["replaced", "skipped"]), quote: authored, answer: authored }),
      ),
      /** Ledgers of 0.7.0 and earlier have none. */
      reordered: z.array(reorderedEntry).exactOptional(),
      skippedSections: z.array(authored),
      /** The lines of text that nobody has confirmed. With any, the run cannot pass. */
      unreviewed: z.array(id),
    })
    .exactOptional(),
});
/** A full copy of the runbook, so that reports need no other file. */
export type RunbookRecord = Infer<typeof runbook>;

const secretSource = z.enum(["plan-secrets", "vault", "external-network"]);
/** A way in which a run gets secrets from outside the repository. */
export type SecretSource = Infer<typeof secretSource>;

/** The schema of `DrillDigests`. */
export const DRILL_DIGESTS = z.strictObject({ drill: safe, runbook: safe, site: safe });
/** Identifies the versions of a drill, of its own runbook and of its site, each with the files that it names. */
export type DrillDigests = Infer<typeof DRILL_DIGESTS>;

/** The ledger's first line. */
export const HEADER = z.strictObject({
  kind: z.literal("header"),
  schemaVersion: z.literal(LEDGER_SCHEMA_VERSION),
  runId: safe,
  drillId: safe,
  title: text,
  /** What a pass of the drill proves, in one sentence. */
  proves: text,
  system: safe,
  /** The program or library that implements a member, as `environment.programs` names it. */
  storeProgram: safe,
  substrate: safe,
  seed: z.int(),
  /** The member that `--member` or `--each-member` chose for the fault, instead of the seed. */
  member: safe.exactOptional(),
  /** Wall-clock start time (ISO 8601, UTC). Never used for durations. */
  startedAt: marked(z.iso.datetime(), "safe"),
  fault: z.strictObject({ id: safe, effect: text }),
  /** A copy of the runbook. Null if the cluster must recover by itself. */
  runbook: runbook.nullable(),
  /** Set by `--retries`: the ids of the runs that this one repeats, oldest first. */
  earlierAttempts: z.array(safe).exactOptional(),
  /** Set if `--jobs` let the command run more than one drill at once. */
  jobs: z.int().exactOptional(),
  /** What it takes to repeat the run. Unset for a temporary checkout, and in ledgers of 0.6.0 and earlier. */
  origin: z
    .strictObject({
      /** Null without git, or outside a repository. */
      git: z.strictObject({ commit: safe, hasChanges: z.boolean() }).nullable(),
      /** Has `PATH` in place of the backup's path, and of any path outside the project. */
      rerunCommand: authored,
    })
    .exactOptional(),
  /** Ledgers of 0.8.0 and earlier have none. */
  digests: DRILL_DIGESTS.exactOptional(),
  /** The command's options that change the drill's conditions, apart from its data, e.g. `--with etcd=3.5.21`. */
  options: authored.exactOptional(),
  /** Set by `practice`, which executes only the runbook's backup steps. */
  isPractice: z.literal(true).exactOptional(),
  /** Set in the copy of an earlier run that `npm start` shows where no drill can run. */
  isRecording: z.literal(true).exactOptional(),
  /** The user's backup, if the cluster started from one. `timeSource` says from which time its age at the run's start is counted. */
  backup: z.strictObject({ file: text, ageMs: z.number(), timeSource: text }).exactOptional(),
  /** Set if the steps' output was left out because of these sources. See private-output.ts. */
  secretSources: z.array(secretSource).exactOptional(),
  spec,
  environment,
});
export type LedgerHeader = Infer<typeof HEADER>;

/** Shard number `index` (1-based) out of `of` shards. */
export interface Shard {
  readonly index: number;
  readonly of: number;
}

/** Whether the drill at this 0-based position belongs to the shard. Drills are assigned to shards round-robin. */
export function isInShard(position: number, { index, of }: Shard): boolean {
  return position % of === index - 1;
}
