/** Checks the runbook's commands against the programs' help before anything starts. See measure/known-commands.ts. */
import { badInput } from "../core/index.ts";
import type { LedgerEntry, RunbookCommandsEntry, ProgramSaidEntry } from "../ledger/index.ts";
import { knownCommands } from "../measure/index.ts";
import { readRunbookCommands, stepsOf } from "../runbook/index.ts";
import type { CommandLines } from "../system/index.ts";
import { askProgram } from "../tools/index.ts";
import type { Drill } from "./drill.ts";
import type { RunDrillOptions } from "./run-drill.ts";

/** One round per subcommand level, then one for the flags. */
const MAX_ROUNDS = 8;

/**
 * Checks the commands and records the answers.
 * @returns whether the drill may go on: false when a program does not know a command of the runbook.
 * @throws the run's abort reason.
 */
export async function commandsAreKnown(
  drill: Drill,
  { control, ledger, programs, run, runbook }: RunDrillOptions,
): Promise<boolean> {
  if (runbook === null || (control.kind !== "none" && control.kind !== "recovery-only")) return true;
  const { commandLines } = drill.system;
  const read = { steps: stepsOf(runbook).length, commands: readRunbookCommands(runbook, commandLines) };
  const said = await askPrograms(read, commandLines, programs, { nowMs: () => run.clock.nowMs(), signal: run.signal });
  for (const entry of said) ledger.record(entry);
  return knownCommands(said).unknown.length === 0;
}

/** etcd ignores a misspelled setting in its file. @throws DrillError `usage` with the nearest flags. */
export async function refuseUnknownFlags(flags: readonly string[], etcd: string, signal: AbortSignal): Promise<void> {
  const commands = [{ step: "", line: 1, text: "", program: "etcd", words: flags, unread: null }];
  const said = await askPrograms(
    { steps: 0, commands },
    { programs: { etcd: "flags" } },
    { etcd },
    { nowMs: () => 0, signal },
  );
  const { unknown } = knownCommands(said);
  if (unknown.length > 0) throw badInput(unknown.map(({ text }) => `flags: ${text}`).join("\n"));
}

/** Asks the programs for their help until `knownCommands` has no question left. @returns the commands and the answers. */
export async function askPrograms(
  read: Pick<RunbookCommandsEntry, "commands" | "steps">,
  commandLines: CommandLines,
  paths: Readonly<Record<string, string>>,
  { nowMs, signal }: { readonly nowMs: () => number; readonly signal: AbortSignal },
): Promise<readonly LedgerEntry[]> {
  const programs = Object.entries(commandLines.programs).map(([name, style]) => ({ name, style }));
  const said: LedgerEntry[] = [{ kind: "runbook-commands", atMs: nowMs(), programs, ...read }];
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const { questions } = knownCommands(said);
    if (questions.length === 0) break;
    const answers = questions.map(async ({ program, asked }): Promise<ProgramSaidEntry> => {
      const answer = await askProgram(paths[program], asked, signal);
      return { kind: "program-said", atMs: nowMs(), program, asked, ...answer };
    });
    said.push(...(await Promise.all(answers)));
    signal.throwIfAborted();
  }
  return said;
}
