/** Turns a plan into executable steps, one for each command on each machine that runs it. */
import { TOLERATED_FAILURE_NOTE } from "../ledger/index.ts";
import { hash } from "node:crypto";
import { UNSET_LIST_VARIABLE } from "../machine/index.ts";
import type { RunbookSource } from "./binding.ts";
import { parseRunbook } from "./parse.ts";
import { hasStepAttributes, shellsAfter, type Plan, type Row } from "./plan.ts";
import type { Runbook, RunbookStep } from "./runbook.ts";
import { expandMachineNames, type RunEnv } from "./values.ts";

const ENV_SUDO_SSH = String.raw`^(?:\w+=\S* |sudo (?:-E )?|ssh \S+ ["']?)*`;
/** Query commands, for which a non-zero exit code is not a failure. */
const QUERY_COMMAND = new RegExp(
  String.raw`${ENV_SUDO_SSH}(?:systemctl (?:status|is-active)|pgrep|pidof|ps|ss|journalctl|ping)\b`,
);
const READ_ONLY_COMMAND = new RegExp(
  String.raw`${ENV_SUDO_SSH}(?:ls|df|du|cd|curl\b.*/health|(?:kubectl|oc) (?:get|describe|logs)|etcdctl\b.* (?:endpoint \w+|member list|alarm list|get))\b|^(?:export )?(?:\w+=\S* *)+$`,
  "s",
);
/** Matches mv, rm or cp and captures the first path. If that is the data folder, the step runs only if it exists. */
const MOVE_REMOVE_OR_COPY = /^(?:sudo )?(?:mv|rm|cp)(?: -\w+)* (\/[\w./-]*\w)(?:\/\*?)?(?: [^;&|\n]*)?$/;
const AWAIT_ETCD = "while systemctl is-active etcd | grep -qx activating; do sleep 0.1; done";
const ETCD_START_VERB = new RegExp(
  String.raw`(?<=${ENV_SUDO_SSH}(?:.*&& (?:sudo )?)?systemctl )(?:(?:re)?start|enable --now)(?= etcd(?:\.service)?["']?(?:\s+#.*)?$)`,
);

/**
 * Converts a plan without open questions into a runnable runbook.
 * @param timeoutMs the timeout of each step.
 */
