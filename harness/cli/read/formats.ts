/** Formats diagnostics for the terminal and for code scanning. */
import { describeDiagnostic, withSeverity, type Diagnostic } from "../../core/index.ts";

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
