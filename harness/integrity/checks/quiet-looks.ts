/**
 * Cluster probes from the two periods in which nothing acts on the cluster: after convergence and after the rolling
 * restart. The runbook is responsible for any problem seen then.
 */
import type { ClusterProbeEntry, MemberView, Phase, ReadBackPass } from "../../ledger/index.ts";
import { steadyAfterRestart } from "../../measure/index.ts";
import { inconclusive, inconclusiveAt, type Judged } from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { gapOfMember, gapOfRestart, tookNoWrite, type Gap, type OpenPoint } from "../gaps.ts";

export interface QuietStretch {
  readonly when: string;
  readonly pass: ReadBackPass;
  readonly looks: readonly ClusterProbeEntry[];
}

/** Each period starts with steady state or, if that never came, with the last probe of the wait. */
export function quietStretches(evidence: Evidence): readonly QuietStretch[] {
  const { recovery, timeline, ledger } = evidence;
  const restarts = evidence.all("restart");
  return [
    {
      when: "after convergence",
      pass: "after-convergence",
      looks: looksOf(evidence, {
        fromMs: timeline.runbookEndedAtMs ?? timeline.injectedAtMs,
        decidedMs: recovery.waitEnded ? phaseAtMs(evidence, "read-back") : null,
        steadySinceMs: timeline.steadyAgainSinceMs,
        untilMs: phaseAtMs(evidence, "rolling-restart") ?? endMs(evidence),
      }),
    },
    {
      when: "after the restart",
      pass: "after-restart",
      looks: looksOf(evidence, {
        fromMs: restarts.findLast(({ event }) => event === "restarted")?.atMs ?? null,
        decidedMs: restarts.findLast(({ event }) => event === "steady-again" || event === "not-steady")?.atMs ?? null,
        steadySinceMs: steadyAfterRestart(ledger)?.status.since?.highMs ?? null,
        untilMs: endMs(evidence),
      }),
    },
  ];
}

interface Wait {
  readonly fromMs: number | null;
  /** Null if the wait was interrupted. */
  readonly decidedMs: number | null;
  readonly steadySinceMs: number | null;
  readonly untilMs: number;
}

function looksOf({ all }: Evidence, wait: Wait): readonly ClusterProbeEntry[] {
  const { decidedMs, fromMs, steadySinceMs, untilMs } = wait;
  if (fromMs === null || decidedMs === null) return [];
  const sent = all("cluster-probe").filter((one) => one.sentAtMs >= fromMs && one.atMs <= untilMs);
  const quietMs = steadySinceMs ?? sent.findLast((one) => one.atMs <= decidedMs)?.sentAtMs ?? decidedMs;
  return sent.filter((one) => one.sentAtMs >= quietMs);
}

export function phaseAtMs({ all }: Evidence, phase: Phase): number | null {
  return all("phase").find((entry) => entry.phase === phase)?.atMs ?? null;
}

/** The start of the phase after the rolling restart, or the end of the ledger. */
export function endMs(evidence: Evidence): number {
  return (
    phaseAtMs(evidence, "old-data") ?? phaseAtMs(evidence, "teardown") ?? evidence.ledger.entries.at(-1)?.atMs ?? 0
  );
}

/** Returns inconclusive unless every member answered the last probe of both periods. */
export function notHeard(evidence: Evidence, told: (view: MemberView) => boolean): Judged | null {
  if (evidence.timeline.injectedAtMs === null) return inconclusive("No fault was injected.");
  if (evidence.nodes.length === 0) return inconclusive("No node is on record.");
  const open = quietStretches(evidence).flatMap((stretch): readonly OpenPoint[] => {
    const { looks, pass, when } = stretch;
    const last = looks.at(-1);
    if (last === undefined)
      return [{ what: `${when}: nobody looked at the cluster`, gap: gapOfNoLook(evidence, stretch) }];
    const silent = evidence.nodes.filter((node) => !last.views.some((view) => view.node === node && told(view)));
    const span = { fromMs: last.sentAtMs, untilMs: last.atMs };
    return silent.map((node) => ({
      what: `${when}: ${node} did not tell in the last look`,
      gap: gapOfMember(evidence.ledger, pass, tookNoWrite(evidence.ledger, node, span)),
    }));
  });
  return open.length === 0
    ? null
    : inconclusiveAt("Not every member was heard after the recovery and after the restart.", open);
}

/** Before the restart, only the harness can cause missing probes. */
function gapOfNoLook({ ledger }: Evidence, { pass }: QuietStretch): Gap {
  return pass === "after-restart" ? gapOfRestart(ledger) : "unexplained";
}