export function runbookFromPlan(source: RunbookSource, plan: Plan, env: RunEnv, timeoutMs: number): Runbook {
  const { binding, bindingFile, file, scripts, text } = source;
  const { names, quota, settings = [] } = binding.promises ?? {};
  const changes = [
    ...settings.map((flag) => flag.replace(/^--/, "")),
    ...(names ? ["name"] : []),
    ...(quota ? ["quota-backend-bytes"] : []),
  ];
  if (hasStepAttributes(text)) return { ...parseRunbook(text, file), ...(changes.length > 0 && { changes }) };

  const rows = expandPerMachine(plan.rows, env);
  const allCommands = rows.map(({ command }) => command).join("\n");
  const isRollingRestart = /systemctl restart/.test(allCommands) && !/snapshot restore/.test(allCommands);
  const startsMembersOneByOne = isRollingRestart || /member add|force.new.cluster/i.test(allCommands);
  const lastMemberStartIndex = rows.findLastIndex(({ command }) => ETCD_START_VERB.test(command));
  const firstMutationIndex = rows.findIndex((row) => row.part === "recovery" && mayChangeState(row));
  const countByStepName = new Map<string, number>();
  const steps = rows.map((row, index): RunbookStep => {
    const { command, line, on, part } = row;
    let script = command
      .replace(/^\.\/\S+/, (name) =>
        row.how === "replaced" && name in scripts ? `bash -ec ${shellQuote(scripts[name] ?? "")} ${name}` : name,
      )
      // Remove -t from `exec` and `run`, because steps have no terminal and docker would fail.
      .replace(
        /(?<=\b(?:kubectl|oc|d8|docker|podman|crictl|nerdctl)\b.* (?:exec|run)\b(?:(?! -- ).)*) -(?:it|ti|i -t|t -i)\b/,
        " -i",
      );
    // `systemctl start etcd` blocks until there is a quorum. Add --no-block, as if the operator used another terminal.
    if (index < lastMemberStartIndex && part === "recovery" && !startsMembersOneByOne)
      script = script.replace(ETCD_START_VERB, "$& --no-block");
    const entersOrLeavesShell = shellsAfter(row).length !== row.shells.length;
    const precedesFirstMutation = part === "recovery" && index < firstMutationIndex && !command.startsWith("cd ");
    // Let queries fail, and read-only commands before the first change, unless they exit with 126+ (not run, killed).
    if (!entersOrLeavesShell && !mayChangeState(row) && (precedesFirstMutation || QUERY_COMMAND.test(command)))
      script = `{ ${script}\n} || { set -- $?; [ $1 -lt 126 ] && echo "exit $1 ${TOLERATED_FAILURE_NOTE}"; }`;
    script = script.replace(/^((?:\[\[?|test) [^&|\n]*)&&([^|\n]*)$/, "if $1; then $2\nfi");
    const sourcePath = MOVE_REMOVE_OR_COPY.exec(command)?.[1];
    if (sourcePath?.replace(/\/member$/, "") === (env.dataDir ?? "/var/lib/etcd") && part === "recovery")
      script = `if [ -e ${sourcePath} ]; then ${script}\nelse echo "${sourcePath} is gone already"; fi`;
    const name = stepNameOf(command);
    const count = countByStepName.set(name, (countByStepName.get(name) ?? 0) + 1).get(name);
    const id = count === 1 ? name : `${name}-${count}`;
    return {
      kind: "step",
      id,
      line,
      part,
      role: on ?? "",
      command,
      text: wrapForShell(row, script),
      timeoutMs,
      mutates: mayChangeState(row),
      namesCluster: false,
      onlyIf: null,
    };
  });
  // After the last member starts, wait for the members that were started with --no-block.
  const waitSteps = steps
    .filter(
      (step, index) =>
        step.text.includes("--no-block") && !/--no-block|\bssh /.test(`${step.command}${rows[index]?.shells.join()}`),
    )
    .map((step) => ({ ...step, id: `${step.id}-returns`, command: AWAIT_ETCD, text: AWAIT_ETCD, mutates: false }));
  steps.splice(lastMemberStartIndex + 1, 0, ...waitSteps);
  const unrunBlocks = [...plan.sampleLines, ...plan.unusedLines].map(
    (line) => ({ kind: "prose", line, text: "" }) as const,
  );
  const exceptions = plan.rows.flatMap(({ command, how, line, quote = "" }) =>
    how === "as written" ? [] : [{ line, how, quote, answer: command }],
  );
  return {
    file,
    text,
    title: file,
    sha256: hash("sha256", text),
    blocks: [...steps, ...unrunBlocks],
    problems: [],
    changes,
    binding: {
      file: bindingFile,
      sha256: hash("sha256", JSON.stringify([source.binding, source.scripts])),
      commands: plan.rows.length,
      exceptions,
    },
  };
}

/** Repeats each code block for each of its machines in turn. A command that reads `$?` joins the previous step. */
function expandPerMachine(rows: readonly Row[], env: RunEnv): readonly Row[] {
  const blocks: Row[][] = [];
  for (const row of rows.filter(({ how }) => how !== "skipped")) {
    const block = blocks.at(-1) ?? [];
    const previousRow = block.at(-1);
    if (previousRow?.block !== row.block || previousRow.on !== row.on) blocks.push([row]);
    else if (/^[^;\n]*\$\?/.test(row.command))
      block.splice(-1, 1, { ...previousRow, command: `{ ${previousRow.command}\n} && :\n${row.command}` });
    else block.push(row);
  }
  return blocks.flatMap((block) =>
    expandMachineNames(block[0]?.on ?? "", env).flatMap((machine) => block.map((row) => ({ ...row, on: machine }))),
  );
}

function mayChangeState(row: Row): boolean {
  if (shellsAfter(row).length !== row.shells.length) return false;
  const command = row.command
    .replace(/^(?:\w+="[^"]*"; )+/, "")
    .replaceAll(/\\\n|2>&1|\| *(?:grep|head|tail|jq|wc)\b/g, " ");
  return /[;&|>`\n]|\$\(/.test(command) || !(QUERY_COMMAND.test(command) || READ_ONLY_COMMAND.test(command));
}

/** Derives a step id: `sudo systemctl stop etcd` becomes `systemctl-stop-etcd`. */
function stepNameOf(command: string): string {
  const variable = /^(?:export )?(\w{1,40})=(?:\$\(|["']|\S*$)/.exec(command)?.[1];
  if (variable !== undefined && !command.includes("; ")) return `set-${variable.toLowerCase().replaceAll("_", "-")}`;
  const words = command
    .replace(/^\S*\/([\w-]+)\S*/, "$1")
    .split(/\s+/)
    .filter((word) => /^[a-z][a-z-]{1,19}$/.test(word) && !/^(?:sudo|in|do|then)$/.test(word));
  return words.slice(0, 3).join("-") || "command";
}

const EXIT_MARKER = "drillbook-exit-code";

/** A bash function that sends a command to the nested shell, prints the output and returns the exit code. */
const SEND_TO_SHELL_FUNCTION = `__drillbook_type() {
  printf '%s\\n' "$1" >&240
  local line
  while IFS= read -r -u 241 line; do
    printf '%s\\n' "\${line%${EXIT_MARKER} *}"
    if [[ $line == *${EXIT_MARKER}\\ * ]]; then return "\${line##* }"; fi
  done
  return 255
}`;

/** Runs a step in a nested shell. Bash stops at the first failure; other shells return the last command's status. */
const STEP_SHELL_FUNCTION = `__drillbook_step() { [ -z "\${BASH-}" ] || trap 'return $? 2>/dev/null' ERR; eval "$1"; }`;

/** Wraps a command so that it runs in the open nested shell (e.g. `ssh n2`), which reads its commands from a pipe. */
function wrapForShell(row: Row, command: string): string {
  const [depthBefore, depthAfter] = [row.shells.length, shellsAfter(row).length];
  const toNestedShell = (text: string): string => `__drillbook_type ${shellQuote(text)}`;
  const echoExitCode = `echo ${EXIT_MARKER} $?`;
  if (depthAfter < depthBefore) return toNestedShell("exit 0");
  // Outside a nested shell, `exit` means logging out of the machine. Make it a no-op, so that the session survives.
  if (depthAfter === 0) return /^(?:exit|logout)$/.test(command) ? ":" : command;
  if (depthAfter === depthBefore)
    return toNestedShell(`${STEP_SHELL_FUNCTION}; __drillbook_step ${shellQuote(command)} </dev/null; ${echoExitCode}`);
  const enterCommand = `{ ${command}\n} && ${echoExitCode} || ${echoExitCode}`;
  const shellInitCommand = `"unset _ \${${UNSET_LIST_VARIABLE}-}; echo ${EXIT_MARKER} 0"`;
  if (depthBefore > 0) return `${toNestedShell(`${enterCommand}\n`)}${shellInitCommand}`;
  // The nested shell opens the pipes itself. With inherited descriptors, ssh would make ours non-blocking too.
  return `${SEND_TO_SHELL_FUNCTION}
__drillbook_pipes=$(mktemp -d)
mkfifo "$__drillbook_pipes"/{in,out}
exec 240<>"$__drillbook_pipes/in" 241<>"$__drillbook_pipes/out"
(exec <"$__drillbook_pipes/in" >"$__drillbook_pipes/out" 2>&1 240>&- 241>&-; ${enterCommand}) &
disown
__drillbook_type ${shellInitCommand}`;
}

function shellQuote(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
