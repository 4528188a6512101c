/** Decides when the cluster is steady, i.e. passes all probes. See "How times are judged" in docs/contributing/judge.md. */
import type { ClusterProbeEntry, DrillSpec, LedgerEntry, ServiceProbeEntry } from "../../ledger/index.ts";
import {
  clusterProblems,
  hashesAreComparable,
  memberNodes,
  missingFields,
  startingNodes,
  type NodeInfo,
} from "./cluster.ts";
import { isInconclusiveProbe } from "./blind-spots.ts";
import { findHold, type Hold } from "./hold.ts";
import { ProbeStream, sentAt, type ProbeSample } from "./probe-stream.ts";

export type SteadySpec = Pick<DrillSpec, "store" | "steadyState" | "holdForMs" | "serviceProbe" | "clusterProbe">;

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
  /** The members whose latest test write has failed. */
  readonly nodesWithoutWrites: readonly string[];
}

/** Tracks whether the cluster is steady. Pass entries in ledger order; unrelated kinds are ignored. */
export interface SteadyTracker {
  observe(entry: LedgerEntry): void;
  status(): SteadyStatus;
  /** Stricter than `isSteadyLongEnough`, which overlooks short gaps in the probes. Undefined unless steady. */
  hold(): Hold | undefined;
  endProblems(endMs: number): ProblemsAtEnd;
}

/** Which probes count towards steady state. */
export interface SteadyOptions {
  readonly notBeforeMs: number;
  /** Whether steady state begins only after the last healthy answer to a probe sent before `notBeforeMs`. Default: false. */
  readonly awaitsEarlierProbes?: boolean;
  /** Whether a probe that only lacks a field counts as healthy if the one before it was healthy. Default: false. */
  readonly toleratesIncompleteProbe?: boolean;
}

/** Tracks steady state from probes sent no earlier than `notBeforeMs` and the fault's end. */
export function steadyTracker(spec: SteadySpec, nodeInfos: readonly NodeInfo[], options: SteadyOptions): SteadyTracker {
  const hostOf = (node: string): string => nodeInfos.find((info) => info.node === node)?.host ?? node;
  const serviceStreams = new Map(
    nodeInfos.map(({ node }) => [node, new ProbeStream(`writes through ${hostOf(node)}`, spec.serviceProbe)] as const),
  );
  const clusterProbes = new ProbeStream("the cluster probe", spec.clusterProbe);
  let members = startingNodes(nodeInfos);
  let streams = probeStreamsOf(members);
  let { notBeforeMs } = options;
  const { unsupported } = spec.store;
  let laterOutages = 0;
  let wasLastProbeHealthy = false;
  let lastEarlierAnswerAtMs = -Infinity;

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

    const firstAnswersAtMs = streams.map(({ streak }) => streak[0]?.atMs ?? notBeforeMs);
    const highMs = Math.max(notBeforeMs, lastEarlierAnswerAtMs, ...firstAnswersAtMs);
    return { lowMs: earliestSteadyAtMs(), highMs };
  };

  const addSample = (stream: ProbeStream | undefined, sample: ProbeSample): void => {
    if (stream === undefined) return;

    if (sample.sentAtMs < notBeforeMs) {
      if (options.awaitsEarlierProbes === true && sample.errors.length === 0) lastEarlierAnswerAtMs = sample.atMs;
      return;
    }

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

  function observeServiceProbe({ atMs, isInOrder, node, ok, reason, sentAtMs }: ServiceProbeEntry): void {
    const errors =
      ok === true ? [] : [`a write through ${hostOf(node)} was not acknowledged: ${reason ?? "no reason is recorded"}`];
    addSample(serviceStreams.get(node), { sentAtMs, atMs, errors, missing: [], hashesComparable: false, isInOrder });
  }

  function observeClusterProbe(probe: ClusterProbeEntry): void {
    const reportedMembers = memberNodes(probe.statuses, nodeInfos);
    if (reportedMembers !== null && probe.sentAtMs >= notBeforeMs) {
      members = reportedMembers;
      streams = probeStreamsOf(members);
    }

    const nodes = reportedMembers ?? members;
    const expected = { ...spec.steadyState, unsupported, nodes, hostOf };
    const errors = clusterProblems(probe, expected);
    const missing = missingFields(probe, expected);
    const isTolerated = options.toleratesIncompleteProbe === true && wasLastProbeHealthy;
    wasLastProbeHealthy = errors.length === 0 && missing.length === 0;

    addSample(clusterProbes, {
      sentAtMs: probe.sentAtMs,
      atMs: probe.atMs,
      errors,
      missing: isTolerated ? [] : missing,
      hashesComparable: hashesAreComparable(probe, nodes),
      isInOrder: probe.isInOrder,
    });
  }

  function observe(entry: LedgerEntry): void {
    // Ignore a probe that the harness's own stall made unreliable.
    if (entry.kind === "operation" || isInconclusiveProbe(entry)) return;

    if (entry.kind === "service-probe") {
      observeServiceProbe(entry);
    } else if (entry.kind === "cluster-probe") {
      observeClusterProbe(entry);
    } else if (entry.kind === "fault" && (entry.event === "lifting" || entry.event === "lifted")) {
      restartTrackingAt(entry.atMs);
    }
  }

  function status(): SteadyStatus {
    const steadyStart = steadySince();
    const holdEndMs = steadyStart === null ? Infinity : steadyStart.highMs + spec.holdForMs;
    const problems = streams.flatMap((stream) =>
      isSilent(stream) ? [`${stream.name}: no probe result for too long`] : stream.problems(holdEndMs),
    );

    // Require one probe in which all members' data hashes match. Without hashes, the keys are compared later.
    const hashesAgree =
      unsupported["state-hash"] !== undefined || clusterProbes.streak.some((sample) => sample.hashesComparable);
    if (problems.length === 0 && !hashesAgree) problems.push("the members' data hashes could not be compared yet");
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
  }

  function hold(): Hold | undefined {
    const since = steadySince();
    return since === null ? undefined : findHold(streams, since.highMs, spec.holdForMs);
  }

  function endProblems(endMs: number): ProblemsAtEnd {
    const ongoing: string[] = [];
    const late: string[] = [];
    const failingStreams = new Set<ProbeStream | undefined>();

    for (const stream of streams) {
      const failure = stream.lastBad;
      const lastReplyMs = stream.lastProbeAtMs ?? notBeforeMs;
      if (failure === null || endMs - lastReplyMs > stream.silentAfterMs) continue;

      // If a later probe is incomplete, the cluster may have been healthy by then, so the failure may be over.
      const isOngoing = stream.streak.length === 0 && failure.sentAtMs > sentAt(stream.lastIncomplete);
      const isRecent = endMs - failure.sentAtMs <= spec.holdForMs + stream.probeTimeoutMs;
      if (isOngoing) ongoing.push(...failure.errors);
      if (isOngoing) failingStreams.add(stream);
      if (isOngoing || isRecent) late.push(...failure.errors);
    }

    const nodesWithoutWrites = members.filter((node) => failingStreams.has(serviceStreams.get(node)));
    return { ongoing, late, nodesWithoutWrites };
  }

  return { observe, status, hold, endProblems };
}
