/**
 * Schemas of all ledger entries after the header (header.ts). They validate entries on read and define their types.
 * Unknown values are null. Plain `text` is private; privacy.ts has the marks for the rest.
 */
import { z } from "zod";
import { APPLICATION_ENTRIES } from "./application-entries.ts";
import { BACKUP_ENTRIES } from "./backup-entries.ts";
import { confirmation } from "./confirmations.ts";
import { LOG_ENTRIES } from "./log-entries.ts";
import { MACHINE_ENTRIES } from "./machine-entries.ts";
import { FILE_ENTRIES } from "./file-entries.ts";
import { INSTALL_ENTRIES } from "./install-entries.ts";
import { MEMBER_ENTRIES } from "./member-entries.ts";
import {
  atMs,
  decimal,
  failureReason,
  id,
  KUBERNETES_CHECK_IDS,
  memberStatus,
  readBackPass,
  stateHash,
  taggedSchemas,
  text,
  type Infer,
} from "./parts.ts";
import { INTERVENTION_ENTRIES } from "./manual-intervention.ts";
import { authored, identifier, marked, safe, setting } from "./privacy.ts";
import { REFUSAL_ENTRIES } from "./refusal-entries.ts";
import { WAIT_ENTRIES } from "./wait-entries.ts";

/** The phases of a drill, in order. A ledger has `install` only if that has failed, and then it has no other. */
export const PHASES = [
  "install",
  "preflight",
  "provision",
  "steady-state",
  "workload",
  "preparation",
  "fault",
  "detection",
  "runbook",
  "convergence",
  "read-back",
  "watches",
  "rolling-restart",
  "new-member",
  "rejoin",
  "upgrade",
  "teardown",
] as const;
export type Phase = (typeof PHASES)[number];

/** The `reason` of a probe whose result is unusable because the harness itself stalled. */
export const HARNESS_STALLED = "harness-stood-still";
/** The `reason` of a write whose transaction condition was false. This still counts as a served request. */
export const COMPARE_FAILED = "compare-failed";
/** The `reason` of a delete whose key did not exist. This still counts as a served request. */
export const KEY_NOT_FOUND = "not-there";
/** The `reason` of a request to an API server whose certificate does not come from the client's CA. */
export const UNKNOWN_AUTHORITY = "unknown-authority";
/** The `reason` of a request whose credentials the API server has refused. */
export const UNAUTHENTICATED = "unauthenticated";
/** The `reason` when a member's keys are not read back because the member lacks the workload's final write. */
export const MARKER_MISSING = "marker-missing";
/** The `reason` when a member's keys are not read back because its storage engine reports corruption. */
export const DATABASE_CORRUPT = "database-corrupt";
/** The names of the k6 metrics that reports show, in the syntax of k6 thresholds. */
export const K6_FAIL_METRIC = "http_req_failed";
export const K6_SUCCESS_DURATION_METRIC = "http_req_duration{expected_response:true}";

/** The metric name for the samples of a k6 check. */
export function k6CheckMetricName(name: string): string {
  return `checks{check:${name}}`;
}

/** Code builds its commands and the names of its steps while it runs, perhaps from a key that it has just read. */
const stepText = marked(text, (_, step) => (step["number"] === undefined ? "authored" : "quoted"));
/** The judge looks up a user that the runbook has added among the changes that the plan announces. */
const itemName = marked(text, (_, difference) => {
  if (difference["kind"] === "setting") return "authored";
  return difference["change"] === "added" ? "setting" : "dispensable";
});
const itemDifference = z.strictObject({
  kind: z.enum(["key", "lease", "user", "role", "setting", "object"]),
  change: z.enum(["gone", "changed", "allowed", "added"]),
  count: id,
  names: z.array(itemName),
});
const readBackReason = marked(text, (reason) =>
  [MARKER_MISSING, DATABASE_CORRUPT].includes(reason) ? "safe" : "private",
);
/** An interruption quotes no program. */
const errorMessage = marked(text, (_, error) => (error["outcome"] === "interrupted" ? "authored" : "private"));

/** A `repository` is where a package manager gets its packages. */
const dependencyKind = z.enum(["program", "host", "user", "unit", "file", "url", "repository"]);

const actor = z.enum(["harness", "fault", "runbook", "control"]);
/**
 * Who started or stopped a process. During the recovery only the fault and the runbook may do that. `control` is the
 * harness in the `--controls` run that restarts the stopped members instead of executing the runbook.
 */
export type Actor = Infer<typeof actor>;

const outcome = z.enum(["acknowledged", "refused", "unknown"]);
/** The outcome of an operation. `unknown` means that the store may or may not have applied it. */
export type OperationOutcome = Infer<typeof outcome>;

/** Which of the two read-backs of all keys: the one after the recovery, or the one after the rolling restart. */
export type ReadBackPass = Infer<typeof readBackPass>;

const runbookPart = z.enum(["preparation", "recovery"]);
/** A part of the runbook: the preparation (steps marked `when=before`, such as a backup) or the recovery. */
export type RunbookPart = Infer<typeof runbookPart>;

