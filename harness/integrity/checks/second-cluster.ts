/** Checks that the drill did not affect the second cluster. */
import { formatMs } from "../../core/index.ts";
import type {
  SecondClusterCheckPlan,
  CheckPlan,
  ClusterProbeEntry,
  MemberView,
  ServiceProbeEntry,
} from "../../ledger/index.ts";
import { secondClusterLedger } from "../../measure/index.ts";
import { waitAfterFault, applyBlameRules } from "../blame.ts";
import { broken, failed, inconclusive, passed, proven, THE_END, type Checks, type Judged } from "../check.ts";
import { evidenceOf, type Evidence } from "../evidence.ts";

const DATA_CHECKS: readonly CheckPlan[] = [
  { id: "workload-adequate" },
  { id: "acknowledged-writes-kept" },
  { id: "nothing-resurrected" },
  { id: "nothing-duplicated" },
  { id: "transactions-whole" },
  { id: "revision-not-back", mayGoBack: false },
];

/** Any change to its data or members is harm, whoever caused it. */
export const SECOND_CLUSTER: Checks<"second-cluster-unharmed"> = {
  "second-cluster-unharmed": {
    proves:
      "The cluster beside the drilled one kept every acknowledged write, its id, its members and the order of its revisions, and served all the while; its watches and restarts are not looked at.",
    because:
      "A control plane may keep its events in an etcd cluster of their own, so that whoever recovers one of two may do it to the other.",
    source: "https://kubernetes.io/docs/setup/best-practices/cluster-large/#etcd-storage",
    judges: THE_END,
    parameters: ({ secondCluster }) => secondCluster,
    judge: (evidence, plan, { apply }) => {
      const own = evidenceOf(secondClusterLedger(evidence.ledger, plan));
      if (own.timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
      if (own.all("cluster-probe").length === 0) return inconclusive(`Nobody looked at ${plan.cluster}.`);
      const before = apply({ id: "steady-before-fault" }, own);
      if (before.outcome !== "passed") return { ...before, summary: `${plan.cluster}: ${before.summary}` };
      const others = identityChanges(own);
      const judged = [
        ...DATA_CHECKS.map((one) => apply(one, own)),
        others.length > 0 ? failed("It is not the same cluster any more.", others) : passed(""),
        applyBlameRules(evidence, service(own, plan, evidence)),
      ];
      return mergeFindings(judged, { own, evidence, plan });
    },
  },
};

function service(own: Evidence, { noServiceForMs }: SecondClusterCheckPlan, evidence: Evidence): Judged {
  const { status, waitEnded, wrongAtEnd } = own.recovery;
  const outage = longestOutage(own);
  const standing = wrongAtEnd?.standing ?? [];
  if (outage.lowMs > noServiceForMs)
    return failed(
      `No member acknowledged a write for ${formatMs(outage.lowMs, "down")} or more.`,
      [],
      waitAfterFault(evidence),
    );
  if (standing.length > 0) return failed("It was not steady at the end.", standing, waitAfterFault(evidence));
  if (outage.highMs > noServiceForMs)
    return inconclusive(`For ${formatMs(outage.highMs)} it is not known whether a member served.`);
  return waitEnded && status?.steady === true
    ? passed("")
    : inconclusive("It is not known whether it was steady at the end.", status?.wrong ?? []);
}

interface Whole {
  readonly own: Evidence;
  readonly evidence: Evidence;
  readonly plan: SecondClusterCheckPlan;
}

function mergeFindings(judged: readonly Judged[], { own, evidence, plan }: Whole): Judged {
  const { cluster } = plan;
  const gap = formatMs(longestOutage(own).highMs, "up");
  const findingOf = (word: Judged["outcome"], what: string, say: typeof proven): Judged | null => {
    const [first, ...others] = judged.filter(({ outcome }) => outcome === word);
    if (first === undefined) return null;
    return say(`${cluster}${what}: ${first.summary}`, [
      ...others.map(({ summary }) => summary),
      `the runbook started or stopped its processes ${actsOfRunbook(evidence, plan)} time(s)`,
      `between two acknowledged writes there were up to ${gap}`,
      ...[first, ...others].flatMap(({ details }) => details),
    ]);
  };
  return (
    findingOf("failed", " was harmed", proven) ??
    findingOf("broken", "", broken) ??
    findingOf("inconclusive", "", inconclusive) ??
    passed(
      `${cluster} went on: all ${own.account.totals.acknowledged} acknowledged writes are there, the cluster and its members are the same, and there were never more than ${gap} between two that were acknowledged.`,
    )
  );
}

function actsOfRunbook({ all }: Evidence, plan: SecondClusterCheckPlan): number {
  return all("second-cluster").filter(
    ({ cluster, entry }) =>
      cluster === plan.cluster && entry.kind === "process" && entry.actor === "runbook" && entry.event !== "exited",
  ).length;
}

interface Identity {
  readonly "cluster id": string | null;
  readonly "member id": string | null;
  readonly "member list": string | null;
}

/** Compares each member's identity with the last probe before the fault. Missing values are ignored. */
function identityChanges({ all, timeline: { injectedAtMs } }: Evidence): readonly string[] {
  const looks = all("cluster-probe");
  const isBefore = (look: ClusterProbeEntry): boolean => injectedAtMs !== null && look.atMs < injectedAtMs;
  const before = new Map((looks.findLast(isBefore)?.views ?? []).map((view) => [view.node, identityOf(view)]));
  const found = new Set<string>();
  for (const { views } of looks.filter((look) => !isBefore(look))) {
    for (const view of views) for (const one of differences(view, before.get(view.node))) found.add(one);
  }
  return [...found];
}

function differences(view: MemberView, before: Identity | undefined): readonly string[] {
  if (before === undefined) return [];
  const now = identityOf(view);
  return (["cluster id", "member id", "member list"] as const).flatMap((what) =>
    now[what] === null || before[what] === null || now[what] === before[what]
      ? []
      : [`${view.node}: its ${what} was ${before[what]} and became ${now[what]}`],
  );
}

function identityOf({ clusterId, memberId, members }: MemberView): Identity {
  const listed = members?.map(
    (one) => `${one.memberId} at ${one.peerUrls.join(" ")}${one.isLearner ? " (learner)" : ""}`,
  );
  return {
    "cluster id": clusterId,
    "member id": memberId,
    "member list": listed === undefined ? null : listed.toSorted().join(", "),
  };
}

interface Outage {
  /** All members provably failed for this long. */
  readonly lowMs: number;
  /** The longest time between two acknowledged writes. */
  readonly highMs: number;
}

function longestOutage({ recovery, timeline: { injectedAtMs }, nodes, startingNodes }: Evidence): Outage {
  const probes = recovery.watched.filter((one) => one.kind === "service-probe");
  const served = probes.filter(({ ok }) => ok === true).map(({ atMs }) => atMs);
  const refused = probes.filter(({ ok }) => ok === false);
  const heardMs = probes.reduce((last, { atMs }) => Math.max(last, atMs), injectedAtMs ?? 0);
  const marks = [...served, heardMs].sort((a, b) => a - b);
  const members = [...new Set([...nodes, ...startingNodes])];
  let [lowMs, highMs, fromMs] = [0, 0, injectedAtMs ?? 0];
  for (const untilMs of marks) {
    highMs = Math.max(highMs, untilMs - fromMs);
    if (untilMs - fromMs > lowMs) {
      const within = refused.filter(({ sentAtMs }) => sentAtMs >= fromMs && sentAtMs <= untilMs);
      lowMs = Math.max(
        lowMs,
        members.reduce((least, node) => Math.min(least, failingFor(within, node)), untilMs - fromMs),
      );
    }
    fromMs = untilMs;
  }
  return { lowMs, highMs };
}

function failingFor(probes: readonly ServiceProbeEntry[], node: string): number {
  const sent = probes.filter((one) => one.node === node).map(({ sentAtMs }) => sentAtMs);
  return sent.length === 0 ? 0 : Math.max(...sent) - Math.min(...sent);
}
