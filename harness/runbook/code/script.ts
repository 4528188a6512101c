/** Runs a shell script. Each line that it runs is a step. */
import { isIP } from "node:net";
import { basename } from "node:path";
import { forEachChild, parse, type SyntaxNode } from "unbash";
import { WORKSTATION_ROLE } from "../runbook.ts";
import { shellQuote } from "../step-script.ts";
import { interpreterOf, linesOf, scriptLines, topLevelOf, type Code } from "./code.ts";
import { waitAtGate } from "./gate.ts";
import { requireMachine, type OpenRunner, type RunOptions } from "./runner.ts";
import { TAIL_CHARACTERS } from "../step-output.ts";
import { fileOf, newTempFolder, onEachMachine, pathOnMachine, runInTerminal } from "./terminal.ts";

/**
 * Before each command, prints the last exit code, the file, the lines of the call stack, the function, the depth of
 * subshells, whether the input is the terminal, and the command. In the script's own traps BASH_COMMAND stays the same, so they are not traced.
 */
const bashTracer = (wait: string): string =>
  [
    `unset BASH_ENV; trap '{ __drillbook=($? "$_" "\${__drillbook[2]-}" ""); [[ ! -t 0 ]] || __drillbook[3]=1;`,
    `[[ $BASH_COMMAND == "\${__drillbook[2]}" ]] || { printf "\\035trace %s\\t%s\\t%s\\t%s\\t%s\\t%s\\t%.200s\\035" "$__drillbook"`,
    `"\${BASH_SOURCE-}" "$LINENO \${BASH_LINENO[*]-}" "\${FUNCNAME-}" $BASH_SUBSHELL "\${__drillbook[3]}" "$BASH_COMMAND" >/dev/tty && { ${wait} :; } || :; };`,
    `__drillbook[2]=$BASH_COMMAND; : "\${__drillbook[1]}"; } 2>/dev/null' DEBUG`,
  ].join(" ");

/** sh has no such trap, so it gets the text with a call before each statement. Line numbers and `$?` stay the same. */
function tracedText({ text }: Code, wait: string): string {
  const starts: SyntaxNode[] = [];
  const visit = (node: SyntaxNode): void => {
    if (node.type === "Statement" && node.command.type !== "Function") starts.push(node);
    if (node.type !== "Command" && node.type !== "Word") forEachChild(node, visit);
  };
  const tree = parse(text);
  if (!tree.errors?.length) visit(tree);
  const tracer = String.raw`__drillbook() { set -- $? "$@"; [ ! -t 0 ] || set -- "$@" 1; [ /dev/fd/1 -ef /proc/$$/fd/1 ] || return $1; printf '\035trace %s\t%s\t%s 0\t\t0\t%s\t%s\035' $1 "$0" $2 "${"$"}{4-}" "$3" >/dev/tty && { ${wait} :; } || :; return $1; }; `;
  const callOf = (node: SyntaxNode): string =>
    `__drillbook ${linesOf(text, node).line} ${shellQuote(text.slice(node.pos, node.end).split("\n")[0] ?? "")} && :; `;
  return tracer + starts.reduceRight((all, node) => all.slice(0, node.pos) + callOf(node) + all.slice(node.pos), text);
}

/** Matches a command that reads from the terminal without a timeout. */
const PROMPT = /^(?:\w+=\S* )*(?:read|select)\b(?!.*(?:<(?! ?\/dev\/tty)| -\w*[tu]))/;