const storedKey = z.strictObject({
  key: safe,
  valueHash: safe,
  /** The key's mod revision. Null if the store has no revisions. */
  revision: decimal.nullable(),
  /** The key's version: the number of puts since its creation. Null if the store has no versions. */
  version: decimal.nullable(),
});
/** A key as stored on one member. */
export type StoredKey = Infer<typeof storedKey>;

const watchEvent = z.strictObject({ op: z.enum(["put", "delete"]), key: safe, revision: decimal });
/** One change of one key, and its revision. */
export type WatchEvent = Infer<typeof watchEvent>;

const commandLineStyle = z.enum(["subcommands", "posix-flags", "flags"]);
/**
 * A program's argument syntax. `subcommands`: like `etcdctl member list`. `posix-flags`: flags and positional
 * arguments, like `dqlite -s n1:9001 demo .cluster`. `flags`: Go's standard flag package.
 */
export type CommandLineStyle = Infer<typeof commandLineStyle>;

const runbookCommand = z.strictObject({
  step: authored,
  /** The command's 1-based line number in the runbook. */
  line: z.int().positive(),
  /** The program's name, or null if it depends on shell expansion. */
  program: safe.nullable(),
  /** The source text, at most 200 characters. */
  text: authored,
  /** Unquoted arguments, with an ellipsis (…) for each shell expansion. */
  words: z.array(setting),
  /** What could not be parsed and why, or null. */
  parseError: authored.nullable(),
});
/** One runbook command, possibly unparsable. */
export type RunbookCommand = Infer<typeof runbookCommand>;

const stepCondition = z.strictObject({ choice: safe, values: z.array(safe).min(1) });
/** A condition for a step: the step runs only if the runbook option `choice` is set to one of `values`. */
export type StepCondition = Infer<typeof stepCondition>;

const loadMetricType = z.enum(["counter", "gauge", "rate", "trend"]);
/** The metric types of k6. */
export type LoadMetricType = Infer<typeof loadMetricType>;

const loadSample = z.tuple([atMs, atMs, z.number()]);
/** One k6 sample: the iteration's start, the sample's time, and the value (milliseconds, or 0 or 1 for a rate). */
export type LoadSample = Infer<typeof loadSample>;

const oldDataAttempt = z.strictObject({
  node: safe,
  write: outcome,
  /** Why the write was not acknowledged; null when it was. */
  writeReason: failureReason.nullable(),
  /** The outcome of a serializable read from the node's own data. */
  read: outcome,
  /** Why the read was not answered; null when it was. */
  readReason: failureReason.nullable(),
});
/** The results of a write and a read through a lost member that was restarted on its data from before the fault. */
export type OldDataAttempt = Infer<typeof oldDataAttempt>;

const upgradedMember = z.strictObject({
  node: safe,
  /** `acknowledged` if any test write succeeded, else the outcome of the last attempt. */
  write: outcome,
  isRunning: z.boolean(),
  /** The last fatal log line (up to 1,000 characters), or null. */
  fatalLine: text.nullable(),
});
/** Whether a recovered member runs and accepts writes on the next minor version (`--upgrade`). */
export type UpgradedMember = Infer<typeof upgradedMember>;

