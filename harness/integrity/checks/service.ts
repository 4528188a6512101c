/** Checks that the cluster serves clients again, through every member. */
import { formatMs } from "../../core/index.ts";
import type {
  LedgerEntry,
  LoadThreshold,
  ProcessEntry,
  PromisedService,
  ReadBackPass,
  ServiceProbeEntry,
  StretchEntry,
} from "../../ledger/index.ts";
import { LOAD_PHASES, loadMeasured, readThreshold, type LoadPhaseName, type Span } from "../../measure/index.ts";
import {
  EVERY_RUN,
  failed,
  inconclusive,
  inconclusiveAt,
  neverSteadyAgain,
  passed,
  proven,
  skipped,
  THE_END,
  type Checks,
} from "../check.ts";
import { waitAfterFault } from "../blame.ts";
import { pick, type Evidence } from "../evidence.ts";
import { gapOfMember, gapOfRestart, tookNoWrite, type Gap } from "../gaps.ts";
import { endMs, phaseAtMs } from "./quiet-looks.ts";

/** Fewer probes cannot show a stable state. */
const MIN_PROBES_PER_HOLD = 3;

/** Longer than the interval at which a member repeats "cluster ID mismatch". */
const LOG_REPEAT_MS = 10_000;

export const SERVICE: Checks<"converged" | "service-as-promised" | "load-within-thresholds" | "every-member-writes"> = {
  /**
   * Fails only if probes failed at or near the end of the wait. Missing probes or an interrupted wait prove nothing.
   */
  converged: {
    proves: "After the runbook had last acted, steady state held without a break for the whole hold.",
    because:
      "A recovery is over when the same measurable steady state as before holds again, not when a command exits with 0.",
    source: "https://principlesofchaos.org/",
    judges: ["none", "harm"],
    causes: ["every-member-writes", "recovery-time-within-objective"],
    explains: ["never-steady-again", "never-restarted", "member-unwell"],
    judge: (evidence) => {
      const { plan, recovery, timeline } = evidence;
      const { relapses, status, wrongAtEnd } = recovery;
      const hold = formatMs(plan.holdForMs);
      if (status === null || wrongAtEnd === null) return inconclusive("No fault was injected.");
      if (timeline.steadyAgainSinceMs !== null) {
        const leastMs = MIN_PROBES_PER_HOLD * Math.max(plan.serviceProbe.periodMs, plan.clusterProbe.periodMs);
        return plan.holdForMs < leastMs
          ? inconclusive(
              `The hold of ${hold} is too short to prove anything: ${MIN_PROBES_PER_HOLD} looks at the cluster need ${formatMs(leastMs)}.`,
            )
          : passed(`Steady state held for ${hold}${relapses === 0 ? "" : ` after ${relapses} relapse(s)`}.`);
      }
      const awaited = pick(recovery.watched, "phase").some((entry) => entry.phase === "convergence");
      if (!recovery.waitEnded || !awaited) return inconclusive("The wait for convergence was cut short.", status.wrong);
      if (wrongAtEnd.late.length > 0) {
        const standing = [...membersOfOtherClusters(recovery.watched), ...wrongAtEnd.standing];
        const [first = `it was not steady for ${hold} by the end of the wait`] = standing;
        const details = standing.length > 0 ? standing : wrongAtEnd.late;
        return failed(`The cluster did not recover: ${first}.`, details, waitAfterFault(evidence));
      }
      const when = status.sawBad ? " towards the end of the wait" : "";
      return inconclusive(`The probes saw nothing wrong${when}, but not enough for a whole hold.`, status.wrong);
    },
  },

  /** Verifies a runbook's claim about how many members can fail. */
  "service-as-promised": {
    proves:
      "With so many members gone as the table says, each member that was left took writes and answered reads, only reads of what it held, or none was left.",
    because:
      "A cluster works as long as a majority of its members does; a member more in a cluster of an odd size raises the majority, and not how many may fail.",
    source: "https://etcd.io/docs/v3.6/faq/#what-is-failure-tolerance",
    parameters: ({ service }) => (service === null ? null : { promised: service }),
    judge: (evidence, { promised }) => {
      const stretches = periodsOf(evidence);
      const wrong: string[] = [];
      const unanswered: string[] = [];
      const unknown: string[] = [];
      for (const promise of promised) {
        const stretch = stretches.find(({ lost }) => lost.length === promise.lost);
        if (stretch === undefined) {
          unknown.push(`${promise.lost} lost: this stretch is not on record`);
          continue;
        }
        for (const look of observationsIn(evidence, stretch, promise)) {
          const said = `${promise.lost} lost (${stretch.lost.join(", ")}), promised ${promise.service}: ${look.what} through ${look.node}`;
          if (look.failed > 0 && look.wanted)
            unanswered.push(`${said} failed ${look.failed} times of ${look.failed + look.answered}`);
          else if (look.answered > 0 && !look.wanted) wrong.push(`${said} were answered ${look.answered} times`);
          else if (look.answered + look.failed === 0) unknown.push(`${said} are not on record`);
        }
      }
      const summary = "What was left of the service is not what was promised.";
      if (wrong.length > 0) return proven(summary, [...wrong, ...unanswered]);
      if (unanswered.length > 0) return failed(summary, unanswered, waitAfterFault(evidence));
      if (unknown.length > 0 || promised.length === 0)
        return inconclusive("It is not known for every loss what was left of the service.", unknown);
      return passed(`As promised: ${promised.map(({ lost, service }) => `${lost} lost ${service}`).join(", ")}.`);
    },
  },

  /** A threshold that already failed before the fault does not count against the recovery. */
  "load-within-thresholds": {
    proves: "After the recovery the user's own load (k6) met every threshold of its script.",
    because:
      "A threshold is a pass criterion for one metric of a load test, such as the 95th percentile of its latency.",
    source: "https://grafana.com/docs/k6/latest/using-k6/thresholds/",
    judges: EVERY_RUN,
    parameters: ({ load }) => load,
    judge: (evidence, { thresholds }) => {
      if (thresholds.length === 0) return skipped("The script declares no thresholds; its load is only shown.");
      const fromMs = evidence.timeline.steadyAgainSinceMs;
      if (fromMs === null) return neverSteadyAgain();
      const measured = thresholdsOf(evidence, thresholds);
      const details = measured.map(({ text }) => text);
      const missed = measured.filter(({ after, before }) => after === "broken" && before === "held");
      const said = (some: readonly Threshold[]): string => some.map(({ short }) => short).join("; ");
      if (missed.length > 0)
        return failed(`Broken after the recovery: ${said(missed)}.`, details, {
          fromMs,
          untilMs: evidence.all("load-ended").at(-1)?.atMs ?? Infinity,
        });
      const open = measured.filter(({ after }) => after !== "held");
      return open.length > 0
        ? inconclusive(`Not decided: ${open.map(why).join("; ")}.`, [...details, ...loadError(evidence)])
        : passed(`After the recovery the load met all its thresholds: ${said(measured)}.`);
    },
  },

  /**
   * Catches a member that fails after convergence. Failures must last a probe timeout, since a shorter outage can be an
   * election.
   */
  "every-member-writes": {
    proves:
      "After convergence had been decided, and again after the restart, each member itself acknowledged writes to the last, and its process did not end by itself.",
    because:
      "With stacked etcd each API server talks to the member on its own node only: a member that takes no writes is an outage of that API server, however well the cluster is as a whole.",
    source: "https://kubernetes.io/docs/setup/production-environment/tools/kubeadm/ha-topology/",
    judges: THE_END,
    judge: (evidence) => {
      if (evidence.timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
      const judged = quietSpans(evidence).flatMap((span) =>
        evidence.nodes.map((node) => ({ node, ...span, ...writesThrough(evidence, node, span) })),
      );
      const said = ({ node, says, when }: (typeof judged)[number]): string => `${when}: ${node}: ${says}`;
      const refusing = judged.filter(({ verdict }) => verdict === "ended" || verdict === "none");
      const [first] = refusing;
      if (first !== undefined)
        return failed(
          `${[...new Set(refusing.map(({ node }) => node))].join(", ")} took no more writes after the recovery.`,
          refusing.map(said),
          // A slow host does not make a process exit.
          refusing.some(({ verdict }) => verdict === "ended") ? undefined : first,
        );
      const open = judged.filter(({ verdict }) => verdict === "unknown");
      return open.length > 0 || judged.length === 0
        ? inconclusiveAt(
            "It is not known whether every member takes writes.",
            open.map((one) => ({ what: said(one), gap: gapOf(evidence, one) })),
          )
        : passed(
            `Each of ${evidence.nodes.length} members acknowledged writes after the recovery and after the restart.`,
          );
    },
  },
};

interface Period {
  readonly lost: readonly string[];
  readonly fromMs: number;
  readonly untilMs: number;
}

interface Observation {
  readonly node: string;
  readonly what: string;
  readonly wanted: boolean;
  readonly answered: number;
  readonly failed: number;
}

function periodsOf({ all }: Evidence): readonly Period[] {
  const begun: StretchEntry[] = [];
  return all("stretch").flatMap((entry): readonly Period[] => {
    if (entry.event === "begins") begun.push(entry);
    const begin = begun.at(-1);
    if (entry.event === "begins" || begin === undefined || begin.lost.length !== entry.lost.length) return [];
    return [{ lost: entry.lost, fromMs: begin.atMs, untilMs: entry.atMs }];
  });
}

/** Covers the surviving members or, if there are none, all nodes. */
function observationsIn(evidence: Evidence, stretch: Period, { service }: PromisedService): readonly Observation[] {
  const nodes = evidence.nodes.filter((node) => service === "down" || !stretch.lost.includes(node));
  const reads = evidence.all("service-read");
  const kinds = [
    { what: "writes", wanted: service === "writable", seen: evidence.all("service-probe") },
    {
      what: "linearizable reads",
      wanted: service === "writable",
      seen: reads.filter((one) => one.read === "linearizable"),
    },
    { what: "local reads", wanted: service !== "down", seen: reads.filter((one) => one.read === "local") },
  ];
  return nodes.flatMap((node) =>
    kinds.map(({ what, wanted, seen }): Observation => {
      const sent = seen.filter(
        (one) => one.node === node && one.sentAtMs >= stretch.fromMs && one.sentAtMs <= stretch.untilMs,
      );
      // A later reply belongs to the next period.
      const answered = sent.filter((one) => one.ok === true && one.atMs <= stretch.untilMs).length;
      // An expected reply must arrive before the member is removed; an expected failure can time out later.
      const failures = sent.filter((one) => one.ok === false && (!wanted || one.atMs <= stretch.untilMs)).length;
      return { node, what, wanted, answered, failed: failures };
    }),
  );
}

type State = "held" | "broken" | "unknown";

interface Threshold {
  readonly before: State;
  readonly after: State;
  readonly threshold: string;
  readonly short: string;
  readonly text: string;
}

function thresholdsOf({ ledger, timeline }: Evidence, thresholds: readonly LoadThreshold[]): readonly Threshold[] {
  const measured = loadMeasured(ledger.entries, timeline);
  return thresholds.map(({ expression, metric }): Threshold => {
    const read = readThreshold(expression);
    const valueIn = (phase: LoadPhaseName): number | null => read?.valueIn(metric, measured[phase]) ?? null;
    const stateIn = (phase: LoadPhaseName): State => {
      const value = valueIn(phase);
      if (read === null || measured[phase].metrics.size === 0) return "unknown";
      if (value !== null) return read.holds(value) ? "held" : "broken";
      // As in k6, a metric without samples passes, unless it had samples before the fault.
      return phase === "after" && valueIn("before") !== null ? "unknown" : "held";
    };
    const shown = (phase: LoadPhaseName): string => numberText(valueIn(phase));
    const threshold = `${metric} ${expression}`;
    return {
      before: stateIn("before"),
      after: stateIn("after"),
      threshold,
      short: `${threshold} (measured ${shown("after")})`,
      text: `${threshold}: ${LOAD_PHASES.map((phase) => `${phase} ${shown(phase)}`).join(", ")}`,
    };
  });
}

function why({ after, before, threshold }: Threshold): string {
  if (after === "unknown") return `${threshold} has no measurement after the recovery`;
  return before === "broken"
    ? `${threshold} was broken before the fault already`
    : `${threshold} is broken after the recovery, and has no measurement from before the fault`;
}

function loadError({ all }: Evidence): readonly string[] {
  return all("load-ended").flatMap(({ exitCode, said }) =>
    exitCode === 0 || said === "" ? [] : [`k6 ended with ${exitCode ?? "a signal"}: ${said}`],
  );
}

function numberText(value: number | null): string {
  return value === null ? "nothing" : String(Number(value.toPrecision(4)));
}

function gapOf({ ledger }: Evidence, { fromMs, node, pass, untilMs }: QuietSpan & { readonly node: string }): Gap {
  if (fromMs !== Infinity) return gapOfMember(ledger, pass, tookNoWrite(ledger, node, { fromMs, untilMs }));
  return pass === "after-restart" ? gapOfRestart(ledger) : "unexplained";
}

interface QuietSpan extends Span {
  readonly when: string;
  readonly pass: ReadBackPass;
}

function quietSpans(evidence: Evidence): readonly QuietSpan[] {
  const decidedMs = evidence.recovery.waitEnded ? phaseAtMs(evidence, "read-back") : null;
  const restartMs = phaseAtMs(evidence, "rolling-restart");
  const restartedMs = evidence.all("restart").findLast((entry) => entry.event === "steady-again")?.atMs;
  return [
    {
      when: "after convergence",
      pass: "after-convergence",
      fromMs: decidedMs ?? Infinity,
      untilMs: restartMs ?? endMs(evidence),
    },
    { when: "after the restart", pass: "after-restart", fromMs: restartedMs ?? Infinity, untilMs: endMs(evidence) },
  ];
}

interface Writes {
  readonly verdict: "some" | "none" | "ended" | "unknown";
  readonly says: string;
}

function writesThrough({ all, plan }: Evidence, node: string, { fromMs, untilMs }: Span): Writes {
  const ended = all("process").find(
    (one) =>
      one.node === node && one.event === "exited" && one.actor === null && one.atMs >= fromMs && one.atMs <= untilMs,
  );
  if (ended !== undefined)
    return { verdict: "ended", says: `${ended.process} ended by itself with ${howItEnded(ended)}` };
  // Ignore probes that were still in flight when the period ended.
  const heard = all("service-probe")
    .filter((one) => one.node === node && one.sentAtMs >= fromMs && one.atMs < untilMs)
    .toSorted((a, b) => a.sentAtMs - b.sentAtMs);
  const known = heard.filter((one) => one.ok !== null);
  const last = known.at(-1);
  if (last === undefined) return { verdict: "unknown", says: "no probe was answered, or nobody knows of any" };
  if (last.ok === true) return { verdict: "some", says: "" };
  // An undecided probe may have succeeded, so earlier failures do not count.
  const failing = known.slice(known.length - failingAtEnd(heard.slice(0, heard.lastIndexOf(last) + 1)));
  const spanMs = last.sentAtMs - (failing[0]?.sentAtMs ?? last.sentAtMs);
  const says = `none of the last ${failing.length} writes in ${formatMs(spanMs)} was acknowledged (${last.reason ?? "no reason is on record"})`;
  return { verdict: spanMs >= plan.serviceProbe.timeoutMs ? "none" : "unknown", says };
}

function failingAtEnd(probes: readonly ServiceProbeEntry[]): number {
  return probes.length - 1 - probes.findLastIndex((one) => one.ok !== false);
}

function howItEnded({ exitCode, signal }: ProcessEntry): string {
  return signal === null ? `exit code ${exitCode ?? "unknown"}` : `signal ${signal}`;
}

/** Members that still logged a cluster id mismatch at the end. */
function membersOfOtherClusters(watched: readonly LedgerEntry[]): readonly string[] {
  const sinceMs = (watched.at(-1)?.atMs ?? 0) - LOG_REPEAT_MS;
  const last = pick(watched, "unlike-peers").filter(({ atMs }) => atMs >= sinceMs);
  const clusters = Map.groupBy(
    new Map(last.map(({ clusterId, node }) => [node, clusterId])),
    ([, clusterId]) => clusterId,
  );
  const [most = [], ...others] = [...clusters.values()]
    .map((members) => members.map(([node]) => node).toSorted())
    .toSorted((a, b) => b.length - a.length);
  return others.map((nodes) => `${nodes.join(" and ")} belongs to another cluster than ${most.join(" and ")}`);
}
