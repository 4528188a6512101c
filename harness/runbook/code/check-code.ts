/**
 * Checks a script, a playbook or a function against the drill's machines, before anything starts. Problems that only
 * show during the run are found by step-log.ts.
 */
import { unknownName, type Diagnostic } from "../../core/index.ts";
import type { RunbookPart } from "../../ledger/index.ts";
import { LOAD_BALANCER_VARIABLE } from "../../sandbox/cluster/index.ts";
import { NO_LOAD_BALANCER } from "../plan/question.ts";
import { ROLE_VARIABLE, variablePrefix } from "../../sandbox/store/index.ts";
import { checkSnippet } from "../check/check.ts";
import type { CommandRule } from "../check/rule-names.ts";
import type { Surroundings } from "../check/rule.ts";
import { OWN_VARIABLE } from "../plan/values.ts";
import { expandMachineNames, machineNames, type RunEnv } from "../run-env.ts";
import { checkPlaybook } from "./check-playbook.ts";
import { checkScript, readScript, type Script } from "./check-script.ts";
import type { Code } from "./code.ts";
import { COPY_LIMITS, isTooLarge } from "./folder.ts";
import { isShellScript } from "./outline.ts";
import { hiddenSnippetsOf, snippetsOf } from "./snippets.ts";

/** How drill.ts answers a rule. Code has no plan that could answer the others, so they are left to the run. */
const FIXES: Readonly<Partial<Record<CommandRule, string>>> = {
  "unanswered-prompt": 'Add your reply to the "answers" option.',
  "missing-command": "Use one of these commands instead.",
  "snapshot-of-nothing": 'Add a "backup" to drill.ts, or choose a fault that leaves one member intact.',
  "unsaved-snapshot": 'Add a "backup" to drill.ts.',
};

/** Lists the questions and warnings about a script, a playbook or a function. */
export function checkCode(code: Code, part: RunbookPart, env: RunEnv): readonly Diagnostic[] {
  if (code.form === "function") {
    const message = "A function's commands are known only when it runs.";
    return part === "recovery" ? [{ rule: "not-read", severity: "warning", file: code.file, line: 1, message }] : [];
  }

  const script = isShellScript(code) ? readScript(code) : undefined;
  const diagnostics = [
    ...checkOptions(code, part, env),
    ...checkCommands(code, script, part, env),
    ...(code.form === "script" ? checkScript(code, script) : checkPlaybook(code, env)),
  ];

  // One answer holds for every line that has the subject.
  const groups = Map.groupBy(diagnostics, ({ rule, subject }) => `${rule} ${subject}`);
  return [...groups.values()].flatMap(
    (repeats) => repeats.find(({ severity }) => severity === "question") ?? repeats.slice(0, 1),
  );
}

/** Lists the questions about the code's options, such as a machine that the drill does not have. */
export function* checkOptions(code: Code, part: RunbookPart, env: RunEnv): Iterable<Diagnostic> {
  const { args, file, groups = {}, hosts = {}, on, root, vars } = code;
  const question = { severity: "question", file, line: 1 } as const;

  if (isTooLarge(root)) {
    const message = `This file's directory is too large to copy to the drill's machines: it has over ${COPY_LIMITS}.`;
    yield {
      ...question,
      rule: "large-folder",
      message,
      fix: "Move the file and its dependencies to a separate directory.",
    };
  }

  const knownNames = machineNames(env, part);
  const grouped = Object.values(groups).flatMap((target) => (target === "" ? [] : expandMachineNames(target, env)));
  const machines = on === undefined ? [] : expandMachineNames(on, env);
  const usedNames = [machines, Object.values(hosts), grouped.filter((host) => !(host in hosts))].flat();
  for (const subject of usedNames.filter((name) => !knownNames.includes(name) || name.startsWith("each "))) {
    yield { ...question, rule: "unknown-machine", subject, message: unknownName("machine", subject, knownNames) };
  }

  const prefixes = knownNames.map(variablePrefix);
  for (const [subject] of JSON.stringify([args, code.env, vars]).matchAll(/(?<=\$)\w+/g)) {
    if (subject === LOAD_BALANCER_VARIABLE) {
      if (env.hasLoadBalancer !== true) {
        yield { ...question, rule: "no-load-balancer", subject, message: NO_LOAD_BALANCER };
      }
      continue;
    }

    const prefix = OWN_VARIABLE.test(subject) ? undefined : ROLE_VARIABLE.exec(subject)?.[1];
    if (!prefix || prefixes.includes(prefix)) continue;

    const message = `$${subject}: ${unknownName("machine", prefix, prefixes)}`;
    yield { ...question, rule: "unknown-machine-in-variable", subject, message };
  }
}

function* checkCommands(code: Code, script: Script | undefined, part: RunbookPart, env: RunEnv): Iterable<Diagnostic> {
  const { answers = {}, hosts = {} } = code;
  const hasSnapshot = env.hasBackup === true || isGivenSnapshot(code, env);
  const surroundings = { env, hosts, hasSnapshot, hasAnswers: Object.keys(answers).length > 0 };

  const earlier = part === "recovery" ? [...(env.backupSnippets ?? [])] : [];
  earlier.push(...hiddenSnippetsOf(code, part));

  for (const snippet of snippetsOf(code, part)) {
    for (const found of checkSnippet(snippet, earlier, surroundings)) {
      const fix = FIXES[found.rule];
      const isLeftToRun = found.severity === "warning" || mayRunAnyway(found, code, script, surroundings);
      yield isLeftToRun || fix === undefined ? { ...found, severity: "warning", fix: undefined } : { ...found, fix };
    }
    earlier.push(snippet);
  }
}

/** Whether the code has a way around what the checker has found. */
function mayRunAnyway(
  { file, rule }: Diagnostic<CommandRule>,
  code: Code,
  script: Script | undefined,
  { hasSnapshot }: Surroundings,
): boolean {
  // A sourced file that we cannot see may define any function. Those in /etc hold settings.
  const mayBeFunction = script?.unseenSources.some((path) => !path.startsWith("/etc/")) === true;
  // A role serves other playbooks too, so some of its tasks may never run in this one.
  const isIncluded = file !== code.file;

  switch (rule) {
    case "missing-command":
      return mayBeFunction;
    case "snapshot-of-nothing":
      // With a backup, this may be a branch that does not run, or a copy whose failure the code tolerates.
      return hasSnapshot || isIncluded;
    case "unanswered-prompt":
      // A task has no terminal, and may have `stdin`.
      return code.form === "playbook";
    default:
      return isIncluded;
  }
}

function isGivenSnapshot({ args }: Code, { files }: RunEnv): boolean {
  const isOnMachines = /\.(?:db|snap)\b/.test(String(files));
  const isBesideCode = String(args).includes("./");
  return isOnMachines || isBesideCode;
}