/** Ledger entry kinds that also exist for a bystander cluster, which runs beside the one that the drill breaks. */
const PER_CLUSTER_ENTRIES = taggedSchemas("kind", { atMs })({
  /** Declares a node. A spare node runs no cluster member at first; the runbook may start one there. */
  node: {
    node: safe,
    address: safe,
    /** Its address on the user's site, if the drill could not give it that one, as on kind. */
    siteAddress: safe.exactOptional(),
    clientUrl: safe,
    peerUrl: safe,
    initialRole: z.enum(["member", "spare"]),
  },
  /** A node's process started, was signalled or exited. */
  process: {
    event: z.enum(["started", "signalled", "exited"]),
    node: safe,
    /** The name of the process on its node, e.g. `etcd`. */
    process: setting,
    pid: id,
    /**
     * Who caused the event. For `exited`, this is the sender of the last signal. Null if the process exited by itself,
     * or if Docker's restart policy started it.
     */
    actor: actor.nullable(),
    /** For `signalled`: when systemd was asked to stop the service, or saw a `kill` end it. The entry is recorded later. */
    requestedAtMs: atMs.exactOptional(),
    /** The service that ran `systemctl` at that moment, as a watchdog does. The actor is then the same as for a shell. */
    requestedBy: setting.exactOptional(),
    /** For `started`: when systemd forked the process. The entry is recorded later, once its actor is known. */
    startedAtMs: atMs.exactOptional(),
    /** The start command as it ran, for `started`; else null. */
    command: z.array(setting).nullable(),
    /**
     * For `started`, the process's environment; otherwise null. etcd's variables are recorded as `NAME=value`, and all
     * others by name only, since their values may be secret.
     */
    variables: z.array(setting).nullable(),
    /** The process's configuration file at startup. Omitted if the command names none. */
    configuration: setting.exactOptional(),
    exitCode: z.int().nullable(),
    signal: safe.nullable(),
  },
  /** A process has replaced its program, as a wrapper script does. The fields are those of its `process` entry. */
  exec: {
    node: safe,
    process: setting,
    pid: id,
    command: z.array(setting),
    variables: z.array(setting),
    configuration: setting.exactOptional(),
  },
  /** One read or write by the clients that run throughout the drill, recorded on reply or timeout. */
  operation: {
    /** The operation's sequence number across all clients, starting at 0. */
    id,
    /**
     * The id of the transaction's first operation, or null outside a transaction. All writes share one outcome and
     * revision. A failed compare is recorded as refused writes (`compare-failed`) and a `get` of the compared key.
     */
    transaction: id.nullable(),
    client: safe,
    /** The node that the client is pinned to. */
    node: safe,
    op: z.enum(["put", "delete", "get"]),
    key: safe,
    /** sha256 (first 32 hex digits) of the value written or read; null for a delete, and for a key not found. */
    valueHash: safe.nullable(),
    /** When the operation was due to be sent. The schedule does not wait for earlier replies. */
    scheduledAtMs: atMs,
    sentAtMs: atMs,
    outcome,
    /**
     * The revision of an acknowledged write, or the mod revision of a read. Null if the key is absent or the store has
     * no revisions.
     */
    revision: decimal.nullable(),
    /** The error class, e.g. `deadline`. Null if acknowledged. */
    reason: failureReason.nullable(),
  },
  /** The workload's final counts: operations sent and scheduled sends skipped (normally none). */
  "workload-stopped": { sent: id, skippedTicks: id },
  /** A periodic test write that shows whether one member serves clients, recorded on reply or timeout. */
  "service-probe": {
    node: safe,
    sentAtMs: atMs,
    /** Whether the write was acknowledged in time. Null if a stall of the harness could explain the timeout. */
    ok: z.boolean().nullable(),
    /** Why the probe failed, or null on success. If `ok` is null, this is the text `harness-stood-still`. */
    reason: failureReason.nullable(),
    /** Whether all earlier probes through this member had finished. Absent in ledgers up to 0.5.0. */
    isInOrder: z.boolean().optional(),
  },
  /** A periodic poll of every member's status. Each member is queried individually. */
  "cluster-probe": {
    sentAtMs: atMs,
    statuses: z.array(memberStatus),
    /** Whether all earlier polls had finished. Absent in ledgers up to 0.5.0. */
    isInOrder: z.boolean().optional(),
  },
  /** The longest lag of one of the harness's event loops between `sinceMs` and `atMs`. */
  "loop-lag": {
    /** Which event loop: `probes` is the thread that sends write probes, and `drill` the main thread. */
    loop: z.enum(["drill", "probes"]),
    sinceMs: atMs,
    maxLagMs: z.number().nonnegative(),
  },
  /** The marker: a last write before all keys are read back. A member with this write has caught up. */
  marker: {
    pass: readBackPass,
    /** Whether any member acknowledged this last write. */
    acknowledged: z.boolean(),
    /** The marker's key and the hash of its value. Both are null if the write was not acknowledged. */
    key: safe.nullable(),
    valueHash: safe.nullable(),
    /** The write's revision. Null if it was not acknowledged, or if the store has no revisions. */
    revision: decimal.nullable(),
    reason: failureReason.nullable(),
  },
  /** One page of a member's keys, read once it had caught up, i.e. received the last write (the "marker"). */
  "read-back": { pass: readBackPass, node: safe, items: z.array(storedKey) },
  /** Ends the listing of one member's keys. An unlisted key counts as absent only if `complete` is true. */
  "read-back-end": {
    pass: readBackPass,
    node: safe,
    /** The revision of the read. Null if the member lacks the last write (the "marker") or there are no revisions. */
    revision: decimal.nullable(),
    /** Hash of the marker key's value on this member, or null if absent. Shows whether the member had caught up. */
    markerValueHash: safe.nullable(),
    /** How many keys were read from this member. */
    keys: id,
    complete: z.boolean(),
    reason: readBackReason.nullable(),
    stateHash: stateHash.nullable(),
  },
});

