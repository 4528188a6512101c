/** The command checker. It checks the calls in Markdown, scripts and playbooks without running them. */
import type { ProgramCall } from "../commands/list-calls.ts";
import { checkUsage } from "./programs.ts";
import type { CommandDiagnostic } from "./rule-names.ts";
import type { RuleContext, Hits, Surroundings } from "./rule.ts";
import type { Snippet } from "../commands/snippet.ts";
import { checkSnapshots } from "./snapshots.ts";
import { checkTerminal } from "./terminal.ts";

/** Lists what keeps a snippet from running, or may. @param earlier the snippets that run before it. */
export function checkSnippet(
  snippet: Snippet,
  earlier: readonly Snippet[],
  surroundings: Surroundings,
): readonly CommandDiagnostic[] {
  const { env } = surroundings;
  const snippets = [...earlier, snippet];
  const context = env && { ...surroundings, env, snippet, snippets };

  return snippet.calls.flatMap((call) => {
    const hits = [...checkTerminal(call, surroundings), ...(context === null ? [] : checkAgainstDrill(call, context))];
    const relevant = hits.filter(({ severity }) => call.isReached || severity === "question");
    return relevant.map((hit) => ({ ...hit, file: snippet.file, line: call.line }));
  });
}

function* checkAgainstDrill(call: ProgramCall, context: RuleContext): Hits {
  yield* checkUsage(call, context);
  yield* checkSnapshots(call, context);
}
