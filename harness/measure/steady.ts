/** The steady-state rule, shared by the drill and the judge. See "How times are judged" in docs/ledger-format.md. */
import { formatMs } from "../core/index.ts";
import type { GridPlan, JudgementPlan, LedgerEntry } from "../ledger/index.ts";
import {
  clusterFlaws,
  hashesAreComparable,
  memberNodes,
  missingFields,
  provesNothing,
  startingNodes,
  type NodePlace,
} from "./cluster.ts";

export type SteadyPlan = Pick<JudgementPlan, "store" | "steadyState" | "holdForMs" | "serviceProbe" | "clusterProbe">;

export interface SteadyStatus {
  readonly steady: boolean;
  readonly since: { readonly lowMs: number; readonly highMs: number } | null;
  /** The send time of the last bad sample, or `notBeforeMs`. */
  readonly notSteadyBeforeMs: number;
  readonly holdComplete: boolean;
  /** For display; empty when the hold is complete. */
  readonly wrong: readonly string[];
  readonly relapses: number;
  readonly sawBad: boolean;
  /** From the last bad sample of each stream, however old. */
  readonly lastFlaws: readonly string[];
}

/** Proof that the cluster was unhealthy when a wait ended. Silent streams are left out. */
export interface WrongAtEnd {
  /** From streams whose last sample was bad. */
  readonly standing: readonly string[];
  /** From streams whose last bad sample left no time for a hold; includes `standing`. */
  readonly late: readonly string[];
}

/** Takes entries in ledger order and ignores unrelated kinds. */
export interface SteadyTracker {
  observe(entry: LedgerEntry): void;
  status(): SteadyStatus;
  wrongAtEnd(endMs: number): WrongAtEnd;
}

/** Ignores samples sent before `notBeforeMs`. Each runbook action and the end of a fault move that time forward. */
export function steadyTracker(
  plan: SteadyPlan,
  places: readonly NodePlace[],
  options: { readonly notBeforeMs: number },
): SteadyTracker {
  const services = new Map(
    places.map(({ node }) => [node, new SampleStream(`writes through ${node}`, plan.serviceProbe)] as const),
  );
  const cluster = new SampleStream("the look at the whole cluster", plan.clusterProbe);
  const allStreams: readonly SampleStream[] = [...services.values(), cluster];
  let members = startingNodes(places);
  let streams = streamsOf(members);
  let { notBeforeMs } = options;
  const { unsupported } = plan.store;
  let relapses = 0;

  function streamsOf(nodes: readonly string[]): readonly SampleStream[] {
    return [...nodes.flatMap((node) => services.get(node) ?? []), cluster];
  }

  /** The latest sample time, since the tracker has no clock. */
  const nowMs = (): number => Math.max(...streams.map((stream) => stream.lastHeardMs ?? notBeforeMs));
  const isSilent = (stream: SampleStream): boolean =>
    nowMs() - (stream.lastHeardMs ?? notBeforeMs) > stream.silentAfterMs;

  const since = (): { readonly lowMs: number; readonly highMs: number } | null => {
    if (members.length === 0) return null;
    let lowMs = notBeforeMs;
    let highMs = notBeforeMs;
    for (const stream of streams) {
      const run = stream.run();
      if (run === null || isSilent(stream)) return null;
      lowMs = Math.max(lowMs, stream.lastBad?.sentAtMs ?? notBeforeMs);
      highMs = Math.max(highMs, run.first.atMs);
    }
    return { lowMs, highMs };
  };

  const take = (stream: SampleStream | undefined, sample: Sample): void => {
    if (stream === undefined || sample.sentAtMs < notBeforeMs) return;
    if (sample.flaws.length > 0) {
      const steadySince = since();
      if (steadySince !== null && streams.includes(stream) && sample.sentAtMs >= steadySince.highMs) relapses++;
    }
    stream.add(sample);
  };

  const actedAt = (ms: number): void => {
    if (ms <= notBeforeMs) return;
    notBeforeMs = ms;
    relapses = 0;
    for (const stream of allStreams) stream.forgetBefore(ms);
  };

  return {
    observe: (entry) => {
      // Fast path: most entries are operations.
      if (entry.kind === "operation") return;
      if (provesNothing(entry)) {
        // The harness stalled, so treat the probe as not sent.
      } else if (entry.kind === "service-probe") {
        const flaws =
          entry.ok === true ? [] : [`a write through ${entry.node} was not acknowledged: ${entry.reason ?? "?"}`];
        take(services.get(entry.node), { ...entry, flaws, notTold: [], provesAgreement: false });
      } else if (entry.kind === "cluster-probe") {
        const listed = memberNodes(entry.views, places);
        if (listed !== null && entry.sentAtMs >= notBeforeMs) {
          members = listed;
          streams = streamsOf(members);
        }
        const nodes = listed ?? members;
        const expected = { ...plan.steadyState, unsupported, nodes };
        const flaws = clusterFlaws(entry, expected);
        const provesAgreement = hashesAreComparable(entry, nodes);
        take(cluster, { ...entry, flaws, notTold: missingFields(entry, expected), provesAgreement });
      } else if (entry.kind === "step" && entry.acts && entry.status !== "skipped" && entry.status !== "not-chosen") {
        actedAt(entry.endMs ?? entry.atMs);
      } else if (entry.kind === "fault" && (entry.event === "lifting" || entry.event === "lifted")) {
        actedAt(entry.atMs);
      } else if (entry.kind === "process" && entry.actor === "runbook" && entry.event !== "exited") {
        actedAt(entry.atMs);
      }
    },
    status: () => {
      const interval = since();
      const untilMs = interval === null ? Infinity : interval.highMs + plan.holdForMs;
      const wrong = streams.flatMap((stream) =>
        isSilent(stream) ? [`${stream.name}: no probe has been heard of for too long`] : missing(stream, untilMs),
      );
      // Without hashes, only the read-back shows whether members agree.
      if (wrong.length === 0 && unsupported["state-hash"] === undefined && !cluster.provesAgreement()) {
        wrong.push("the hashes of the members could not be compared yet");
      }
      return {
        steady: interval !== null,
        since: interval,
        notSteadyBeforeMs: Math.max(notBeforeMs, ...streams.map((one) => one.lastBad?.sentAtMs ?? notBeforeMs)),
        holdComplete: interval !== null && wrong.length === 0,
        wrong: members.length === 0 ? ["no node is known"] : wrong,
        relapses,
        sawBad: streams.some((stream) => stream.lastBad !== null),
        lastFlaws: streams.flatMap((stream) => stream.lastBad?.flaws ?? []),
      };
    },
    wrongAtEnd: (endMs) => {
      const bad = streams.flatMap((stream) => {
        const last = stream.lastBad;
        const heardMs = stream.lastHeardMs ?? notBeforeMs;
        if (last === null || endMs - heardMs > stream.silentAfterMs) return [];
        // An incomplete sample after the last bad one may have been good.
        const stands = stream.run() === null && last.sentAtMs > (stream.lastOpen?.sentAtMs ?? -Infinity);
        return [{ last, stands, late: stands || endMs - last.sentAtMs <= plan.holdForMs + stream.settledAfterMs }];
      });
      return {
        standing: bad.filter((one) => one.stands).flatMap((one) => one.last.flaws),
        late: bad.filter((one) => one.late).flatMap((one) => one.last.flaws),
      };
    },
  };
}