/** One schema for each kind of ledger entry, i.e. of line in ledger.ndjson. */
export const ENTRY_SCHEMAS = {
  ...PER_CLUSTER_ENTRIES,
  ...APPLICATION_ENTRIES,
  ...BACKUP_ENTRIES,
  ...LOG_ENTRIES,
  ...MACHINE_ENTRIES,
  ...INTERVENTION_ENTRIES,
  ...FILE_ENTRIES,
  ...INSTALL_ENTRIES,
  ...MEMBER_ENTRIES,
  ...REFUSAL_ENTRIES,
  ...WAIT_ENTRIES,
  ...taggedSchemas("kind", { atMs })({
    /** Marks the start of a drill phase, and thereby the end of the previous phase. */
    phase: { phase: z.enum(PHASES) },
    /** How long all members' threads waited in the CPU run queue in total, between `sinceMs` and `atMs`. */
    "processor-wait": {
      sinceMs: atMs,
      waitedMs: z.number().nonnegative(),
      /** How many times the threads were scheduled on a CPU. */
      timeslices: id,
    },
    /** A stage of the fault. `preparing`, `injecting` and `lifting` are recorded before that stage begins. */
    fault: {
      event: z.enum(["armed", "preparing", "injecting", "injected", "lifting", "lifted"]),
      fault: safe,
      /** The nodes that the fault hits, resolved from selectors such as `majority`. */
      targets: z.array(safe),
      /** How those nodes were chosen: selector, cluster state and seed. */
      rationale: authored,
      /** True if the drill lists the nodes by name, so that they were not chosen at random. */
      isByName: z.literal(true).exactOptional(),
      /** The resources that the fault affects, e.g. the folders that it destroys. */
      blastRadius: z.array(z.union([authored, z.strictObject({ node: safe, effect: authored })])),
      /** Set if the injection takes a while to cause an outage, as filling a quota does. */
      isGradual: z.literal(true).exactOptional(),
    },
    /** One observation of a symptom of the fault, made independently of the code that injected the fault. */
    witness: {
      sentAtMs: atMs,
      /** Before or after the injection, or (`recovered`) after the recovery, to see whether damage remains. */
      when: z.enum(["before", "after", "recovered"]),
      /** The symptom's name, e.g. `survivor-has-no-leader`. */
      symptom: safe,
      /** Whether the symptom was present. Null if the observation failed. */
      seen: z.boolean().nullable(),
      detail: text,
    },
    /** The simulated monitoring alert has fired, which starts the runbook. */
    detection: { rule: authored },
    /** The `Restart=` of these members has acted; the runbook waited from `sinceMs`. `hasHealed`: the cluster then served with its data. */
    "own-restart": {
      sinceMs: atMs,
      nodes: z.array(safe),
      hasHealed: z.boolean(),
      isExpected: z.boolean(),
      /** Whether Drillbook reset systemd's start limit instead of waiting for it to expire. */
      hasResetStartLimit: z.boolean().optional(),
    },
    /** Each node's status just before the runbook's preparation or recovery starts. */
    diagnosis: { part: runbookPart, statuses: z.array(memberStatus) },
    /** Assigns a node to a role in the runbook, such as `survivor`. A role assigned before the fault keeps its node. */
    role: {
      part: runbookPart,
      role: safe,
      /** The node that got the role, or null unless exactly one node matches. */
      node: safe.nullable(),
      /** Why this node was chosen for the role, or why none was. */
      reason: authored,
    },
    /** The recovery point: the state up to which all writes must survive the recovery. */
    "recovery-point": {
      /** For a store without revisions: the node whose keys must survive, and how many it had. Otherwise null. */
      values: z.strictObject({ node: safe, keys: id }).nullable(),
      revision: decimal.nullable(),
      reason: authored,
    },
    /** One page of the surviving member's keys before the recovery. Only recorded for a store without revisions. */
    "recovery-point-keys": { node: safe, items: z.array(storedKey) },
    /** All runbook commands that call a program of the system under test, such as `etcdctl`. */
    "runbook-commands": {
      /** The programs whose commands were extracted from the runbook. */
      programs: z.array(z.strictObject({ name: safe, style: commandLineStyle })),
      /** The number of steps that were parsed. */
      steps: id,
      commands: z.array(runbookCommand),
    },
    /** A program's help output. */
    "program-help": {
      program: safe,
      /** The arguments, always including `--help`. */
      args: z.array(setting),
      /** The exit code, or null if the program could not be run or did not answer. */
      exitCode: z.int().nullable(),
      /** Standard output and error, at most 100,000 characters. */
      output: setting,
    },
    /** The runbook's preparation or recovery started or ended. */
    runbook: {
      part: runbookPart,
      event: z.enum(["started", "ended"]),
      /** The number of steps that run before the fault, without those that are `repeated`. */
      preparationSteps: id,
      /** The number of recovery steps. */
      steps: id,
    },

    /** A part of the cluster's start has ended. `images` lies within `machines`, and each chart has its own entry. */
    "start-part": { part: z.enum(["machines", "images", "setup", "charts", "data"]), startedAtMs: atMs },

    /** What a running server reports before the fault. `name` is as `--with` takes it: `etcd` or `kubernetes`. */
    "server-version": { node: safe, name: safe, version: safe },

    /** Processes that the runbook started outside systemd and left running, each as `NODE: PID COMMAND`. */
    "left-running": {
      processes: z.array(setting),
      /** In the order of `processes`. Null for one that has ended meanwhile. */
      startedAtMs: z.array(atMs.nullable()).exactOptional(),
    },
    /** What the recovery has deleted or left changed on the platform around the store, one sentence each. */
    "platform-changes": { changes: z.array(text) },
    /** How many keys, leases, users and roles from before the workload must survive. */
    "start-data": { itemCount: id },

    /** On kubeadm: how many generated ConfigMaps and Secrets must survive in addition to the start data. */
    "generated-objects": { itemCount: id },

    /** How one member differs from the start data. Items whose lease may have run out are left out. */
    "start-data-compared": {
      pass: readBackPass,
      node: safe,
      /** Set if this entry covers the generated objects, and nothing else. */
      isOfObjects: z.literal(true).exactOptional(),
      /** The items by kind and change. `allowed`: the plan allows their deletion. Only users count as `added`. `names` has the first few. */
      differences: z.array(itemDifference),
      /** The keys below `clientPrefixes` that have changed or are gone. No check reads this. */
      clientChanges: z.array(itemDifference).exactOptional(),
      /** Why the comparison is incomplete, or null. */
      reason: text.nullable(),
    },

    /** One try of a check of Kubernetes, after the runbook. `holds` is null if it could not look; `problems` says why. */
    "kubernetes-check": {
      sentAtMs: atMs,
      check: z.enum(KUBERNETES_CHECK_IDS),
      /** The machines that have a Node and are no members. */
      staleNodes: z.array(safe).exactOptional(),
      holds: z.boolean().nullable(),
      /**
       * Why it does not hold, for a problem that the judge tells apart from others. `left-out-of-service`: all objects are
       * there, but a Node is cordoned or tainted, or the sample app is scaled to 0.
       */
      reason: z.enum(["kubeconfig-refused", "left-out-of-service"]).exactOptional(),
      problems: z.array(text),
    },
    /** The pods that were still assigned to an unreachable node when the checks of Kubernetes ended. */
    "stranded-pods": {
      pods: z.array(z.strictObject({ name: text, node: text, isEvictionDue: z.boolean() })),
      /** The pods that were on such a node earlier in the wait, and have left it since. */
      earlierPods: z.array(z.strictObject({ name: text, node: text })).exactOptional(),
      /** Only in ledgers up to 0.8.0: Drillbook did not wait for their eviction, because the cluster could not recover. */
      hopelessBecause: z.literal("too-few-members").exactOptional(),
    },
    /** The clients' record proves that this check fails, while the drill still waits for the recovery. */
    "failure-proven": {
      check: z.enum(["revision-monotonic"]),
      /** Set if the drill waits only this much longer for the other checks. */
      graceMs: z.number().exactOptional(),
    },
    /** On kubeadm: whether the shop answered a client outside the cluster, through any node. */
    "application-probe": { sentAtMs: atMs, ok: z.boolean() },
    /** On kubeadm: the drill has raised the revision to this value, far above the backup's. */
    "backup-aged": { toRevision: decimal },
    /** The result of one of the user's own checks. `holds` is null if the check could not run. */
    "user-check": {
      sentAtMs: atMs,
      name: identifier,
      /** `recovered` is before Drillbook's restart, and `after` follows it. Ledgers up to 0.5.0 have no `recovered`. */
      when: z.enum(["before", "recovered", "after"]),
      holds: z.boolean().nullable(),
      detail: text,
    },
    /** A play of a playbook that matched no host. */
    "play-skipped": { file: setting, line: id },
    /** A runbook step that finished, was skipped after a failure, or was not selected. */
    step: {
      part: runbookPart,
      /** The step's name: its list item or heading, or the plan's `name`. Several steps may share it. */
      id: stepText,
      /** The 1-based line of the step's command in the runbook. */
      line: z.int().positive(),
      /** The file of `line`, if it is not the runbook: a backup, a role, or a script that is sourced. */
      file: setting.exactOptional(),
      /** For a line in a script's function: the lines of the calls that led there, the innermost first. */
      callers: z.array(id).exactOptional(),
      /**
       * For the `exit` at which a script has stopped: the lines of the condition that led to its branch. With
       * `isNegated`, as in `if ! tool`, the condition's exit code of 0 means that its command has failed.
       */
      exitGuard: z.strictObject({ line: id, lastLine: id, isNegated: z.literal(true).exactOptional() }).exactOptional(),
      /** Set if the shell waits for its background jobs here. What changes meanwhile belongs to them. */
      awaitsJobs: z.literal(true).exactOptional(),
      /** For code, where a line may run many times: its place among the steps of this part, by their start. */
      number: id.exactOptional(),
      /** For code: counts the top-level commands, tasks or `step()` calls, from 1. Those that run side by side are one. */
      unit: id.exactOptional(),
      /** With `earlierBackup`: set in the second run of the steps before the fault. */
      repeated: z.literal(true).exactOptional(),
      /** The command that ran. */
      command: stepText.exactOptional(),
      /** For Markdown: the runbook's text for this step. Ledgers of 0.6.0 and earlier lack the next two fields. */
      written: authored.exactOptional(),
      /** Which of the header's `plan.commands` the step runs. Empty for a step that the plan adds. */
      commandIndexes: z.array(id).exactOptional(),
      /** Set if the step takes or copies Drillbook's own snapshot. */
      isOwn: z.literal(true).exactOptional(),
      /** The runbook's name for the machine that runs the step, e.g. `survivor`. */
      role: safe,
      /** The node (or `workstation`) that the step ran on. Null if the step was skipped. */
      node: safe.nullable(),
      /** Set if the drill declares the step as part of the backup. It counts only where no file shows which step took it. */
      backup: z.literal(true).exactOptional(),
      /** Set if the drill lists the step in `stopsAt`. */
      isExpectedStop: z.literal(true).exactOptional(),
      /** Set if the plan has replaced the runbook's command, or literal text in it. */
      replaced: z.literal(true).exactOptional(),
      /** How often the command failed and ran again, as the plan's `retry` allows. */
      retries: id.exactOptional(),
      /** The line in the plan, if the command is the plan's own. */
      planLine: id.exactOptional(),
      /** The exit code that the plan expects, if not 0. `handled`: the step failed, and the run went on. */
      expect: z.enum(["failure", "any", "handled"]).exactOptional(),
      /**
       * Set on a failed step that `mayFail` would have let pass. `entry` has that option. It replaces the entry at
       * `planLine`, or follows it if it `isNew`. `isDiagnostic`: the command is known to only ask for the cluster's state.
       */
      mayFailEdit: z
        .strictObject({ entry: authored, planLine: id, isNew: z.boolean(), isDiagnostic: z.boolean() })
        .exactOptional(),
      /** Set if the step has stopped on this dependency, and no machine had it before the fault or since. */
      neverHad: z.strictObject({ need: dependencyKind, name: marked(text, "quoted") }).exactOptional(),
      /** Advice on a dependency that the step has missed. It never changes the outcome. */
      hint: marked(text, "dispensable").nullable().exactOptional(),
      /** Why the machine of a failed command lacks things that it names, one on each line. */
      missing: marked(text, "dispensable").nullable().exactOptional(),
      /** From this time on, the step's member waited for a quorum, and the block began on the next machine. */
      waitingSinceMs: atMs.exactOptional(),
      /** Steps with the same number run at the same time on their machines. */
      parallel: id.exactOptional(),
      /** False if the plan declares the step read-only. */
      mutates: z.boolean(),
      /** The step's `if` condition. Null if the step always runs. */
      onlyIf: stepCondition.nullable(),
      /**
       * `skipped`: an earlier step failed. `not-chosen`: the step's `onlyIf` condition did not hold. `cancelled`: it was
       * waiting for a quorum when a step on another machine failed, or for the reason in `hopelessBecause`.
       */
      status: z.enum(["ran", "timed-out", "skipped", "not-chosen", "session-ended", "cancelled"]),
      /** Set if the session ended because the machine shut down. The rest of the step has not run. */
      isCutOff: z.literal(true).exactOptional(),
      /** Set if Drillbook cancelled a start that could never finish: all peers of its member ran in other clusters. */
      hopelessBecause: z.literal("different-clusters").exactOptional(),
      /** Exit code of the first failed command, or 0. Null unless `status` is `ran`, and at a background job's end. */
      exitCode: z.int().nullable(),
      startMs: atMs.nullable(),
      endMs: atMs.nullable(),
      /** The last 4,000 characters of interleaved stdout and stderr. With `secretSources`, only of a failed step's stderr. */
      outputTail: text,
      /** With `secretSources`: the end of stderr. The filter moves it to `outputTail`, or drops it. */
      stderrTail: text.exactOptional(),
      /** With `secretSources`: the known messages in the output that was left out. */
      confirmations: z.array(confirmation).exactOptional(),
      /** With `secretSources`: the snapshot's path in the output that was left out, if the change log has that path. */
      restoredPath: setting.exactOptional(),
      /** The size of the step's whole output, before truncation. */
      outputBytes: id,
      /** Number of secrets redacted in the stored output. */
      redactions: id,
      /** Path of the output file, relative to the run folder. The file is truncated at 10 MB, with a note. */
      outputFile: marked(text, "dispensable").nullable(),
    },
    /** A stub of the site has run on some machine, at this time or earlier. Each is recorded once. */
    "stub-ran": { name: authored },
    /** The stub of a URL has answered a GET with an empty body, at this time or earlier. Each is recorded once. */
    "stub-download": { name: authored },
    /** A simulated program has left out a wait that the real one would have begun at `startMs`. */
    "omitted-wait": {
      node: safe,
      name: marked(text, "quoted"),
      startMs: atMs,
      durationMs: z.number().nonnegative(),
      /** Set if the runbook would have continued meanwhile. */
      isInBackground: z.literal(true).exactOptional(),
    },
    /** The check before the fault has found that the machines lack something that the runbook certainly needs. */
    "missing-dependency": {
      need: dependencyKind,
      name: marked(text, "quoted"),
      file: authored,
      line: id,
      /** What is missing. Without a `siteEntry`, it also says how to correct the site or the runbook. */
      advice: authored,
      /** What would supply it: an item of this key of site.yaml, in YAML's flow style. */
      siteEntry: z
        .strictObject({ key: z.enum(["certificates", "packages", "stubs", "users", "variables"]), value: authored })
        .exactOptional(),
    },
    /** Rolling restart progress: one member restarted, or the final wait for steady state ended. */
    restart: {
      event: z.enum(["restarted", "failed", "all-restarted", "steady-again", "not-steady"]),
      node: safe.nullable(),
      /** For `restarted` and `failed`: set if the whole machine was rebooted. */
      isReboot: z.literal(true).exactOptional(),
      /** For `failed`: the service that did not start after the reboot. */
      notStartedAtBoot: setting.exactOptional(),
      /** For `restarted`: the service that Drillbook started after the reboot. It was not enabled before the fault either. */
      startedByHarness: setting.exactOptional(),
      detail: text,
    },
    /** A fatal error or panic in a process's log. */
    "log-line": {
      /** The time of the previous poll of the log. The line was written between this time and `atMs`. */
      notBeforeMs: atMs,
      node: safe,
      process: setting,
      /** The log line, truncated to 1,000 characters. */
      line: text,
    },
    /** A member logged a cluster id mismatch. Recorded at most every few seconds. */
    "cluster-id-mismatch": {
      node: safe,
      /** The member's local cluster id. */
      clusterId: safe,
    },
    /** The time range in which a log was scanned for fatal errors and panics. */
    "log-scan": {
      node: safe,
      process: setting,
      fromMs: atMs,
      untilMs: atMs,
      /** The amount of log output in that range. */
      bytes: id,
      /** Why the scan is incomplete, or null. */
      reason: text.nullable(),
    },
    /** An attempt to open a watch. Each member has one watcher on the workload's prefix, started before the fault. */
    "watch-open": {
      sentAtMs: atMs,
      watcher: safe,
      /** The node that the watcher is pinned to. */
      node: safe,
      /** The number of this attempt, counted from 1 for each watcher. */
      attempt: id,
      /** The requested start revision. Null means the current one. */
      fromRevision: decimal.nullable(),
      /** Whether the member accepted the watch. */
      opened: z.boolean(),
      /** The revision that the member reported when it accepted the watch, or null. */
      revision: decimal.nullable(),
      /** Why the watch could not be opened, or null on success. */
      reason: failureReason.nullable(),
    },
    /** Watch events in delivery order. One entry can combine several responses. */
    "watch-events": { watcher: safe, attempt: id, events: z.array(watchEvent) },
    /** A watch ended. */
    "watch-end": {
      watcher: safe,
      attempt: id,
      /** `lost`: the connection broke. `cancelled`: the server cancelled it. `ended`: the harness closed it. */
      how: z.enum(["lost", "cancelled", "ended"]),
      /** For `cancelled`: the compact revision, if the member sent one. */
      compactRevision: decimal.nullable(),
      /** Why the watch ended. Null if the harness closed it. */
      reason: failureReason.nullable(),
    },
    /** A watch client stopped. Its own counts show whether any of its entries are missing from the ledger. */
    "watcher-stopped": { watcher: safe, node: safe, attempts: id, events: id },
    /** States that the store does not support watches. Recorded once, before the fault. */
    "no-watches": { reason: authored },
    /** Starts or ends a period in which availability is measured after a kill. `lost`: the nodes killed so far. */
    "measurement-window": { event: z.enum(["begins", "ends"]), lost: z.array(safe) },
    /** One test read through one member, to measure what service is left after other members were killed. */
    "service-read": {
      node: safe,
      sentAtMs: atMs,
      /** `local` is a serializable read; `linearizable` needs a quorum. */
      read: z.enum(["local", "linearizable"]),
      /** Whether the read was answered within its timeout. */
      ok: z.boolean(),
      /** Why the read failed, or null on success. */
      reason: failureReason.nullable(),
    },
    /** About one second of samples of one k6 metric. */
    load: {
      /** The metric's name as in a k6 threshold, e.g. `http_req_duration{name:login}` or `checks{check:NAME}`. */
      metric: identifier,
      type: loadMetricType,
      samples: z.array(loadSample),
    },
    /** k6 exited: it failed, was stopped by the harness, or finished its script (and is then restarted). */
    "load-ended": {
      /** k6's exit code, or null if it was killed or could not be started. */
      exitCode: z.int().nullable(),
      /** The last part of k6's stderr output. */
      stderrTail: text,
    },
    /** The start or end of a test that restarts a lost member on its data from before the fault. It must not rejoin. */
    "old-data": {
      /**
       * - `none`: there is no old data.
       * - `nothing-to-start`: the member cannot be started, because the file that starts it was removed.
       * - `in-use`: a process is already running on the node.
       * - `starting`, then `ended`: the test ran. `failed`: the harness could not start the member.
       */
      event: z.enum(["none", "nothing-to-start", "in-use", "starting", "failed", "ended"]),
      /** The node whose old data is tested, or null if there is no old data. */
      node: safe.nullable(),
      /** The service name of the restarted member, e.g. `etcd`, or null if there is no old data. */
      process: setting.nullable(),
      detail: text,
      /** For the event `ended`, whether the process was still running. Otherwise null. */
      isRunning: z.boolean().nullable(),
      /** For `ended`: up to three log lines that show the member's rejection, 1,000 characters each. */
      refusals: z.array(text),
      /** For `ended`: set if it crashed at a message from the leader, which refers to entries that it lacks. */
      hasCrashedAtMessage: z.literal(true).exactOptional(),
    },
    /** Taken while lost members run on their pre-fault data: all statuses, and a write and a read via lost members. */
    "old-data-probe": { sentAtMs: atMs, statuses: z.array(memberStatus), attempts: z.array(oldDataAttempt) },
    /** The result of upgrading the recovered members to the next minor version, or why that was skipped. */
    upgrade: { skipReason: authored.nullable(), members: z.array(upgradedMember) },
    /** Wraps an entry about a bystander cluster, e.g. a separate etcd for events, which the drill must not harm. */
    "second-cluster": { cluster: safe, entry: z.union(Object.values(PER_CLUSTER_ENTRIES)) },
    /** The harness or its environment failed, or the run was interrupted. A run with this entry cannot pass. */
    "run-error": {
      outcome: z.enum(["broken", "interrupted"]),
      phase: safe,
      message: errorMessage,
      /** Set if the interruption stopped a step, which `message` then names. */
      stoppedStep: z.literal(true).exactOptional(),
    },
    /** The run ended and teardown was requested. If this entry is missing, the run was cut short. */
    end: {},
    /** The processes and folders that the run left behind, found after the child process that ran the drill exited. */
    residue: {
      /** Whether the harness looked for leftovers. False if `--keep` left the cluster running. */
      audited: z.boolean(),
      /** The leftover processes as `PID COMMAND`, and the names of leftover Docker containers and networks. */
      processes: z.array(text),
      /** Leftover folders, including cgroups. */
      folders: z.array(authored),
    },
  }),
};

