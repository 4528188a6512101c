/** Redacts free text before it is recorded. Step output is redacted separately, in runbook/step-output.ts. */
import type { SecretFinder } from "../core/index.ts";
import type { LedgerEntry } from "./entries.ts";
import type { RunbookRecord } from "./plan.ts";

/** The kinds of entries that can contain text from other programs. Only these are scanned for secrets. */
const KINDS_WITH_EXTERNAL_TEXT: ReadonlySet<LedgerEntry["kind"]> = new Set<LedgerEntry["kind"]>([
  "process",
  "left-running",
  "runbook-commands",
  "witness",
  "detection",
  "diagnosis",
  "role",
  "recovery-point",
  "kubernetes-check",
  "restart",
  "log-line",
  "load-ended",
  "old-data",
  "upgrade",
  "run-error",
]);

/** Redacts the secrets in an entry. */
export function withoutSecrets(entry: LedgerEntry, secrets: SecretFinder): LedgerEntry {
  if (entry.kind === "second-cluster")
    return { ...entry, entry: withoutSecrets(entry.entry, secrets) as typeof entry.entry };
  return KINDS_WITH_EXTERNAL_TEXT.has(entry.kind) ? (redactValue(entry, secrets) as LedgerEntry) : entry;
}

/** Builds the runbook's record with secrets redacted. Line numbers are preserved. */
export function toRunbookRecord(runbook: Omit<RunbookRecord, "redactions">, secrets: SecretFinder): RunbookRecord {
  const spans = secrets.find(runbook.text);
  const text = spans.reduceRight((redactedText, { start, end, replacement: placeholder }) => {
    const lineBreaks = runbook.text.slice(start, end).replace(/[^\n]/g, "");
    return redactedText.slice(0, start) + placeholder + lineBreaks + redactedText.slice(end);
  }, runbook.text);
  const { changes, file, form, plan, sha256 } = runbook;
  const planFields = {
    ...(form && { form }),
    ...(changes && { changes }),
    ...(plan && { plan: redactValue(plan, secrets) as typeof plan }),
  };
  return { file, sha256, text, redactions: spans.length, ...planFields };
}

/** Formats an environment variable for the ledger. Only etcd's variables keep their values. */
export function redactVariable(variable: string): string {
  return variable.startsWith("ETCD_") ? variable : variable.replace(/=.*/s, "");
}

function redactValue(value: unknown, secrets: SecretFinder): unknown {
  if (typeof value === "string") return secrets.redact(value).text;
  if (Array.isArray(value)) return redactArgs(value, secrets);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, redactValue(field, secrets)]));
}

/** Redacts each argument together with the option before it, to catch `--password VALUE`. */
function redactArgs(values: readonly unknown[], secrets: SecretFinder): readonly unknown[] {
  return values.map((value, index) => {
    const option = values[index - 1];
    if (typeof value !== "string" || typeof option !== "string" || !option.startsWith("-"))
      return redactValue(value, secrets);
    const redactedPair = secrets.redact(`${option} ${value}`).text;
    return redactedPair.startsWith(`${option} `) ? redactedPair.slice(option.length + 1) : redactValue(value, secrets);
  });
}
