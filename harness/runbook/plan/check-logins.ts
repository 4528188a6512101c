/** Asks about an `ssh` line that takes the commands for several machines to one. */
import { isLoopbackHost } from "../../core/index.ts";
import { callsIn, programOf } from "../commands/list-calls.ts";
import { shellsAfter } from "../commands/shells.ts";
import { syntaxNodes } from "../commands/split.ts";
import { ELLIPSIS } from "../commands/word.ts";
import { sshTargetsOf } from "../markdown/hosts.ts";
import type { CommandInContext } from "./check-planned-command.ts";
import { ask, type Question } from "./question.ts";
import { OWN_VARIABLE, runsOnSeveral, variablesReadBy } from "./values.ts";
import type { RunEnv } from "../run-env.ts";

/** With `on: each member`, `ssh etcd-1` and then `systemctl stop etcd` stops one member three times. */
export function* checkLogin(inContext: CommandInContext, env: RunEnv | null): Iterable<Question> {
  const { location, planned, source, written } = inContext;
  const [target] = sshTargetsOf(planned.command);
  if (target === undefined || isLoopbackHost(target) || !runsOnSeveral(planned, env)) return;

  const opensShell = shellsAfter(planned).length > planned.shells.length;
  const hasFixedTarget = opensShell && !target.includes(ELLIPSIS);
  const isSameEverywhere = (opensShell || runsOnlyRemotely(inContext)) && !mayDifferByMachine(inContext);
  if (!hasFixedTarget && !isSameEverywhere) return;

  const entry = `${source.planFile}:${source.lineOf(planned.path)}`;
  yield ask("login-to-one-machine", location, { quote: written, machines: planned.on ?? "", entry, opensShell });
}

/** False for `ssh backup cat a.db >a.db`, which does something on each machine. */
function runsOnlyRemotely({ planned: { command, line } }: CommandInContext): boolean {
  const localCalls = callsIn({ text: command, line }).filter(
    ({ host, words }) => host === undefined && words.length > 0,
  );
  const usesLocalFile = syntaxNodes(command).some(({ type }) => type === "Redirect");
  return !usesLocalFile && localCalls.every((call) => programOf(call) === "ssh");
}

function mayDifferByMachine({ planned: { command }, source }: CommandInContext): boolean {
  const isConstant = (name: string): boolean => {
    const value = source.plan.values?.[name];
    return value !== undefined && !variablesReadBy(value).some((inner) => OWN_VARIABLE.test(inner));
  };

  const hasSubstitution = /\$\(|`/.test(command);
  return hasSubstitution || !variablesReadBy(command).every(isConstant);
}
