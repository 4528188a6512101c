import { formatMs } from "../../core/index.ts";
import { waitAfterFault } from "../blame.ts";
import { broken, failed, inconclusive, inconclusiveAt, passed, skipped, THE_END, type Checks } from "../check.ts";
import type { Evidence } from "../evidence.ts";
import { gapOfMember, tookNoWrite, type OpenPoint } from "../gaps.ts";
import {
  describeMissing,
  foreignEvents,
  sentWrites,
  expectedEvents,
  watchFaults,
  watchRecords,
  type ExpectedEvent,
  type WatchFaults,
  type WatchRecord,
} from "../watch-faults.ts";

/** Clients can handle a broken, cancelled or compacted watch. They cannot detect an open watch that skips events. */
export const WATCHES: Checks<"watches-told"> = {
  "watches-told": {
    proves:
      "A watcher on each member, open since before the fault, was told every acknowledged change in order and once, or was told that its watch had ended.",
    because:
      "Watches are ordered, unique, reliable and resumable: no event is left out or comes twice, and a broken watch goes on after the last event seen. A restore to older revisions breaks that unseen (etcd-io/etcd#14303, #16028).",
    source: "https://etcd.io/docs/v3.6/learning/api_guarantees/#watch-apis",
    judges: THE_END,
    parameters: ({ deliverWithinMs, membership }) => ({ deliverWithinMs, mayGoBack: membership.revisionMayGoBack }),
    needs: "watches",
    restsOnReplies: true,
    judge: (evidence, { deliverWithinMs, mayGoBack }) => {
      const [none] = evidence.all("no-watches");
      const records = watchRecords(evidence);
      if (records.length === 0 && none !== undefined) return skipped(`There are no watches: ${none.reason}.`);
      const contradictions = records.flatMap((one) =>
        one.contradiction === null ? [] : [`${one.watcher}: ${one.contradiction}`],
      );
      if (contradictions.length > 0) return broken("The record of a watcher contradicts itself.", contradictions);
      if (evidence.account.violations.length > 0)
        return inconclusive("It is not known what the watchers had to be told.");
      const owed = expectedEvents(evidence);
      const startsAgainAtMs = mayGoBack ? (evidence.timeline.runbookStartedAtMs ?? Infinity) : Infinity;
      const judged = records.map((record) => ({
        record,
        ...watchFaults(record, owed, { deliverWithinMs, startsAgainAtMs }),
      }));
      const made = sentWrites(evidence);
      const foreign = made === null ? [] : records.flatMap((record) => foreignEvents(record, made, mayGoBack));
      const behind = judged.flatMap(({ record, overtaken }) =>
        overtaken.length === 0 ? [] : [leftBehind(record, overtaken)],
      );
      const faults = [...foreign, ...judged.flatMap((one) => one.faults), ...(mayGoBack ? [] : behind)];
      const silences = judged.flatMap((one) => one.silences);
      const deaf = silences.length === 0 ? null : notListening(evidence, deliverWithinMs);
      const certain = deaf === null ? [...faults, ...silences] : faults;
      if (certain.length > 0)
        return failed(
          `Watchers were told something wrong, or nothing: ${certain.length} time(s).`,
          certain,
          faults.length === 0 ? waitAfterFault(evidence) : undefined,
        );
      if (deaf !== null) return inconclusive(`Watchers were told nothing any more, but ${deaf}.`, silences);
      const open = openQuestions(evidence, judged);
      if (open.length > 0) return inconclusiveAt("It is not known whether every watcher was told everything.", open);
      return passed(
        [described(records, behind.length), ...records.map(describeWatcher), ...behind.map((one) => `${one}.`)].join(
          " ",
        ),
      );
    },
  },
};

type JudgedWatcher = WatchFaults & { readonly record: WatchRecord };

