/** Checks that each `saveOutput` gives one value, and that commands use it only afterwards and only as data. */
import { callsIn, programOf } from "../commands/list-calls.ts";
import { shellsAfter } from "../commands/shells.ts";
import type { CommandInContext } from "./check-planned-command.ts";
import { outputNameOf } from "./plan-file.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { ask, locationIn, type Question } from "./question.ts";
import { readsExitCode } from "./steps.ts";
import { isSetByDrill, isSetByShell, runsOnSeveral, hiddenValuesIn, type RunEnv } from "./values.ts";

/** Lists the mistakes in how one command saves its output, or uses that of another. */
export function* checkSavedOutputs(inContext: CommandInContext, env: RunEnv | null): Iterable<Question> {
  const { earlier, location, planned, source } = inContext;
  yield* checkSaving(inContext, env);

  // The two commands become one step, so their outputs cannot be told apart.
  const joinedName = outputNameOf(planned.entry) ?? outputNameOf(earlier.at(-1)?.entry ?? {});
  if (joinedName !== undefined && readsExitCode(planned)) {
    yield ask("output-with-exit-code", location, { name: joinedName });
  }

  for (const name of hiddenValuesIn(planned.command, source)) {
    const isSaved = endedBefore(planned, earlier).some(({ entry }) => outputNameOf(entry) === name);
    if (!isSaved && !source.plan.secrets?.includes(name)) yield ask("output-not-saved", location, { name });
    if (runsAsCommand(name, planned)) yield ask("output-as-command", location, { name });
  }
}

function* checkSaving({ planned, source }: CommandInContext, env: RunEnv | null): Iterable<Question> {
  const { expect, mayFail, namesCluster, snapshot } = planned.entry;
  const name = outputNameOf(planned.entry);
  if (name === undefined) return;

  const location = locationIn(source, planned.commandPath ?? planned.path);
  if (runsOnSeveral(planned, env)) yield ask("output-of-several-machines", location, { name });

  const isNameTaken = isSetByShell(name) || isSetByDrill(name, env) || source.plan.secrets?.includes(name);
  if (isNameTaken) yield ask("output-name-taken", location, { name });
  if (shellsAfter(planned).length !== planned.shells.length) yield ask("output-of-shell", location, { name });

  const hasConflict = mayFail === true || expect === "failure" || namesCluster === true || snapshot !== undefined;
  if (hasConflict) yield ask("output-with-other-field", location);
}

/** Leaves out the earlier commands that run at the same time on other machines. */
function endedBefore(planned: PlannedCommand, earlier: readonly PlannedCommand[]): readonly PlannedCommand[] {
  if (planned.entry.parallel !== "with previous") return earlier;

  const leader = earlier.findLast(({ entry }) => entry.parallel !== "with previous");
  const firstConcurrent = earlier.findIndex(({ on, path }) => path.join() === leader?.path.join() && on === leader.on);
  return earlier.filter(({ on }, index) => index < firstConcurrent || on === planned.on);
}

function runsAsCommand(name: string, { command, line }: PlannedCommand): boolean {
  const sample = "drillbook-saved-output";
  const calls = callsIn({ text: command.replaceAll(`{{${name}}}`, sample), line });
  return calls.some((call) => programOf(call) === sample || (programOf(call) === "eval" && call.words[1] === sample));
}
