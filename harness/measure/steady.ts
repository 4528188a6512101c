/** Decides when the cluster is steady, i.e. passes all probes. See "How times are judged" in docs/reference/ledger.md. */
import { formatMs } from "../core/index.ts";
import type { ProbeSchedule, JudgementPlan, LedgerEntry } from "../ledger/index.ts";
import {
  clusterProblems,
  hashesAreComparable,
  memberNodes,
  missingFields,
  isInconclusiveProbe,
  startingNodes,
  type NodeInfo,
} from "./cluster.ts";

export type SteadyPlan = Pick<JudgementPlan, "store" | "steadyState" | "holdForMs" | "serviceProbe" | "clusterProbe">;

export interface SteadyStatus {
  readonly steady: boolean;
  readonly since: { readonly lowMs: number; readonly highMs: number } | null;
  /** The earliest time at which steady state can have begun: when the last failed probe was sent, or `notBeforeMs`. */
  readonly earliestSteadyAtMs: number;
  readonly isSteadyLongEnough: boolean;
  /** Why the cluster does not count as steady yet, for display. Empty once it has been steady long enough. */
  readonly problems: readonly string[];
  readonly laterOutages: number;
  readonly sawFailedProbe: boolean;
  /** The errors of each node's last failed test write and of the last failed status poll, however old they are. */
  readonly lastErrors: readonly string[];
}

/** The probe failures at the end of a wait for steady state. Ignores a node whose probes had stopped reporting. */
export interface ProblemsAtEnd {
  /** The errors of each node's latest test write and of the latest poll of all members' statuses, if those failed. */
  readonly ongoing: readonly string[];
  /** Like `ongoing`, plus problems that ended too recently for the cluster to count as steady. */
  readonly late: readonly string[];
}

/** Tracks whether the cluster is steady. Pass entries in ledger order; unrelated kinds are ignored. */
export interface SteadyTracker {
  observe(entry: LedgerEntry): void;
  status(): SteadyStatus;
  endProblems(endMs: number): ProblemsAtEnd;
}

