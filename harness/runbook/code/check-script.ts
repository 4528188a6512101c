/** Checks a script's interpreter, syntax, sourced files, arguments and variables. */
import { existsSync } from "node:fs";
import { posix, resolve } from "node:path";
import { execaSync } from "execa";
import { parse, type SyntaxNode } from "unbash";
import type { Diagnostic } from "../../core/index.ts";
import { lacksProgram } from "../check/programs.ts";
import { severityOf } from "../check/rule.ts";
import { wordsOf, type Words } from "../commands/calls.ts";
import { functionsIn, reachedIn, type Reached } from "../commands/flow.ts";
import { variableOf, variableRequiredBy } from "../commands/guards.ts";
import { lineAt, syntaxNodes } from "../commands/split.ts";
import { ELLIPSIS } from "../commands/word.ts";
import { valuesOf } from "../dependencies/of-call.ts";
import { WORKSTATION_ROLE } from "../runbook.ts";
import { ETCDCTL_VARIABLES } from "../plan/steps.ts";
import { isSetByShell, isSetByDrill, type RunEnv } from "../plan/values.ts";
import type { Code } from "./code.ts";
import { partsOf } from "./folder.ts";
import { interpreterOf } from "./outline.ts";

/** The builtins that set the variables which they are given by name. */
const SETTERS = new Set(["read", "mapfile", "readarray", "getopts", "local", "declare", "printf"]);

/** A shell script, with the files that it sources. */
export interface Script {
  readonly code: Code;
  readonly reached: readonly Reached[];
  /** The texts of the files beside it that it may source. Some are no shell code, so each is parsed alone. */
  readonly sourced: readonly string[];
  /** The other files that it sources. They may define anything. */
  readonly unseenSources: Words;
}

/**
 * Lists the questions and warnings about all but the script's commands.
 * @param script undefined if it is not for a shell.
 */
export function* checkScript(code: Code, script: Script | undefined, env: RunEnv): Iterable<Diagnostic> {
  const { program: subject } = interpreterOf(code);
  if (env.inventory && lacksProgram(posix.basename(subject), code.on ?? WORKSTATION_ROLE, env.inventory)) {
    const message = `The drill's machines have no ${subject}.`;
    yield { ...locationOf(0, code), rule: "missing-program", severity: "question", subject, message };
  }

  if (script === undefined) {
    const message = "Only a shell script's commands can be checked.";
    yield { ...locationOf(0, code), rule: "not-read", severity: "warning", message };
    return;
  }

  yield* checkSyntax(code);
  yield* checkSources(script);
  yield* listUnreadCommands(script);
  yield* checkArguments(script);
  yield* checkVariables(script, env);
}

function locationOf(offset: number, { file, text }: Code): Pick<Diagnostic, "file" | "line"> {
  return { file, line: lineAt(text, offset) };
}

export function readScript(code: Code): Script {
  const reached = reachedIn(code.text);
  const paths = reached.flatMap(({ node }) => sourcedBy(node) ?? []);
  const parts = paths.length === 0 ? new Map<string, string>() : partsOf(code);

  const partNames = new Set(parts.keys().map((name) => posix.basename(name)));
  // An absolute path names a file of the machine, even if one beside the script has the same name.
  const unseenSources = paths.filter((path) => posix.isAbsolute(path) || !partNames.has(posix.basename(path)));
  return { code, reached, sourced: [...parts.values()], unseenSources };
}

function wordsIn(node: SyntaxNode): Words {
  return node.type === "Command" ? wordsOf(node) : [];
}

/** The file, or the text of an `eval`, that a command runs in the script's own shell. */
function sourcedBy(node: SyntaxNode): string | undefined {
  const [program = "", path] = wordsIn(node);
  return ["source", ".", "eval"].includes(program) ? path : undefined;
}

function* checkSyntax(code: Code): Iterable<Diagnostic> {
  const { text } = code;
  const [error] = parse(text).errors ?? [];
  if (error === undefined) return;

  // Our parser may be wrong, so bash decides. With -n, it runs nothing.
  const { exitCode } = execaSync("/bin/bash", ["-n", "-O", "extglob"], {
    input: text,
    extendEnv: false,
    reject: false,
  });
  const message = `The script cannot be parsed from here on: ${error.message}.`;
  yield { ...locationOf(error.pos, code), rule: "syntax", severity: severityOf(exitCode === 2), message };
}

function* checkSources({ code, reached }: Script): Iterable<Diagnostic> {
  const changesFolder = reached.some(({ node }) => wordsIn(node)[0] === "cd");
  if (changesFolder) return;

  for (const { isCertain, node, offset } of reached) {
    const subject = sourcedBy(node) ?? "";
    if (!/^\.\.?\/[\w./-]+$/.test(subject)) continue;

    const isCopied = !subject.startsWith("..") && existsSync(resolve(code.root, subject));
    if (isCopied) continue;

    const message = `${subject} is not in the directory that Drillbook copies to the machine.`;
    const severity = severityOf(isCertain);
    yield {
      ...locationOf(offset, code),
      rule: "missing-script",
      severity,
      subject,
      message,
      fix: 'Set "cwd" to a parent directory that contains it.',
    };
  }
}

