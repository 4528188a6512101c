/** Collects the diffs for the comment on a pull request. */
import { join, relative } from "node:path";
import { parseYaml, redact, runSecrets, tryOr, unique } from "../../core/index.ts";
import type { ChangedLines } from "../../analysis/compare/index.ts";
import { addSecretsOfPlan, defaultPlanPath, readSource, resolvePlan } from "../../runbook/index.ts";
import { hunksOf, textAt, type Refs } from "../git/changes.ts";
import { withinLimits } from "../load/within-limits.ts";
import { isLockFile, mostDirectFirst, type SelectionCause } from "./causes.ts";

const MAX_FILES = 4;

/** Also tells the filter about the secrets in both versions of each changed file. */
export function changedLinesOf(causes: readonly SelectionCause[], refs: Refs, root: string): ChangedLines {
  const trackedCauses = mostDirectFirst(causes).filter(({ kind }) => kind !== "untracked-input");
  const paths = unique(trackedCauses.map(({ path }) => path));

  for (const path of paths.filter((changed, index) => index < MAX_FILES || isPlan(changed))) {
    // A version may lack the file, or have a plan that is not valid.
    for (const ref of [refs.base, refs.head]) tryOr(() => addSecretsAt(ref, path, root), undefined);
  }

  const files = paths.slice(0, MAX_FILES).map((path) => {
    const hunks = hunksOf(path, refs, root);
    return { path, hunks: redact(isPlan(path) ? withoutReviewMarks(hunks) : hunks) };
  });
  return { files, omittedCount: paths.length - files.length, lockFiles: paths.filter((path) => isLockFile(path)) };
}

function isPlan(path: string): boolean {
  return path === defaultPlanPath(path);
}

/** Leaves out the lines under the plan's `reviewed`, and the hunks that change nothing else. */
function withoutReviewMarks(diff: string): string {
  const hunks = diff.split(/\n(?=@@)/).map((hunk) => {
    const [header = "", ...lines] = hunk.split("\n");

    // Git ends a hunk's header with the last line before it that is not indented.
    const startsInMarks = header.includes("@@ reviewed:");
    const isInMarks = { base: startsInMarks, head: startsInMarks };
    const keptLines = lines.filter((line) => {
      const key = /^.([^\s#][^:]*):/.exec(line)?.[1];
      if (key !== undefined && !line.startsWith("+")) isInMarks.base = key === "reviewed";
      if (key !== undefined && !line.startsWith("-")) isInMarks.head = key === "reviewed";
      return line.startsWith("-") ? !isInMarks.base : !isInMarks.head;
    });

    return keptLines.some((line) => /^[+-]\s*\S/.test(line)) ? [header, ...keptLines] : [];
  });
  return hunks.flat().join("\n");
}

function addSecretsAt(ref: string | undefined, path: string, root: string): void {
  const text = textAt(ref, path, root);
  runSecrets.addFrom(text);
  if (!isPlan(path)) return;

  // The names of the values count even if the plan has a mistake, or its runbook is missing.
  runSecrets.addVariables({ plan: parseYaml(path, text).value });

  const source = readSource(join(root, path), String, (file) => textAt(ref, relative(root, file), root));
  const { plannedCommands } = withinLimits(path, () => resolvePlan(source, null));
  addSecretsOfPlan(source.plan, plannedCommands, runSecrets);
}
