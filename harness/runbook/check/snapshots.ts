/** Finds a recovery that saves a snapshot of a destroyed cluster, or restores one that no step has saved. */
import type { ProgramCall } from "../commands/list-calls.ts";
import { copiesData, fetchesFiles, usesSnapshot } from "../commands/snapshots.ts";
import { runsScript } from "../commands/traits.ts";
import type { RuleContext, Hits } from "./rule.ts";

/** Both are questions in any branch: a drill that lacks its backup would blame the runbook. */
export function* checkSnapshots(call: ProgramCall, context: RuleContext): Hits {
  const { hasSnapshot, snippet, snippets } = context;
  if (snippet.part !== "recovery") return;

  if (savesDestroyedCluster(call, context)) {
    const message = "This takes a snapshot of a cluster that the fault has destroyed.";
    yield { rule: "snapshot-of-nothing", severity: "question", message };
  }

  if (hasSnapshot || !usesSnapshot("restore", call.text)) return;

  const calls = snippets.flatMap((other) => other.calls);
  if (!calls.some(({ data, text }) => copiesData(text) || copiesData(data))) {
    yield { rule: "unsaved-snapshot", severity: "question", message: "No step saves this snapshot." };
  }
}

/** Whether the call needs a snapshot from a cluster that has no data, and that nothing has restored yet. */
function savesDestroyedCluster(call: ProgramCall, { env, snippets }: RuleContext): boolean {
  if (env.isAllDataDestroyed !== true || !usesSnapshot("save", call.text)) return false;

  const hasFallback = call.parents.some((parent) => parent.type === "AndOr" && parent.operators.includes("||"));
  if (hasFallback || call.text.includes("||")) return false;

  const recovery = snippets.filter(({ part }) => part === "recovery").flatMap(({ calls }) => calls);
  const earlier = recovery.slice(0, recovery.indexOf(call));
  return !earlier.some(({ text }) => usesSnapshot("restore", text) || fetchesFiles(text) || runsScript(text));
}