/** The `kind` field of a ledger entry, e.g. `operation` or `step`. */
export type EntryKind = keyof typeof ENTRY_SCHEMAS;
type EntryByKind = { readonly [K in EntryKind]: Infer<(typeof ENTRY_SCHEMAS)[K]> };
/** The type of the ledger entries whose `kind` is `K`. */
export type EntryOf<K extends EntryKind> = EntryByKind[K];

/** Any line of the ledger file except the first, which is the header. */
export type LedgerEntry = EntryByKind[EntryKind];
/** A ledger entry that can describe either the cluster under test or a bystander cluster that runs beside it. */
export type PerClusterEntry = EntryByKind[keyof typeof PER_CLUSTER_ENTRIES];

/** Whether this kind of entry is also recorded for a bystander cluster, not only for the cluster under test. */
export function isPerClusterEntry(entry: LedgerEntry): entry is PerClusterEntry {
  return Object.hasOwn(PER_CLUSTER_ENTRIES, entry.kind);
}

/** Whether the store served a request. A failed compare and a delete of a missing key count as served. */
export function wasServed({ outcome: result, reason }: Pick<OperationEntry, "outcome" | "reason">): boolean {
  return result === "acknowledged" || reason === COMPARE_FAILED || reason === KEY_NOT_FOUND;
}

