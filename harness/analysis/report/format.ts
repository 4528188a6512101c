/** Phrases and number formats that all reports share. */
import { formatAge, formatBytes, formatProbed, formatSeconds, type Outcome } from "../../core/index.ts";
import { figuresOf, type DrillResult, type RunRecord, type TimeRange, type TimeSpent } from "../judge/index.ts";

/** The caveat shown with every recovery time. */
export const RECOVERY_TIME_CAVEAT =
  "Recovery times are execution time, and don't include the time that people need to respond.";

/** What each outcome means. */
export const OUTCOME_MEANING: Readonly<Record<Outcome | "skipped", string>> = {
  passed: "Every check passed.",
  failed: "A check failed, or an objective was missed.",
  broken: "Drillbook or its environment failed, so this says nothing about the runbook.",
  interrupted: "The run was stopped early, so this says nothing about the runbook.",
  inconclusive: "There is not enough evidence for a verdict.",
  skipped: "Not checked.",
};

/** Formats what the run's time was spent on, largest part first. */
export function formatTimeSpent({ runbook, cluster, waits, harness }: TimeSpent): string {
  const totalMs = runbook + cluster + waits + harness;
  const percentOf = (ms: number): number => (totalMs === 0 ? 0 : Math.round((100 * ms) / totalMs));
  const parts = [
    { label: "runbook steps", ms: runbook },
    { label: "waiting for the cluster", ms: cluster },
    { label: "warm-up, detection and stability checks", ms: waits },
    { label: "Drillbook itself", ms: harness },
  ];

  return parts
    .toSorted((a, b) => b.ms - a.ms)
    .map(({ label, ms }) => `${label} ${formatSeconds(ms)} (${percentOf(ms)} %)`)
    .join(", ");
}

/** The recovery time as one number. */
export function formatUpperBound({ high, low }: TimeRange): string {
  return formatProbed(high, "up", high - low);
}

/** Says how much data the run had before the fault, how fast the clients wrote, and how old the backups were. */
export function describeData({
  application,
  backupAgeMs,
  dataBytes,
  startBackup,
  writesPerSecond,
}: Pick<RunRecord, "application" | "backupAgeMs" | "dataBytes" | "startBackup" | "writesPerSecond">): string {
  let text = typeof dataBytes === "number" ? `${formatBytes(dataBytes)} before the fault` : `size ${UNKNOWN_TEXT}`;
  if (startBackup) {
    text += `, from ${startBackup.file} (${formatAge(startBackup.ageMs)} old, by ${startBackup.timeSource})`;
  }
  if (writesPerSecond !== undefined) text += `${application ? ", at" : ";"} ${count(writesPerSecond)} writes/s`;
  if (application !== undefined) {
    const { name, recoveredRows } = application;
    const rows = recoveredRows === null ? `size ${UNKNOWN_TEXT}` : formatRows(recoveredRows);
    text = `${name}: ${rows}; etcd: ${text}`;
  }
  if (typeof backupAgeMs === "number") text += `; the runbook's backup was ${formatAge(backupAgeMs)} old at the fault`;
  return text;
}

/** Capitalizes the text and ends it with a full stop. Names such as `n1`, `cp-master` and `etcd` keep their case. */
export function toSentence(text: string): string {
  const capitalizedText = text
    .trim()
    .replace(/^(?!etcd|dqlite|systemd|kube|\S*[\d/-])./, (firstLetter) => firstLetter.toUpperCase());
  return /[.!?]$/.test(capitalizedText) ? capitalizedText : `${capitalizedText}.`;
}

/** Turns a sentence into a part of another. Names such as `API`, `MicroK8s` and `Kubernetes` keep their case. */
export function toClause(sentence: string): string {
  const ordinaryWord = /^(?!Drillbook|Kubernetes|Docker|Ansible|Velero)[A-Z][a-z]*(?=[ ,])/;
  return sentence.replace(ordinaryWord, (word) => word.toLowerCase()).replace(/\.$/, "");
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** The text for a missing value, so that readers do not mistake it for 0. */
export const UNKNOWN_TEXT = "not known";

/** Formats a time as seconds since the fault, or since the start of the run if there was no fault. */
export function sinceFault(atMs: number, { injectedAtMs }: DrillResult["timeline"]): string {
  const ms = atMs - (injectedAtMs ?? 0);
  return `${ms < 0 ? "" : "+"}${formatSeconds(ms, "up")}`;
}

/** Formats a time in seconds, or returns `fallback` for null. */
export function formatSecondsOr(ms: number | null, fallback: string): string {
  return ms === null ? fallback : formatSeconds(ms);
}

/** Formats a nullable count with thousands separators. */
export function count(value: number | null): string {
  return value === null ? UNKNOWN_TEXT : value.toLocaleString("en-US");
}

export function formatRows(rows: number): string {
  return rows === 1 ? "1 row" : `${count(rows)} rows`;
}

/** Formats a range of counts as "3 to 5", or as one number if both ends are equal. */
export function formatCountRange(range: { readonly low: number; readonly high: number } | null): string {
  if (range === null) return UNKNOWN_TEXT;
  return range.low === range.high ? count(range.low) : `${count(range.low)} to ${count(range.high)}`;
}

/** Aligns the columns of a table for a terminal. */
export function textTable(rows: readonly (readonly string[])[]): readonly string[] {
  const widthOf = (column: number): number => Math.max(...rows.map((row) => row[column]?.length ?? 0));

  return rows.map((row) => {
    const cells = row.map((cell, column) => cell.padEnd(widthOf(column)));
    return `  ${cells.join("  ").trimEnd()}`;
  });
}

/** Follows "writes", and says whose they are where applications run beside the store. Otherwise empty. */
export function toStore(result: DrillResult): string {
  const { downtimes, storeName } = figuresOf(result);
  return downtimes.length > 0 ? ` to ${storeName}` : "";
}
