/** Makes an executable runbook of a Markdown text and its plan. */
import { hash } from "node:crypto";
import type { ReorderedEntry } from "../../ledger/index.ts";
import { hostsOfPlan } from "../plan/mapped-hosts.ts";
import type { RunbookSource } from "../plan/plan-file.ts";
import type { Plan } from "../plan/plan.ts";
import type { PlannedCommand } from "../plan/planned-command.ts";
import { ETCDCTL_VARIABLES, isInVariant, isSameBlock, stepsFromCommands } from "../plan/steps.ts";
import { isListed, withSiteVariables } from "../plan/values.ts";
import { writtenCommandsOf, type WrittenCommand } from "../plan/written-commands.ts";
import type { RunEnv } from "../run-env.ts";
import type { Runbook } from "./runbook.ts";

/**
 * Converts a plan without open questions into a runbook that can be executed.
 * @param timeoutMs the timeout of a step whose entry has none.
 */
export function runbookFromPlan(source: RunbookSource, plan: Plan, env: RunEnv, timeoutMs: number): Runbook {
  const { file, planFile, scripts, text } = source;
  const { reviewed: _reviewed, ...decisions } = source.plan;
  const commands = writtenCommandsOf(plan.plannedCommands.filter((planned) => isInVariant(planned, env)));

  return {
    file,
    text,
    sha256: hash("sha256", text),
    steps: stepsFromCommands(withIndexes(plan.plannedCommands, commands), source, env, timeoutMs),
    hosts: hostsOfPlan(source, env),
    decisions,
    unset: ETCDCTL_VARIABLES.filter((name) => !isListed(name, withSiteVariables(source, env))),
    changes: promisedChanges(source),
    plan: {
      file: planFile,
      sha256: hash("sha256", JSON.stringify([decisions, scripts])),
      commands: commands.map(({ how, line }) => ({ line, how })),
      exceptions: plan.plannedCommands.flatMap(({ command, how, line, quote = "", written }) =>
        how === "as written" || written === undefined ? [] : [{ line, how, quote, answer: command }],
      ),
      reordered: reorderedEntriesOf(plan.plannedCommands.filter((planned) => isInVariant(planned, env))),
      skippedSections: Object.keys(source.plan.skip ?? {}),
      unreviewed: plan.unreviewed.map(({ line }) => line),
    },
  };
}

function reorderedEntriesOf(plannedCommands: readonly PlannedCommand[]): ReorderedEntry[] {
  const running = plannedCommands.filter(({ how }) => how !== "skipped");
  const firstCommands = running.filter((planned, index) => !isSameBlock(planned, running[index - 1]));

  return firstCommands.flatMap(({ entry: { reason }, line }) => (reason === undefined ? [] : { line, reason }));
}

function withIndexes(
  plannedCommands: readonly PlannedCommand[],
  commands: readonly WrittenCommand[],
): readonly PlannedCommand[] {
  return plannedCommands.map((planned) => ({
    ...planned,
    commandIndexes: commands.flatMap((command, index) => (command.planned.includes(planned) ? index : [])),
  }));
}

/** The settings that may differ after the recovery. */
function promisedChanges({ plan }: RunbookSource): string[] {
  const { names, quota, settings = [] } = plan.promises ?? {};

  const changes = settings.map((flag) => flag.replace(/^--/, ""));
  if (names !== undefined) changes.push("name");
  if (quota !== undefined) changes.push("quota-backend-bytes");
  return changes;
}