/** Whether the operation stands alone or is the first of its transaction. Use it to count each request once. */
export function isFirstOfRequest(operation: Pick<OperationEntry, "id" | "transaction">): boolean {
  return operation.transaction === null || operation.transaction === operation.id;
}

// Aliases for the entry types that other modules use often.
export type ClusterProbeEntry = EntryByKind["cluster-probe"];
export type FaultEntry = EntryByKind["fault"];
export type LoadEntry = EntryByKind["load"];
export type LoopLagEntry = EntryByKind["loop-lag"];
export type OldDataEntry = EntryByKind["old-data"];
export type OperationEntry = EntryByKind["operation"];
export type RunbookCommandsEntry = EntryByKind["runbook-commands"];
export type ProcessEntry = EntryByKind["process"];
export type ProcessorWaitEntry = EntryByKind["processor-wait"];
export type ProgramHelpEntry = EntryByKind["program-help"];
export type RecoveryPointEntry = EntryByKind["recovery-point"];
export type ResidueEntry = EntryByKind["residue"];
export type RestartEntry = EntryByKind["restart"];
export type RoleEntry = EntryByKind["role"];
export type ServiceProbeEntry = EntryByKind["service-probe"];
export type ServiceReadEntry = EntryByKind["service-read"];
export type DependencyKind = EntryByKind["missing-dependency"]["need"];
/** An entry that Drillbook proposes for site.yaml. */
export type SiteEntry = NonNullable<EntryByKind["missing-dependency"]["siteEntry"]>;
export type StepEntry = EntryByKind["step"];
export type RunErrorEntry = EntryByKind["run-error"];
export type SymptomProbeEntry = EntryByKind["witness"];

