/** Formats diagnostics for the terminal, for code scanning, and for GitHub Actions. */
import { describeDiagnostic, printable, withSeverity, type Diagnostic, type Severity } from "../../core/index.ts";

const ANNOTATION_BY_SEVERITY: Readonly<Record<Severity, string>> = {
  question: "error",
  warning: "warning",
  error: "error",
  note: "notice",
};

/** Formats an error or a note as a compiler does. */
export function formatMistake(mistake: Diagnostic): string {
  const { file, line, rule, severity } = mistake;
  return `${file}:${line}: ${severity}: ${describeDiagnostic(mistake)} [${rule}]`;
}

/** Leaves out the fields that only Drillbook itself needs. */
export function toJson({ file, fix, line, message, rule, severity, subject }: Diagnostic): Diagnostic {
  return { rule, severity, file, line, subject, message, fix };
}

/** Converts the errors and notes to SARIF (https://docs.oasis-open.org/sarif/sarif/v2.1.0/). */
export function toSarif(diagnostics: readonly Diagnostic[]): object {
  const mistakes = withSeverity(diagnostics, "error", "note");
  const results = mistakes.map((mistake) => {
    const physicalLocation = {
      artifactLocation: { uri: encodeURI(mistake.file) },
      region: { startLine: mistake.line },
    };
    const message = { text: describeDiagnostic(mistake) };
    return { ruleId: mistake.rule, level: mistake.severity, message, locations: [{ physicalLocation }] };
  });

  const rules = [...new Set(mistakes.map(({ rule }) => rule))].map((id) => ({ id }));
  return { version: "2.1.0", runs: [{ tool: { driver: { name: "Drillbook", rules } }, results }] };
}

/** https://docs.github.com/actions/reference/workflows-and-actions/workflow-commands */
export function toAnnotation(diagnostic: Diagnostic): string {
  const { file, line, rule, severity } = diagnostic;
  const escape = (text: string): string => printable(text.replaceAll(/[%\r\n]/g, encodeURIComponent));

  const path = escape(file).replaceAll(/[:,]/g, encodeURIComponent);
  const text = escape(`${describeDiagnostic(diagnostic)} [${rule}]`);
  return `::${ANNOTATION_BY_SEVERITY[severity]} file=${path},line=${line}::${text}`;
}
