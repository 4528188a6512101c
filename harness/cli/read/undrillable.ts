/** `read` for a runbook whose platform Drillbook does not support. */
import { EXIT_USAGE, formatDiagnostic } from "../../core/index.ts";
import { defaultPlanPath, parsePlan, type RunbookSource } from "../../runbook/index.ts";
import { whyNotDrillable } from "../../runbook/lint/index.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import { EXIT_MISTAKES, failsOn, print, type ReadContext } from "./command.ts";
import { formatMistake } from "./formats.ts";
import { etcdFinderFor } from "./find-etcd.ts";
import { findMistakesInCode, findMistakesInMarkdown } from "./mistakes.ts";
import { loadOutline } from "./outline.ts";

/** Says so, prints the runbook's mistakes, and writes no plan. @returns the exit code; undefined for any other runbook. */
export async function readUndrillable(text: string, context: ReadContext): Promise<number | undefined> {
  const { accept = false, failOn, file, write } = context.command;
  const runbook = loadOutline(file, text, context.terminal.cwd);
  const refusal = withinLimits(file, () => whyNotDrillable(runbook));
  if (refusal === undefined) return undefined;

  const findEtcd = etcdFinderFor(context);
  const { checkedWith, mistakes } =
    runbook.code === undefined
      ? await findMistakesInMarkdown(withoutPlan(file, text), [], null, findEtcd)
      : await findMistakesInCode(runbook.code, context.project, null, findEtcd);

  const paragraphs = [[formatDiagnostic(refusal)], mistakes.map(formatMistake)];
  await print({ diagnostics: [...mistakes, refusal], paragraphs, json: { runbook: file, checkedWith } }, context);

  if (failsOn(mistakes, context.command)) return EXIT_MISTAKES;

  const isOnlyLinted = failOn !== undefined && !write && !accept;
  return isOnlyLinted ? 0 : EXIT_USAGE;
}

function withoutPlan(file: string, text: string): RunbookSource {
  return { file, text, scripts: {}, ...parsePlan(defaultPlanPath(file), null) };
}
