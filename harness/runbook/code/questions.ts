/** Checks code against the drill's machines, before anything starts. What it cannot see, step-log.ts finds in the run. */
import { existsSync } from "node:fs";
import { basename, resolve } from "node:path";
import { unknownName } from "../../core/index.ts";
import type { RunbookPart } from "../../ledger/index.ts";
import { ROLE_VARIABLE, variablePrefix } from "../../store/index.ts";
import { programsIn } from "../commands/read.ts";
import { expandMachineNames, machineNames, OWN_VARIABLE, type RunEnv } from "../values.ts";
import type { Code } from "./code.ts";
import { isTooLarge } from "./folder.ts";
import { interpreterOf, linesOf, passageOf, playsOf, topLevelOf } from "./outline.ts";

/** An IPv4 address without the length of a prefix. */
const ADDRESS = /(?<![\w.])\d{1,3}(?:\.\d{1,3}){3}(?![\w.]|\/\d)/g;
/** Wildcards, loopback and masks name no other host. */
const NO_HOST_PREFIXES = ["0.", "127.", "255."];
/** The statements that always run. Only they are checked, since a branch may be for other machines. */
const UNCONDITIONAL_TYPES = new Set(["Command", "Pipeline", "For"]);

interface CodeQuestion {
  readonly line: number;
  readonly message: string;
}

/** Lists what keeps the code from running in this drill, each as `FILE:LINE: message`. */
export function codeQuestions(code: Code, part: RunbookPart, env: RunEnv, hasBackup: boolean): readonly string[] {
  if (code.form === "function") return [];

  const questions = [
    ...optionProblems(code, part, env).map((message) => ({ line: 1, message })),
    ...commandQuestions(code, env, hasBackup),
    ...playQuestions(code, env),
    ...scriptQuestions(code, env),
  ];

  const firstLineByMessage = new Map<string, number>();
  for (const { line, message } of questions) {
    if (!firstLineByMessage.has(message)) firstLineByMessage.set(message, line);
  }
  return [...firstLineByMessage].map(([message, line]) => `  ${code.file}:${line}: ${message}`);
}

function* optionProblems(code: Code, part: RunbookPart, env: RunEnv): Generator<string> {
  const { args, groups = {}, hosts = {}, on = [], root, vars } = code;
  if (isTooLarge(root)) yield "Its folder has over 20,000 files or 1 GB to copy. Give it a folder of its own.";

  const knownNames = machineNames(env, part);
  const grouped = Object.values(groups).flatMap((target) => (target === "" ? [] : expandMachineNames(target, env)));
  const usedNames = [on, Object.values(hosts), grouped.filter((host) => !(host in hosts))].flat();
  for (const name of usedNames) {
    if (!knownNames.includes(name) || name.startsWith("each ")) yield unknownName("machine", name, knownNames);
  }

  const prefixes = knownNames.map(variablePrefix);
  for (const [name] of JSON.stringify([args, code.env, vars]).matchAll(/(?<=\$)\w+/g)) {
    const prefix = OWN_VARIABLE.test(name) ? undefined : ROLE_VARIABLE.exec(name)?.[1];
    if (prefix && !prefixes.includes(prefix)) yield `$${name}: ${unknownName("machine", prefix, prefixes)}`;
  }
}

function* commandQuestions(code: Code, env: RunEnv, hasBackup: boolean): Generator<CodeQuestion> {
  const knownAddresses = new Set([...Object.keys(code.hosts ?? {}), ...Object.values(env.addresses ?? {})]);
  const hasSnapshot = hasBackup || mayHaveSnapshot(code, env);

  for (const { line, text } of passageOf(code).commands) {
    for (const address of addressesIn(text)) {
      if (env.allowOutside || knownAddresses.has(address)) continue;

      const message = `No machine has the address ${address}. Give it to one with etcd({ hosts }), or map it in "hosts".`;
      yield { line, message };
    }

    if (text.includes("snapshot restore") && !hasSnapshot) {
      yield { line, message: 'Nothing saves this snapshot. Give the drill a "backup".' };
    }
  }
}