function missing(stream: SampleStream, untilMs: number): string[] {
  const run = stream.run();
  const bad = stream.lastBad;
  if (run === null) {
    const open = stream.lastOpen;
    if (open !== null && open.sentAtMs > (bad?.sentAtMs ?? -Infinity)) return [...open.notTold];
    return bad === null ? [`${stream.name}: no probe has been answered`] : [...bad.flaws];
  }
  if (run.last.atMs >= untilMs + stream.settledAfterMs || untilMs === Infinity) return [];
  return [`${stream.name}: good, but not for long enough yet`];
}

interface Sample {
  readonly sentAtMs: number;
  readonly atMs: number;
  readonly flaws: readonly string[];
  /** Missing fields, which make the sample neither good nor bad. */
  readonly notTold: readonly string[];
  readonly provesAgreement: boolean;
}

/** Tolerates harness jitter, which time-trustworthy checks separately. */
const MISSING_PERIODS = 3;

/** The probes of one node or of the cluster. They can arrive out of send order. */
class SampleStream {
  readonly name: string;
  readonly silentAfterMs: number;
  /** By this age a probe has finished and is recorded. */
  readonly settledAfterMs: number;
  lastBad: Sample | null = null;
  /** The latest incomplete sample. */
  lastOpen: Sample | null = null;
  lastHeardMs: number | null = null;
  /** The current streak, in send order. */
  #good: Sample[] = [];

  constructor(name: string, { periodMs, timeoutMs }: GridPlan) {
    this.name = name;
    this.silentAfterMs = MISSING_PERIODS * periodMs + timeoutMs;
    this.settledAfterMs = timeoutMs;
  }