/** Names the places that hide commands from the checks, so that `read` gives no all-clear for them. */
function* listUnreadCommands({ code, reached, sourced, unseenSources }: Script): Iterable<Diagnostic> {
  const sourcesFunctions = sourced.some((text) => functionsIn(text).size > 0);

  for (const { node, offset } of reached) {
    const warning = { ...locationOf(offset, code), rule: "not-read", severity: "warning" } as const;

    const source = sourcedBy(node);
    if (sourcesFunctions && source !== undefined && !unseenSources.includes(source)) {
      yield { ...warning, message: "The functions that this line may define are not checked." };
    }

    const [program, _host, ...command] = wordsIn(node);
    if (program === "ssh" && command.at(-1) === ELLIPSIS) {
      yield {
        ...warning,
        message: "This ssh command is not checked, because its remote command comes from a variable.",
      };
    }

    if (hasVariableKubeconfig(wordsIn(node))) {
      const message = "This kubeconfig is not checked, because its path comes from a variable.";
      const fix = `The drill's kubeconfig is /root/.kube/config. Set the variable to that path in "env", or copy the file in the site's "setup".`;
      yield { ...warning, subject: "--kubeconfig", message, fix };
    }
  }
}

function hasVariableKubeconfig(words: Words): boolean {
  return valuesOf(["--kubeconfig"], words).some((path) => path.includes(ELLIPSIS));
}

function contains({ end, pos }: SyntaxNode, offset: number): boolean {
  return pos <= offset && offset < end;
}

/** A use of a variable or an argument that needs a value. */
interface Use extends Reached {
  readonly name: string;
}

/** Leaves out uses with a default. If the script tests the variable first, it may do without it. */
function usesIn({ reached }: Script): readonly Use[] {
  const isStrict = reached.some(({ node }) => /^set (?:.* )?(?:-\w*u|nounset)/.test(wordsIn(node).join(" ")));
  const testedNames = new Set<string>();
  const uses: Use[] = [];

  for (const part of reached) {
    const { isCertain, isTest, node } = part;
    if (node.type !== "SimpleExpansion" && node.type !== "ParameterExpansion") continue;

    const name = node.type === "SimpleExpansion" ? node.text.slice(1) : node.parameter;
    const operator = defaultOperatorOf(node);
    if (isTest) testedNames.add(name);

    const stopsScript = operator === undefined ? isStrict : operator.endsWith("?");
    const isPlainUse = operator === undefined && !isTest;
    const isGuarded = !isCertain && testedNames.has(name);
    if ((stopsScript || isPlainUse) && !isGuarded) uses.push({ ...part, name });
  }
  return uses;
}

/** The tests at which the script exits for an empty value. After `FILE=${1:-}`, a test of `$FILE` uses argument 1. */
function guardedUsesIn({ code, reached }: Script): readonly Use[] {
  const functions = functionsIn(code.text);

  return reached.flatMap((part) => {
    const tested = variableRequiredBy(part.node, functions);
    if (tested === undefined) return [];

    const [setter, ...otherSetters] = reached.filter(({ node }) => variablesSetBy(node).includes(tested));
    const origin = setter?.node.type === "Assignment" ? variableOf(setter.node.value) : undefined;
    return otherSetters.length > 0 ? [] : { ...part, name: origin ?? tested };
  });
}

/** Such as the `:-` of `${NAME:-value}`. */
function defaultOperatorOf(node: SyntaxNode): string | undefined {
  return node.type === "ParameterExpansion" && node.operation?.type === "Default" ? node.operation.operator : undefined;
}

function* checkArguments(script: Script): Iterable<Diagnostic> {
  const { args = [], text } = script.code;
  const functions = [...functionsIn(text).values()];
  const setsArguments = script.reached.some(({ node }) => wordsIn(node)[0] === "set" && wordsIn(node).includes("--"));
  if (setsArguments) return;

  for (const { isCertain, name, offset } of [...usesIn(script), ...guardedUsesIn(script)]) {
    // A function has arguments of its own, and a branch may have counted them.
    const isNeeded = isCertain && !functions.some((body) => contains(body, offset));
    if (isNeeded && Number(name) > args.length) {
      const message = `The script needs argument ${name}.`;
      const fix =
        'Add it to "args", or pass "" to leave it empty. For the newest backup, write "$(ls -t FOLDER/* | head -1)".';
      yield {
        ...locationOf(offset, script.code),
        rule: "no-argument",
        severity: "question",
        subject: name,
        message,
        fix,
      };
    }
  }
}

function* checkVariables(script: Script, env: RunEnv): Iterable<Diagnostic> {
  const { code, sourced, unseenSources } = script;
  const siteFiles = unseenSources.flatMap((path) => env.inventory?.textsAt(path) ?? []);
  const assigned = [code.text, ...sourced, ...siteFiles].flatMap(syntaxNodes).flatMap(variablesSetBy);
  const known = new Set([
    ...assigned,
    ...Object.keys(code.env ?? {}),
    ...(env.siteVariables ?? []),
    ...ETCDCTL_VARIABLES,
  ]);

  for (const { isCertain, name, offset } of usesIn(script)) {
    if (!/^[a-z_]/i.test(name) || known.has(name) || isSetByShell(name) || isSetByDrill(name, env)) continue;

    const exception = unseenSources.length === 0 ? "" : ", unless a sourced file does when the script runs";
    const message = `Nothing sets $${name}${exception}.`;
    const fix = `Add it to the "env" option. If the drill's machines already export it, use "$${name}" as its value.`;
    const severity = severityOf(isCertain && unseenSources.length === 0);
    yield { ...locationOf(offset, code), rule: "unset-variable", severity, subject: name, message, fix };
  }
}

function variablesSetBy(node: SyntaxNode): Words {
  switch (node.type) {
    case "Assignment":
      // `NAME=${NAME:?}` gives it no value.
      return node.text.includes(`{${node.name}:?`) ? [] : [node.name];
    case "For":
    case "Select":
      return [node.name.value];
    case "FileDescriptorVariable":
      return [node.name];
    case "ArithmeticWord":
      return [node.value];
    case "ParameterExpansion":
      return defaultOperatorOf(node)?.endsWith("=") === true ? [node.parameter] : [];
    default:
      return SETTERS.has(wordsIn(node)[0] ?? "") ? wordsIn(node) : [];
  }
}
