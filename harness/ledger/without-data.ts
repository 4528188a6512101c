/** Keeps a real backup's keys and values out of the ledger: drops all text that a command or a member has printed. */
import type { LedgerEntry, StepEntry } from "./entries.ts";

const LEFT_OUT = "[left out, since it may quote your backup; --show-data keeps it]";

/** The errors of these phases are Drillbook's own sentences. Any other may quote a command's output. */
const PHASES_WITHOUT_OUTPUT: ReadonlySet<string> = new Set([
  "diagnosis",
  "ledger",
  "preparation",
  "provision",
  "run",
  "start data",
  "steady-state",
]);

function hide(text: string): string {
  return text === "" ? "" : LEFT_OUT;
}

/** Keeps only the message of a line in etcd's JSON log. It is a constant; keys stand in the other fields. */
function hideLogLine(line: string): string {
  return `${/^\{"level":"\w+",(?:"\w+":"[^"]*",)*?"msg":"([a-zA-Z ;,]+)"/.exec(line)?.[1] ?? ""} ${LEFT_OUT}`.trim();
}

/** Code builds its commands and the names of its steps while it runs, perhaps from a key that it has just read. */
function hideStep(step: StepEntry, source: string): StepEntry {
  const { command, ...rest } = { ...step, outputTail: hide(step.outputTail), outputFile: null };
  const isWritten = (text: string): boolean => step.number === undefined || source.includes(text);
  return {
    ...rest,
    id: isWritten(step.id) ? step.id : `Line ${step.line}`,
    ...(command !== undefined && isWritten(command) && { command }),
  };
}

/** @param source the runbook's text, which the ledger has anyway. */
export function withoutData(entry: LedgerEntry, source: string): LedgerEntry {
  if (entry.kind === "step") return hideStep(entry, source);
  if (entry.kind === "log-line") return { ...entry, line: hideLogLine(entry.line) };
  if (entry.kind === "old-data") return { ...entry, refusals: entry.refusals.map(hideLogLine) };
  if (entry.kind === "load-ended") return { ...entry, stderrTail: hide(entry.stderrTail) };
  if (entry.kind === "user-check" || entry.kind === "witness") return { ...entry, detail: hide(entry.detail) };
  if (entry.kind === "run-error" && !PHASES_WITHOUT_OUTPUT.has(entry.phase)) return { ...entry, message: LEFT_OUT };
  // Each is `NODE: PID PROGRAM ARGUMENTS`.
  if (entry.kind === "left-running")
    return { ...entry, processes: entry.processes.map((line) => line.split(" ", 3).join(" ")) };
  if (entry.kind === "upgrade") {
    const members = entry.members.map((one) => ({ ...one, fatalLine: one.fatalLine && hideLogLine(one.fatalLine) }));
    return { ...entry, members };
  }
  if (entry.kind !== "start-data-compared") return entry;
  // A user that the runbook has added is not from the backup, and the judge needs its name.
  const differences = entry.differences.map((one) =>
    one.kind === "setting" || one.change === "added" ? one : { ...one, names: [] },
  );
  return { ...entry, differences };
}
