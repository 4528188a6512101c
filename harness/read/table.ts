/** Formats a plan's commands for `read`. */
import { listOf } from "../core/index.ts";
import { runEnvOf, type Drill } from "../drill/index.ts";
import { leewayOf, passagesOf, type Plan, type Row, type RunbookSource } from "../runbook/index.ts";
import type { Numbered } from "./changes.ts";

function machineLabelOf({ how, shells, on, part }: Row, backupRun = "before"): string {
  if (how === "skipped") return "skipped";

  // The first and the last word of a login, such as `ssh n2`.
  const logins = shells.map((shell) => shell.replace(/^(\S+) .* /, "$1 "));
  const machine = [on ?? "?", ...logins].join(" > ");
  return part === "preparation" ? `${backupRun}: ${machine}` : machine;
}

/** The command, with each departure from the text. */
function commandOf({ command, entry, how, quote }: Row): string {
  const marks: string[] = [];
  if (quote !== undefined) marks.push(how === "skipped" ? `"${quote}"` : `for "${quote}"`);
  for (const field of ["parallel", "expect", "if", "timeout", "retry"] as const) {
    if (entry[field] !== undefined) marks.push(`${field}: ${entry[field]}`);
  }
  if (entry.mayFail === true) marks.push("may fail");
  if (entry.readOnly === true) marks.push("read-only");

  return marks.length === 0 ? command : `${command}   [${marks.join("; ")}]`;
}

/** The two runs of a backup that is code, if the drill asks for an earlier one. */
export function backupRunsOf(drill: Drill | null): readonly string[] {
  if (drill?.earlierBackup !== true || drill.backup === undefined) return [];
  return [`earlier: ${drill.backup.file}`, `before: ${drill.backup.file}`];
}

export function planTable(rows: readonly Row[], drill: Drill | null): readonly string[] {
  const earlierRows = drill?.earlierBackup ? rows.filter(({ part }) => part === "preparation") : [];
  const labelled = [
    ...earlierRows.map((row) => ({ row, label: machineLabelOf(row, "earlier") })),
    ...rows.map((row) => ({ row, label: machineLabelOf(row) })),
  ];

  const width = Math.max("machine".length, ...labelled.map(({ label }) => label.length));
  const formatRow = (line: string, machine: string, command: string): string => {
    const columns = `${line.padStart(5)}  ${machine.padEnd(width)}  `;
    const indent = " ".repeat(columns.length);
    return columns + command.replaceAll("\n", `\n${indent}`);
  };

  return [
    formatRow("line", "machine", "command"),
    ...labelled.map(({ label, row }) => formatRow(String(row.line), label, commandOf(row))),
  ];
}

export function planSummary({ rows }: Plan, { plan }: RunbookSource): string {
  const count = (status: Row["how"]): number => rows.filter((row) => row.how === status).length;
  const summary = `Commands: ${count("as written")} as written, ${count("replaced")} from the plan, ${count("skipped")} skipped.`;

  const sections = Object.keys(plan.skip ?? {}).map((section) => `"${section}"`);
  return sections.length === 0 ? summary : `${summary} Skipped sections: ${sections.join(", ")}.`;
}

/** Where the drill may go on as a person would. Only the run can tell whether it does. */
export function leewayNotes(plan: Plan, drill: Drill | null): readonly string[] {
  if (drill === null) return [];

  const { inTurn } = leewayOf(plan, runEnvOf(drill));
  const notes: string[] = [];

  if (inTurn.length > 0) {
    const blocks = `${inTurn.length === 1 ? "block at line" : "blocks at lines"} ${listOf(inTurn.map(String))}`;
    notes.push(`If a start waits for a quorum in the ${blocks}, the next machine begins meanwhile.`);
  }
  return notes;
}

/** The plan's commands with their machines, and all other text of the runbook. */
export function contentOf({ file, text }: RunbookSource, { rows }: Plan): readonly Numbered[] {
  const running = new Set(rows.filter(({ isOwnText }) => isOwnText).map(({ line }) => line));
  const prose = passagesOf(text, file).flatMap((passage) => {
    const planned = passage.commands.filter(({ line }) => running.has(line));
    const rest = planned
      .reduce((block, command) => block.replace(command.text, ""), passage.text)
      .replaceAll(/\s+/g, " ")
      .trim();
    return /\p{L}/u.test(rest) ? [{ line: passage.line, text: `text: ${rest}` }] : [];
  });

  const commands = rows.map((row) => ({
    line: row.line,
    text: `${machineLabelOf(row)}: ${commandOf(row).replaceAll(/\s*\\\n\s*/g, " ")}`,
  }));
  return [...commands, ...prose];
}