/** Tracks steady state from probes sent no earlier than `notBeforeMs`, the last runbook action and the fault's end. */
export function steadyTracker(
  plan: SteadyPlan,
  nodeInfos: readonly NodeInfo[],
  options: { readonly notBeforeMs: number },
): SteadyTracker {
  const serviceStreams = new Map(
    nodeInfos.map(({ node }) => [node, new ProbeStream(`writes through ${node}`, plan.serviceProbe)] as const),
  );
  const clusterProbes = new ProbeStream("the cluster probe", plan.clusterProbe);
  let members = startingNodes(nodeInfos);
  let streams = probeStreamsOf(members);
  let { notBeforeMs } = options;
  const { unsupported } = plan.store;
  let laterOutages = 0;

  function probeStreamsOf(nodes: readonly string[]): readonly ProbeStream[] {
    return [...nodes.flatMap((node) => serviceStreams.get(node) ?? []), clusterProbes];
  }

  /** The tracker has no clock, so it takes the time of the latest probe as the current time. */
  const nowMs = (): number => Math.max(...streams.map((stream) => stream.lastProbeAtMs ?? notBeforeMs));
  const isSilent = (stream: ProbeStream): boolean =>
    nowMs() - (stream.lastProbeAtMs ?? notBeforeMs) > stream.silentAfterMs;

  const earliestSteadyAtMs = (): number => Math.max(notBeforeMs, ...streams.map((stream) => sentAt(stream.lastBad)));

  const steadySince = (): SteadyStatus["since"] => {
    if (members.length === 0 || streams.some((stream) => stream.streak.length === 0 || isSilent(stream))) return null;
    const highMs = Math.max(notBeforeMs, ...streams.map(({ streak }) => streak[0]?.atMs ?? notBeforeMs));
    return { lowMs: earliestSteadyAtMs(), highMs };
  };

  const addSample = (stream: ProbeStream | undefined, sample: ProbeSample): void => {
    if (stream === undefined || sample.sentAtMs < notBeforeMs) return;
    const isFailure = sample.errors.length > 0 && streams.includes(stream);
    if (isFailure && sample.sentAtMs >= (steadySince()?.highMs ?? Infinity)) laterOutages++;
    stream.add(sample);
  };

  const restartTrackingAt = (ms: number): void => {
    if (ms <= notBeforeMs) return;
    notBeforeMs = ms;
    laterOutages = 0;
    for (const stream of [...serviceStreams.values(), clusterProbes]) stream.forgetBefore(ms);
  };

  return {
    observe: (entry) => {
      // Ignore a probe that the harness's own stall made unreliable.
      if (entry.kind === "operation" || isInconclusiveProbe(entry)) return;
      if (entry.kind === "service-probe") {
        const { atMs, node, ok, reason, sentAtMs } = entry;
        const problems = ok === true ? [] : [`a write through ${node} was not acknowledged: ${reason ?? "?"}`];
        addSample(serviceStreams.get(node), { sentAtMs, atMs, errors: problems, missing: [], hashesComparable: false });
      } else if (entry.kind === "cluster-probe") {
        const reportedMembers = memberNodes(entry.statuses, nodeInfos);
        if (reportedMembers !== null && entry.sentAtMs >= notBeforeMs) {
          members = reportedMembers;
          streams = probeStreamsOf(members);
        }
        const nodes = reportedMembers ?? members;
        const expected = { ...plan.steadyState, unsupported, nodes };
        const problems = clusterProblems(entry, expected);
        const hashesComparable = hashesAreComparable(entry, nodes);
        addSample(clusterProbes, {
          ...entry,
          errors: problems,
          missing: missingFields(entry, expected),
          hashesComparable,
        });
      } else if (
        entry.kind === "step" &&
        entry.mutates &&
        entry.status !== "skipped" &&
        entry.status !== "not-chosen"
      ) {
        restartTrackingAt(entry.endMs ?? entry.atMs);
      } else if (entry.kind === "fault" && (entry.event === "lifting" || entry.event === "lifted")) {
        restartTrackingAt(entry.atMs);
      } else if (entry.kind === "process" && entry.actor === "runbook" && entry.event !== "exited") {
        restartTrackingAt(entry.atMs);
      }
    },
    status: () => {
      const steadyStart = steadySince();
      const holdEndMs = steadyStart === null ? Infinity : steadyStart.highMs + plan.holdForMs;
      const problems = streams.flatMap((stream) =>
        isSilent(stream) ? [`${stream.name}: no probe result for too long`] : stream.problems(holdEndMs),
      );
      // Require one probe in which all members' data hashes match. Without hashes, the keys are compared later.
      const hashesAgree =
        unsupported["state-hash"] !== undefined || clusterProbes.streak.some((sample) => sample.hashesComparable);
      if (problems.length === 0 && !hashesAgree) problems.push("the hashes of the members could not be compared yet");
      return {
        steady: steadyStart !== null,
        since: steadyStart,
        earliestSteadyAtMs: earliestSteadyAtMs(),
        isSteadyLongEnough: steadyStart !== null && problems.length === 0,
        problems: members.length === 0 ? ["no node is known"] : problems,
        laterOutages,
        sawFailedProbe: streams.some((stream) => stream.lastBad !== null),
        lastErrors: streams.flatMap((stream) => stream.lastBad?.errors ?? []),
      };
    },
    endProblems: (endMs) => {
      const failures = streams.flatMap((stream) => {
        const last = stream.lastBad;
        const lastReplyMs = stream.lastProbeAtMs ?? notBeforeMs;
        if (last === null || endMs - lastReplyMs > stream.silentAfterMs) return [];
        // If a later probe is incomplete, the cluster may have been healthy by then, so the failure may be over.
        const ongoing = stream.streak.length === 0 && last.sentAtMs > sentAt(stream.lastIncomplete);
        return [{ last, ongoing, late: ongoing || endMs - last.sentAtMs <= plan.holdForMs + stream.probeTimeoutMs }];
      });
      return {
        ongoing: failures.filter((failure) => failure.ongoing).flatMap((failure) => failure.last.errors),
        late: failures.filter((failure) => failure.late).flatMap((failure) => failure.last.errors),
      };
    },
  };
}

function sentAt(sample: ProbeSample | null): number {
  return sample?.sentAtMs ?? -Infinity;
}

interface ProbeSample {
  readonly sentAtMs: number;
  readonly atMs: number;
  readonly errors: readonly string[];
  /** The fields that members did not report. With any missing, the probe counts as neither healthy nor unhealthy. */
  readonly missing: readonly string[];
  readonly hashesComparable: boolean;
}

/** How many probes in a row may be missing without interrupting steady state. This allows for timer jitter. */
const MAX_MISSED_PERIODS = 3;

/** The probe results of one node or of the cluster. Results can arrive in another order than the probes were sent. */
class ProbeStream {
  readonly name: string;
  readonly silentAfterMs: number;
  /** The time after which any probe has either been answered or timed out. */
  readonly probeTimeoutMs: number;
  lastBad: ProbeSample | null = null;
  lastIncomplete: ProbeSample | null = null;
  lastProbeAtMs: number | null = null;
  /** The healthy probes since the last failed or incomplete probe, in the order in which they were sent. */
  streak: ProbeSample[] = [];

