/** Checks that each `saveOutput` can give its values, and that commands use them only afterwards and only as data. */
import { callsIn, programOf } from "../commands/list-calls.ts";
import { shellsAfter } from "../commands/shells.ts";
import { expandMachineNames, WORKSTATION_ROLE, type RunEnv } from "../run-env.ts";
import type { CommandInContext } from "./check-planned-command.ts";
import { savedValuesOf } from "./plan-file.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { ask, locationIn, type Question } from "./question.ts";
import { readsExitCode } from "./steps.ts";
import { isSetByDrill, isSetByShell, runsOnSeveral, hiddenValuesIn } from "./values.ts";

/** Lists the mistakes in how one command saves its output, or uses that of another. */
export function* checkSavedOutputs(inContext: CommandInContext, env: RunEnv | null): Iterable<Question> {
  const { earlier, location, planned, source } = inContext;
  yield* checkSaving(inContext, env);

  // The two commands become one step, so their outputs cannot be told apart.
  const [joined] = [...savedValuesOf(planned.entry), ...savedValuesOf(earlier.at(-1)?.entry ?? {})];
  if (joined !== undefined && readsExitCode(planned)) {
    yield ask("output-with-exit-code", location, { name: joined.name });
  }

  for (const name of hiddenValuesIn(planned.command, source)) {
    const savesIt = ({ entry }: PlannedCommand): boolean => savedValuesOf(entry).some((saved) => saved.name === name);
    const saver = endedBefore(planned, earlier).findLast(savesIt);

    if (saver === undefined && !source.plan.secrets?.includes(name)) yield ask("output-not-saved", location, { name });
    if (saver !== undefined && env !== null && !isSavedForAll(planned, saver, env)) {
      yield ask("output-of-other-machines", location, { name, machines: saver.on ?? "" });
    }
    if (runsAsCommand(name, planned)) yield ask("output-as-command", location, { name });
  }
}

function* checkSaving({ planned, source }: CommandInContext, env: RunEnv | null): Iterable<Question> {
  const { expect, mayFail, namesCluster, snapshot } = planned.entry;
  const names = savedValuesOf(planned.entry).map((saved) => saved.name);
  const [name] = names;
  if (name === undefined) return;

  const location = locationIn(source, planned.commandPath ?? planned.path);
  const isTaken = (other: string): boolean =>
    isSetByShell(other) || isSetByDrill(other, env) || source.plan.secrets?.includes(other) === true;

  for (const taken of names.filter(isTaken)) yield ask("output-name-taken", location, { name: taken });
  if (shellsAfter(planned).length !== planned.shells.length) yield ask("output-of-shell", location, { name });

  const hasConflict = mayFail === true || expect === "failure" || namesCluster === true || snapshot !== undefined;
  if (hasConflict) yield ask("output-with-other-field", location);
}

/** A value from one machine holds everywhere. Values from several machines hold only where they were saved. */
function isSavedForAll(user: PlannedCommand, saver: PlannedCommand, env: RunEnv): boolean {
  if (user.on === null || !runsOnSeveral(saver, env)) return true;

  const savers = expandMachineNames(saver.on ?? "", env);
  // The run decides which member gets a role such as `failed`.
  const coversRoles = env.members.every((member) => savers.includes(member));
  const isRole = (machine: string): boolean => machine !== WORKSTATION_ROLE && !env.nodes.includes(machine);

  const users = expandMachineNames(user.on, env);
  return users.every((machine) => savers.includes(machine) || (coversRoles && isRole(machine)));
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
