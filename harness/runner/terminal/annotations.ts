/** Marks lines of a runbook on GitHub: https://docs.github.com/actions/reference/workflows-and-actions/workflow-commands */
import { realpathSync } from "node:fs";
import { relative, resolve } from "node:path";
import { describeDiagnostic, printable, unique, workTreeOf, type Diagnostic, type Severity } from "../../core/index.ts";
import type { RunEnd } from "../reporter.ts";
import type { Terminal } from "./terminal.ts";

type DrillResult = RunEnd["result"];

const ANNOTATION_BY_SEVERITY: Readonly<Record<Severity, string>> = {
  question: "error",
  warning: "warning",
  error: "error",
  note: "notice",
};

/** Whether this is a job of GitHub Actions. */
export function isOnGitHub({ environment }: Terminal): boolean {
  return environment["GITHUB_ACTIONS"] === "true";
}

/** Formats a workflow command. GitHub expects its path to start at the repository's root, and not at `cwd`. */
export function toAnnotation(diagnostic: Diagnostic, cwd: string): string {
  const { file, line, rule, severity } = diagnostic;
  const escape = (text: string): string => printable(text.replaceAll(/[%\r\n]/g, encodeURIComponent));

  const realCwd = realpathSync(cwd);
  const fileInRepository = relative(workTreeOf(realCwd) ?? realCwd, resolve(realCwd, file));
  const path = escape(fileInRepository).replaceAll(/[:,]/g, encodeURIComponent);
  const text = escape(`${describeDiagnostic(diagnostic)} [${rule}]`);
  return `::${ANNOTATION_BY_SEVERITY[severity]} file=${path},line=${line}::${text}`;
}

/** On GitHub, annotates the blamed lines of each run that should have passed. Stdout is kept for the comment or JSON. */
export function annotateFailures(results: readonly DrillResult[], terminal: Terminal): void {
  if (!isOnGitHub(terminal)) return;

  const failures = results.filter(
    ({ control, expected, outcome }) => outcome === "failed" && control === "none" && expected?.asExpected !== true,
  );
  const annotations = failures.flatMap(blamedLinesOf).map((diagnostic) => toAnnotation(diagnostic, terminal.cwd));
  for (const annotation of unique(annotations)) terminal.stderr.write(`${annotation}\n`);
}

/** The lines of the causes, or else the line at which the runbook stopped. */
function blamedLinesOf({ causes = [], drillId, stop }: DrillResult): readonly Diagnostic[] {
  const common = { rule: drillId, severity: "error" } as const;
  const ofCauses = causes.flatMap(({ action, fix, places, summary }) =>
    places.map(({ file, line }) => ({
      ...common,
      file,
      line,
      message: `${summary} This line ${action}`,
      fix: fix ?? undefined,
    })),
  );
  const isExplained = causes.some(({ isSideEffect, places }) => !isSideEffect && places.length > 0);
  if (stop === undefined || isExplained) return ofCauses;

  const { file, hint, line } = stop;
  return [{ ...common, file, line, message: "The runbook stopped at this line.", fix: hint }, ...ofCauses];
}
