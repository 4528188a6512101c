/** Checks code against the drill's machines, before anything starts. What it cannot see, step-log.ts finds in the run. */
import { existsSync } from "node:fs";
import { basename, resolve } from "node:path";
import { unknownName } from "../../core/index.ts";
import type { RunbookPart } from "../../ledger/index.ts";
import { ROLE_VARIABLE, variablePrefix } from "../../store/index.ts";
import { programsIn } from "../commands/read.ts";
import { expandMachineNames, machineNames, OWN_VARIABLE, type RunEnv } from "../values.ts";
import { interpreterOf, isTooLarge, linesOf, passageOf, playsOf, topLevelOf, type Code } from "./code.ts";

/** An address of a single host, other than loopback or a mask. */
const ADDRESS = /(?<![\w.])(?!0\.|127\.|255\.)\d{1,3}(?:\.\d{1,3}){3}(?![\w.]|\/\d)/g;

/** Lists what keeps the code from running in this drill, each as `FILE:LINE: message`. */
export function codeQuestions(code: Code, part: RunbookPart, env: RunEnv, hasBackup: boolean): readonly string[] {
  if (code.form === "function") return [];
  const { answers = {}, args, groups = {}, hosts = {}, on = [], root, text, vars } = code;
  const questions = new Map<string, number>();
  const ask = (line: number, message: string): unknown => questions.has(message) || questions.set(message, line);
  const [names, { commands }] = [machineNames(env, part), passageOf(code)];
  if (isTooLarge(root)) ask(1, "Its folder has over 20,000 files or 1 GB to copy. Give it a folder of its own.");
  const grouped = Object.values(groups).flatMap((target) => (target === "" ? [] : expandMachineNames(target, env)));
  for (const name of [on, Object.values(hosts), grouped.filter((host) => !(host in hosts))].flat())
    if (!names.includes(name) || name.startsWith("each ")) ask(1, unknownName("machine", name, names));
  const prefixes = names.map(variablePrefix);
  for (const [name] of JSON.stringify([args, code.env, vars]).matchAll(/(?<=\$)\w+/g)) {
    const prefix = OWN_VARIABLE.test(name) ? undefined : ROLE_VARIABLE.exec(name)?.[1];
    if (prefix && !prefixes.includes(prefix)) ask(1, `$${name}: ${unknownName("machine", prefix, prefixes)}`);
  }
  for (const { line, text: command } of commands) {
    for (const [address] of command.replaceAll(/\s#.*/g, "").matchAll(ADDRESS))
      if (!env.allowOutside && !(address in hosts) && !Object.values(env.addresses ?? {}).includes(address))
        ask(line, `No machine has the address ${address}. Give it to one with etcd({ hosts }), or map it in "hosts".`);
    const hasSnapshot = hasBackup || /snapshot save|snap\/db/.test(text) || /\.(?:db|snap)\b/.test(String(env.files));
    if (/snapshot restore/.test(command) && !hasSnapshot && !String(args).includes("./"))
      ask(line, 'Nothing saves this snapshot. Give the drill a "backup".');
  }
  const known = new Set(["all", "localhost", "127.0.0.1", ...Object.keys({ ...groups, ...hosts }), ...env.nodes]);
  for (const { hosts: pattern, line, prompts } of playsOf(code)) {
    if (/^[\w.-]+$/.test(pattern) && !known.has(pattern))
      ask(line, `Which machines are "${pattern}"? Answer in playbook(FILE, { groups }).`);
    // An extra variable takes the place of a prompt.
    if (prompts.length > 0 && Object.keys({ ...answers, ...vars }).length === 0)
      ask(line, `It asks "${prompts.join('" and "')}". Give the reply in "answers".`);
  }
  const lacks = (program: string): boolean => env.hasProgram?.(basename(program)) === false;
  const [interpreter] = interpreterOf(code);
  if (code.form === "script" && lacks(interpreter)) ask(1, `The drill's machines have no ${interpreter}.`);
  // Only what always runs is checked, since a branch may be for other machines.
  let mayAddPrograms = false;
  for (const statement of topLevelOf(code).filter(({ command }) => /^(?:Command|Pipeline|For)$/.test(command.type))) {
    const { line, text: command } = linesOf(text, statement);
    for (const [, number] of command.matchAll(/\$\{(\d):?\?/g))
      if (Number(number) > (args?.length ?? 0)) ask(line, `It needs argument ${number}. Give it in "args".`);
    const sourced = /^(?:source|\.) +["']?(\.\.?\/[\w./-]+)["']?$/.exec(command)?.[1];
    if (
      sourced !== undefined &&
      !/\bcd /.test(text) &&
      (sourced.startsWith("..") || !existsSync(resolve(root, sourced)))
    )
      ask(line, `${sourced} is not in the folder that is copied. Set "cwd".`);
    mayAddPrograms ||= /\bPATH=|(?:^|\s)(?:source|\.) +(?!\/etc\/)|\binstall\b/.test(text.slice(0, statement.end));
    for (const program of mayAddPrograms ? [] : programsIn(command).filter(lacks))
      if (!new RegExp(String.raw`(?:function|command -v|which|type) ${program}\b|\b${program} *\(\)`).test(text))
        ask(line, `The drill's machines have no program "${program}". Add it to the platform's "programs".`);
    if (/^read\b(?!.*(?:<| -\w*[tu]))/.test(command) && Object.keys(answers).length === 0)
      ask(line, 'It waits for a person. Give the reply in "answers".');
  }
  return [...questions].map(([message, line]) => `  ${code.file}:${line}: ${message}`);
}