  add(sample: Sample): void {
    const { atMs, flaws, notTold: open, sentAtMs } = sample;
    this.lastHeardMs = Math.max(this.lastHeardMs ?? atMs, atMs);
    if (flaws.length > 0) {
      if (sentAtMs > (this.lastBad?.sentAtMs ?? -Infinity)) this.lastBad = sample;
    } else if (open.length > 0) {
      if (sentAtMs > (this.lastOpen?.sentAtMs ?? -Infinity)) this.lastOpen = sample;
    } else {
      this.#addGood(sample);
      return;
    }
    this.#good = this.#good.filter((one) => one.sentAtMs > this.#notGoodMs());
  }

  #addGood(sample: Sample): void {
    if (sample.sentAtMs <= this.#notGoodMs()) return;
    const last = this.#good.at(-1);
    if (last !== undefined && sample.sentAtMs - last.sentAtMs > this.silentAfterMs) this.#good = [];
    const at = this.#good.findLastIndex((one) => one.sentAtMs <= sample.sentAtMs) + 1;
    this.#good.splice(at, 0, sample);
  }

  #notGoodMs(): number {
    return Math.max(this.lastBad?.sentAtMs ?? -Infinity, this.lastOpen?.sentAtMs ?? -Infinity);
  }

  forgetBefore(ms: number): void {
    this.#good = this.#good.filter((one) => one.sentAtMs >= ms);
    if (this.lastBad !== null && this.lastBad.sentAtMs < ms) this.lastBad = null;
    if (this.lastOpen !== null && this.lastOpen.sentAtMs < ms) this.lastOpen = null;
  }

  /** The first and last sample of the current streak, or null. */
  run(): { readonly first: Sample; readonly last: Sample } | null {
    const [first, last] = [this.#good[0], this.#good.at(-1)];
    return first === undefined || last === undefined ? null : { first, last };
  }

  provesAgreement(): boolean {
    return this.#good.some((one) => one.provesAgreement);
  }
}

// The alert rule. The drill and the judge share it, so that the judge detects a premature alert.

export type AlertPlan = SteadyPlan & Pick<JudgementPlan, "detection">;

/** Takes entries in ledger order and ignores unrelated kinds. */
export interface AlertRule {
  observe(entry: LedgerEntry): void;
  firedAtMs(): number | null;
  readonly words: string;
}

/** Ignores probes sent before the given time. */
export function alertRule(
  plan: AlertPlan,
  places: readonly NodePlace[],
  { notBeforeMs }: { readonly notBeforeMs: number },
): AlertRule {
  const { detection } = plan;
  switch (detection.kind) {
    case "none":
      return { observe: () => undefined, firedAtMs: () => null, words: detection.because };
    case "no-member-serves":
      return firesWhen(`no member acknowledged a write for ${formatMs(detection.unavailableForMs)}`, {
        forMs: detection.unavailableForMs,
        wrongSince: outage(notBeforeMs),
      });
    case "not-steady":
      return firesWhen(`the cluster was seen not to be steady for ${formatMs(detection.unavailableForMs)}`, {
        forMs: detection.unavailableForMs,
        wrongSince: unsteadiness(plan, places, notBeforeMs),
      });
  }
}

interface Condition {
  readonly forMs: number;
  /** Returns when the current problem began, null if healthy, or undefined for an unrelated entry. */
  readonly wrongSince: (entry: LedgerEntry) => number | null | undefined;
}

function firesWhen(words: string, { forMs, wrongSince }: Condition): AlertRule {
  let firedAtMs: number | null = null;
  return {
    words,
    observe: (entry) => {
      const sinceMs = wrongSince(entry);
      if (sinceMs === null || sinceMs === undefined) return;
      if (entry.atMs - sinceMs >= forMs) firedAtMs ??= entry.atMs;
    },
    firedAtMs: () => firedAtMs,
  };
}

function outage(notBeforeMs: number): Condition["wrongSince"] {
  let servedAtMs = notBeforeMs;
  return (entry) => {
    // An undecided probe does not indicate an outage.
    if (entry.kind !== "service-probe" || entry.ok === null) return undefined;
    if (entry.ok) servedAtMs = Math.max(servedAtMs, entry.atMs);
    return servedAtMs;
  };
}

/** Only failed probes raise this alert; missing or incomplete ones do not. */
function unsteadiness(plan: AlertPlan, places: readonly NodePlace[], notBeforeMs: number): Condition["wrongSince"] {
  // The alert expects the members from before the runbook.
  const steadyState = { voters: startingNodes(places).length };
  const tracker = steadyTracker({ ...plan, steadyState }, places, { notBeforeMs });
  let sinceMs: number | null = null;
  return (entry) => {
    tracker.observe(entry);
    if (entry.kind !== "service-probe" && entry.kind !== "cluster-probe") return undefined;
    if (tracker.wrongAtEnd(entry.atMs).standing.length === 0) sinceMs = null;
    else sinceMs ??= entry.atMs;
    return sinceMs;
  };
}