export const openScript: OpenRunner = async (code) => async (options) => {
  const [{ log }, { machine, name: node }] = [options, requireMachine(options, code.on ?? WORKSTATION_ROLE)];
  const [tempFolder, path, interpreter] = [newTempFolder(), pathOnMachine(code), interpreterOf(code)];
  const [lines, topLevel] = [scriptLines(code.text), topLevelOf(code).map((item) => linesOf(code.text, item))];
  const wait = options.interruption ? waitAtGate(tempFolder) : "";
  await addHosts(code, options);
  // Functions inherit the DEBUG trap only together with a RETURN trap, which would change what the script does.
  const inherit = /\btrap .* RETURN\b/.test(code.text) ? "" : "set -T; ";
  await machine.disk.write(`${tempFolder}/trace`, inherit + bashTracer(wait));
  const words = /\b(?:da)?sh$/.test(interpreter[0])
    ? [...interpreter, "-c", tracedText(code, wait), path]
    : [...(topLevel.length > 0 ? [`BASH_ENV=${tempFolder}/trace`] : []), ...interpreter, path];

  let step = log.begin({ id: basename(path), line: 1, node, unit: "" });
  let [isTraced, lastOutput, isExit, depth] = [false, "", false, 0];
  // The command of the current step. It may come from `eval` or a sourced file, so it is never recorded.
  let outer = "";
  const onTrace = (trace: string): typeof step | undefined => {
    const [exitCode, source = "", stack = "", name = "", subshells, isTerminal, command = ""] = trace.split("\t");
    const [file, [at = 1, ...callers]] = [fileOf(code, source), stack.split(" ").slice(0, -1).map(Number)];
    const own = file === code.file ? lines.find(({ lastLine, line }) => line <= at && at <= lastLine) : undefined;
    const line = Math.max(1, own?.line ?? at);
    // What runs in `$(...)` belongs to the command around it, which runs afterwards without another trap.
    const from = step.start.line;
    const isInside = [at, ...callers].some((one) => one >= from && one < from + outer.split("\n").length);
    const isSubstitution = Number(subshells) > depth && isInside && /[$<>]\(|`/.test(outer);
    isExit = /^exit\b/.test(command);
    if (file !== undefined && !isSubstitution && (!isTraced || file !== step.start.file || line !== step.start.line)) {
      if (isTraced) step.end(Number(exitCode), true);
      else step.drop();
      [isTraced, lastOutput, depth] = [true, step.tail || lastOutput, Number(subshells)];
      outer = own?.text ?? command;

      const text = own?.text ?? writtenLine(code, file, line);
      const caller =
        name === "" || name === "source" || callers.length === 0 ? "" : ` (in ${name}, from line ${callers[0]})`;
      const unit = String(topLevel.findLastIndex((item) => item.line <= (callers.at(-1) ?? at)));
      const excerpt = text === undefined ? "A command" : log.nameOf(text);
      step = log.begin({ id: excerpt + caller, line, file, command: text, node, unit });
    }
    return isTerminal === "1" && PROMPT.test(command) ? step : undefined;
  };
  const command = words.map(shellQuote).join(" ");
  const program = { machine, tempFolder, command, onTrace, onOutput: (chunk: Uint8Array) => step.write(chunk) };
  const result = await runInTerminal(code, program, options);
  if (result.exitCode === 0) {
    step.end(0);
    return { ...result, failed: [] };
  }
  // The reason for an `exit` is what the script printed last. A tail that was cut may begin inside a secret.
  if (isExit && step.tail === "" && lastOutput.length < TAIL_CHARACTERS) step.write(Buffer.from(lastOutput, "latin1"));
  const [, line] = new RegExp(`${RegExp.escape(path)}: (?:line )?(\\d+): [Ss]yntax error`).exec(step.tail) ?? [];
  if (line !== undefined) step.start = { id: "Syntax error", line: Number(line), node, unit: step.start.unit };
  return { ...result, failed: [step] };
};

/** A line of the script itself. A sourced file often holds credentials, so its lines are not shown. */
function writtenLine(code: Code, file: string, line: number): string | undefined {
  if (file !== code.file) return undefined;
  return code.text.split("\n")[line - 1]?.trim() || undefined;
}

/** Makes the machines answer to the script's host names and addresses. */
async function addHosts({ hosts = {} }: Code, options: RunOptions): Promise<void> {
  const targets = Object.entries(hosts).map(([host, name]) => [host, requireMachine(options, name).machine] as const);
  if (targets.length === 0) return;
  await onEachMachine(options, ({ name }) =>
    targets
      .map(([host, { address, name: owner }]) => {
        if (isIP(host) === 0) return `hosts=$(cat /etc/hosts); echo "${address} ${host}"$'\\n'"$hosts" >/etc/hosts`;
        return owner === name ? `ip addr replace ${host}/32 dev lo` : `ip route replace ${host} via ${address}`;
      })
      .join("\n"),
  );
}