function addressesIn(command: string): readonly string[] {
  const withoutComments = command.replaceAll(/\s#.*/g, "");
  const addresses = withoutComments.match(ADDRESS) ?? [];
  return addresses.filter((address) => !NO_HOST_PREFIXES.some((prefix) => address.startsWith(prefix)));
}

function mayHaveSnapshot({ args, text }: Code, { files }: RunEnv): boolean {
  const takesItsOwn = /snapshot save|snap\/db/.test(text);
  const isOnMachines = /\.(?:db|snap)\b/.test(String(files));
  const isBesideCode = String(args).includes("./");
  return takesItsOwn || isOnMachines || isBesideCode;
}

function* playQuestions(code: Code, env: RunEnv): Generator<CodeQuestion> {
  const { answers, groups, hosts, vars } = code;
  const knownHosts = new Set(["all", "localhost", "127.0.0.1", ...Object.keys({ ...groups, ...hosts }), ...env.nodes]);
  // An extra variable takes the place of a prompt.
  const hasReplies = Object.keys({ ...answers, ...vars }).length > 0;

  for (const { hosts: pattern, line, prompts } of playsOf(code)) {
    const isPlainName = /^[\w.-]+$/.test(pattern);
    if (isPlainName && !knownHosts.has(pattern)) {
      yield { line, message: `Which machines are "${pattern}"? Answer in playbook(FILE, { groups }).` };
    }

    if (prompts.length > 0 && !hasReplies) {
      yield { line, message: `It asks "${prompts.join('" and "')}". Give the reply in "answers".` };
    }
  }
}

function* scriptQuestions(code: Code, env: RunEnv): Generator<CodeQuestion> {
  if (code.form !== "script") return;

  const { program } = interpreterOf(code);
  if (lacksProgram(env, program)) yield { line: 1, message: `The drill's machines have no ${program}.` };

  for (const statement of topLevelOf(code)) {
    if (!UNCONDITIONAL_TYPES.has(statement.command.type)) continue;

    const { line, text } = linesOf(code.text, statement);
    const textSoFar = code.text.slice(0, statement.end);
    yield* statementProblems(text, textSoFar, code, env).map((message) => ({ line, message }));
  }
}

function* statementProblems(command: string, textSoFar: string, code: Code, env: RunEnv): Generator<string> {
  const { answers = {}, args = [] } = code;

  for (const [, number] of command.matchAll(/\$\{(\d):?\?/g)) {
    if (Number(number) > args.length) yield `It needs argument ${number}. Give it in "args".`;
  }

  const missingFile = missingSourcedFile(command, code);
  if (missingFile !== undefined) yield `${missingFile} is not in the folder that is copied. Set "cwd".`;

  const mayAddPrograms = /\bPATH=|(?:^|\s)(?:source|\.) +(?!\/etc\/)|\binstall\b/.test(textSoFar);
  const programs = mayAddPrograms ? [] : programsIn(command);
  for (const program of programs) {
    if (lacksProgram(env, program) && !definesOrLooksFor(code, program)) {
      yield `The drill's machines have no program "${program}". Add it to the platform's "programs".`;
    }
  }

  const waitsForReply = /^read\b(?!.*(?:<| -\w*[tu]))/.test(command);
  if (waitsForReply && Object.keys(answers).length === 0) yield 'It waits for a person. Give the reply in "answers".';
}

function missingSourcedFile(command: string, { root, text }: Code): string | undefined {
  const path = /^(?:source|\.) +["']?(\.\.?\/[\w./-]+)["']?$/.exec(command)?.[1];
  const changesFolder = /\bcd /.test(text);
  if (path === undefined || changesFolder) return undefined;

  const isCopied = !path.startsWith("..") && existsSync(resolve(root, path));
  return isCopied ? undefined : path;
}

function lacksProgram(env: RunEnv, program: string): boolean {
  return env.hasProgram?.(basename(program)) === false;
}

function definesOrLooksFor({ text }: Code, program: string): boolean {
  const name = RegExp.escape(program);
  const definition = new RegExp(String.raw`function ${name}\b|\b${name} *\(\)`);
  const lookUp = new RegExp(String.raw`(?:command -v|which|type) ${name}\b`);
  return definition.test(text) || lookUp.test(text);
}