  constructor(name: string, { periodMs, timeoutMs }: ProbeSchedule) {
    this.name = name;
    this.silentAfterMs = MAX_MISSED_PERIODS * periodMs + timeoutMs;
    this.probeTimeoutMs = timeoutMs;
  }

  add(sample: ProbeSample): void {
    const { atMs, errors, missing, sentAtMs } = sample;
    this.lastProbeAtMs = Math.max(this.lastProbeAtMs ?? atMs, atMs);
    if (errors.length + missing.length > 0) {
      const field = errors.length > 0 ? "lastBad" : "lastIncomplete";
      if (sentAtMs > sentAt(this[field])) this[field] = sample;
      this.streak = this.streak.filter((other) => other.sentAtMs > sentAtMs);
    } else if (sentAtMs > Math.max(sentAt(this.lastBad), sentAt(this.lastIncomplete))) {
      if (sentAtMs - sentAt(this.streak.at(-1) ?? null) > this.silentAfterMs) this.streak = [];
      this.streak.splice(this.streak.findLastIndex((other) => other.sentAtMs <= sentAtMs) + 1, 0, sample);
    }
  }

  forgetBefore(ms: number): void {
    this.streak = this.streak.filter((sample) => sample.sentAtMs >= ms);
    if (sentAt(this.lastBad) < ms) this.lastBad = null;
    if (sentAt(this.lastIncomplete) < ms) this.lastIncomplete = null;
  }

  /** Lists why the probes do not show continuous health up to `untilMs`. Empty if they do. */
  problems(untilMs: number): readonly string[] {
    const lastSample = this.streak.at(-1);
    if (lastSample === undefined) {
      const isIncomplete = sentAt(this.lastIncomplete) > sentAt(this.lastBad);
      const messages = isIncomplete ? this.lastIncomplete?.missing : this.lastBad?.errors;
      return messages ?? [`${this.name}: no probe has been answered`];
    }
    const isHealthyLongEnough = lastSample.atMs >= untilMs + this.probeTimeoutMs || untilMs === Infinity;
    return isHealthyLongEnough ? [] : [`${this.name}: good, but not for long enough yet`];
  }
}

// A simulated monitoring alert. The drill starts the runbook when it fires; the checks replay it to verify that.

export type AlertPlan = SteadyPlan & Pick<JudgementPlan, "detection">;

/** Decides when the simulated alert fires. Pass entries in ledger order; unrelated kinds are ignored. */
export interface AlertRule {
  observe(entry: LedgerEntry): void;
  firedAtMs(): number | null;
  readonly description: string;
}

/** Creates the simulated alert that `plan.detection` describes. It ignores probes sent before `notBeforeMs`. */
export function alertRule(
  plan: AlertPlan,
  nodeInfos: readonly NodeInfo[],
  { notBeforeMs }: { readonly notBeforeMs: number },
): AlertRule {
  const { detection } = plan;
  if (detection.kind === "none")
    return { observe: () => undefined, firedAtMs: () => null, description: detection.reason };
  // The alert compares the cluster with its original membership, since the runbook has not run yet.
  const steadyState = { voters: startingNodes(nodeInfos).length };
  const tracker = steadyTracker({ ...plan, steadyState }, nodeInfos, { notBeforeMs });
  const alertsOnOutage = detection.kind === "no-member-serves";
  const problem = alertsOnOutage ? "no member acknowledged a write" : "the cluster was not steady";
  let problemSinceMs = alertsOnOutage ? notBeforeMs : Infinity;
  let firedAtMs: number | null = null;
  return {
    description: `${problem} for ${formatMs(detection.unavailableForMs)}`,
    observe: (entry) => {
      if (alertsOnOutage) {
        // A probe with an unknown result does not indicate an outage.
        if (entry.kind !== "service-probe" || entry.ok === null) return;
        if (entry.ok) problemSinceMs = Math.max(problemSinceMs, entry.atMs);
      } else {
        tracker.observe(entry);
        if (entry.kind !== "service-probe" && entry.kind !== "cluster-probe") return;
        // Only failed probes raise this alert; missing or incomplete ones do not.
        if (tracker.endProblems(entry.atMs).ongoing.length === 0) problemSinceMs = Infinity;
        // Keep the earliest time: test writes are sent from another thread, so entries can arrive out of order.
        else problemSinceMs = Math.min(problemSinceMs, entry.atMs);
      }
      if (entry.atMs - problemSinceMs >= detection.unavailableForMs) firedAtMs ??= entry.atMs;
    },
    firedAtMs: () => firedAtMs,
  };
}