/** Whether a step is known to have exited with an error. Nobody sees the exit code of a background job's last command. */
export function hasExitedWithError({ exitCode }: Pick<StepEntry, "exitCode">): boolean {
  return exitCode !== null && exitCode !== 0;
}

/** Linux has 64 signals (signal(7)). */
const LAST_SIGNAL = 64;

/**
 * Whether the shell gave this exit code, and not the program: 126 and 127 if the program could not be started, and
 * 128 + N if signal N killed it. Programs choose all others themselves, as etcdctl chooses 128 for bad arguments.
 */
function isShellExitCode(exitCode: number): boolean {
  const signal = exitCode - 128;
  return exitCode === 126 || exitCode === 127 || (signal >= 1 && signal <= LAST_SIGNAL);
}

/** Whether a step ended as its plan expects. No plan expects a command that could not start, timed out or was killed. */
export function hasSucceeded({ exitCode, expect, status }: Pick<StepEntry, "exitCode" | "expect" | "status">): boolean {
  if (expect === "handled") return true;
  if (status !== "ran" || exitCode === null || isShellExitCode(exitCode)) return false;
  if (expect === "any") return true;
  return expect === "failure" ? exitCode !== 0 : exitCode === 0;
}

/** Whether the step comes from an entry under `before` that quotes nothing of the runbook. Its `line` means nothing. */
export function isAddedByPlan({ line, part, planLine, written }: StepEntry): boolean {
  return written === undefined && part === "preparation" && line === 1 && planLine !== undefined;
}