function openQuestions(evidence: Evidence, judged: readonly JudgedWatcher[]): readonly OpenPoint[] {
  const { ledger, nodes, startingNodes, timeline } = evidence;
  // A control run may have no fault.
  const openBeforeMs = timeline.injectedAtMs ?? Infinity;
  const overAtMs = timeline.runbookEndedAtMs ?? timeline.injectedAtMs ?? -Infinity;
  const questions: OpenPoint[] = [];
  const ask = (what: string, isUnwell = false): number =>
    questions.push({ what, gap: gapOfMember(ledger, "after-convergence", isUnwell) });
  const servedNothing = (node: string, untilMs: number): boolean =>
    tookNoWrite(ledger, node, { fromMs: untilMs, untilMs });
  if (startingNodes.length === 0) ask("no member is on record");
  for (const node of startingNodes) {
    if (!judged.some((one) => one.record.node === node)) ask(`${node} was not watched`);
  }
  const [wrote] = evidence.all("workload-stopped");
  for (const { record, owedInTheEnd } of judged) {
    const { watcher, sessions, stopped } = record;
    const [first] = sessions;
    const last = sessions.at(-1);
    if (first === undefined || first.open.atMs > openBeforeMs) ask(`${watcher} was not open before the fault`);
    else if (stopped === null) ask(`${watcher} was not stopped in order, so that its record may go on`);
    // A watcher on a node without a member sees its connection fail.
    else if (!nodes.includes(record.node)) continue;
    else if (last !== undefined && last.end?.how !== "ended" && (last.end?.atMs ?? Infinity) < overAtMs)
      ask(`${watcher} could not watch again once the runbook was over`, servedNothing(record.node, stopped.atMs));
    else if (last?.end?.how === "ended" && owedInTheEnd === 0)
      ask(
        `${watcher} was open in the end, but nothing was acknowledged that it had to be told`,
        wrote !== undefined && nodes.every((node) => servedNothing(node, wrote.atMs)),
      );
  }
  return questions;
}

/** Why the harness may have missed events for `withinMs`, or null. */
function notListening({ all }: Evidence, withinMs: number): string | null {
  const lags = all("loop-lag").map((entry) => entry.maxLagMs);
  if (lags.length === 0) return "the harness's event loop was not watched";
  const worst = lags.reduce((a, b) => Math.max(a, b));
  return worst < withinMs ? null : `the harness's own event loop lagged by ${formatMs(worst)}`;
}

function leftBehind({ watcher }: WatchRecord, overtaken: readonly ExpectedEvent[]): string {
  return `${watcher} waited for revisions to come while the store's went back: ${describeMissing(overtaken)}`;
}

function described(records: readonly WatchRecord[], behind: number): string {
  const events = records.flatMap((one) => one.sessions).reduce((sum, session) => sum + session.events.length, 0);
  return `${records.length} watchers were told ${events} changes in order, each once and ${behind === 0 ? "none left out" : `none left out but for ${behind} watcher(s) that revisions which start again leave behind, as the drill declares: clients that watch must begin anew`}.`;
}

function describeWatcher({ watcher, sessions, attempts }: WatchRecord): string {
  const ends = sessions.map((one) => one.end);
  const lost = ends.filter((end) => end?.how === "lost").length;
  const compacted = ends.filter((end) => end?.how === "cancelled" && end.compactRevision !== null).length;
  const cancelled = ends.filter((end) => end?.how === "cancelled").length - compacted;
  const refused = attempts - sessions.length;
  const parts = [
    ...(lost > 0 ? [`lost its connection ${lost} time(s)`] : []),
    ...(cancelled > 0 ? [`was cancelled ${cancelled} time(s)`] : []),
    ...(compacted > 0 ? [`was told ${compacted} time(s) that its revisions are gone`] : []),
    ...(refused > 0 ? [`was turned away ${refused} time(s)`] : []),
  ];
  const wasOpen = ends.at(-1)?.how === "ended";
  if (parts.length === 0) return `${watcher} stayed open.`;
  return `${watcher} ${parts.join(", ")} and ${wasOpen ? "went on" : "was not open in the end"}.`;
}
