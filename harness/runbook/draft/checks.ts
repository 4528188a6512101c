/** Guesses which commands only look, and which of them a person repeats until the cluster is up. */
import { posix } from "node:path";
import { argumentsOf, hasSubcommand, leadingCall, sshOperands, wordsOf } from "../commands/calls.ts";
import { isLogout, shellsAfter } from "../commands/shells.ts";
import { parseCommand, type Command } from "../commands/split.ts";
import { runsScript } from "../commands/traits.ts";
import type { Passage } from "../markdown/passages.ts";
import { wordList } from "./words.ts";

const PROBES = new Set(["ping", "ps", "ss"]);
const READING_PROGRAMS = new Set(["source", "export", "cd", "echo", "ls", "df", "du", "cat", "journalctl", ...PROBES]);
const KUBECTL_READS = ["get", "describe", "logs", "cluster-info", "wait", "rollout status"];
const ETCDCTL_READS = ["endpoint", "member list", "alarm list", "get"];
const READING_SUBCOMMANDS = new Map([
  ["systemctl", ["status", "is-active", "is-enabled", "is-failed", "is-system-running"]],
  ["kubectl", [...KUBECTL_READS, "endpoint health", "endpoint status", "member list"]],
  ["microk8s", [...KUBECTL_READS, "status"]],
  ["microk8s.kubectl", KUBECTL_READS],
  ["oc", KUBECTL_READS],
  ["crictl", ["ps", "pods"]],
  ["docker", ["ps"]],
  ["etcdctl", [...ETCDCTL_READS, "snapshot status"]],
  ["etcdutl", ["snapshot status"]],
]);
const FILTERS = new Set(wordList("grep, egrep, awk, sed, cut, jq, head, tail, sort, uniq, wc, tr, column, echo, true"));
const HEALTH_URL = /\/(?:healthz?|readyz|livez)\b/;

const SERVICE_MANAGERS = ["systemctl", "service", "snap", "microk8s", "docker"];
const MANIFESTS = /\/manifests(?:\/|$)/;

/** The commands that ask the cluster for its state after something has been started. */
export function checksAfterStart(passages: readonly Passage[]): ReadonlySet<Command> {
  const commands = passages.flatMap((passage) => passage.commands);
  const startIndex = commands.findIndex(startsSomething);
  return new Set(startIndex < 0 ? [] : commands.slice(startIndex + 1).filter(asksCluster));
}

function startsSomething({ text }: Command): boolean {
  // The kubelet starts a static pod whose manifest appears or changes.
  const writtenPaths = argumentsOf(["mv", "cp", "sed", "tee", "vi", "vim", "nano"], text).map((args) => args.at(-1));

  return (
    writtenPaths.some((path = "") => MANIFESTS.test(path)) ||
    argumentsOf(["mv", "cp"], text).some((args) => args.at(-1) === "." && text.includes(".yaml")) ||
    argumentsOf(SERVICE_MANAGERS, text).some((args) => hasSubcommand(args, "start", "restart", "--now")) ||
    argumentsOf(["kubeadm"], text).some((args) => hasSubcommand(args, "init", "join")) ||
    argumentsOf(["kubectl", "oc"], text).some((args) => hasSubcommand(args, "scale", "restart")) ||
    text.includes("microk8s.start")
  );
}

/** Whether the command asks the cluster or a machine how it is, and so may fail in an outage. */
export function looksAtCluster(command: Pick<Command, "text">): boolean {
  const [program = ""] = leadingCall(command.text);
  return asksCluster(command) || isStatusQuery(command) || (PROBES.has(program) && isReadOnly(command));
}

/** Whether the command only looks, or prepares its shell. */
export function changesNothing(command: Pick<Command, "text">): boolean {
  const { text } = command;
  const isAssignment = /^\w+=[^\s(]*$/.test(text);
  const isLogin = shellsAfter({ command: text, shells: [] }).length > 0;
  return isAssignment || isLogin || isLogout(text) || isReadOnly(command) || isStatusQuery(command);
}

/** Whether the command's exit code is only an answer, such as "not running". */
export function isStatusQuery({ text }: Pick<Command, "text">): boolean {
  if (/[;&]/.test(text)) return false;

  const [program = "", action] = leadingCall(text);
  return program === "systemctl" ? action === "status" : ["pgrep", "pidof", "journalctl"].includes(program);
}

function asksCluster(command: Pick<Command, "text">): boolean {
  const { text } = command;
  const callsClient = argumentsOf(["curl", ...READING_SUBCOMMANDS.keys()], text).length > 0;
  return callsClient && isReadOnly(command) && !runsScript(text) && !text.includes("snapshot status");
}

/** Whether the command is one call that only looks, or a pipeline that begins with one. */
export function isReadOnly({ text }: Pick<Command, "text">): boolean {
  const [statement, ...others] = parseCommand(text).commands;
  const call = statement?.command.type === "Pipeline" ? statement.command.commands[0] : statement?.command;
  if (call?.type !== "Command" || others.length > 0 || feedsChange(text)) return false;

  const words = wordsOf(call);
  const programIndex = words.findIndex((word) => word !== "sudo" && word !== "-E" && !/^\w+=/.test(word));
  const [program = "", ...args] = words.slice(programIndex);

  if (program === "ssh") return !/[;&>]/.test(text) && isReadOnly({ text: sshOperands(args).slice(1).join(" ") });

  const verb = readingVerbOf(posix.basename(program), args);
  if (verb === undefined) return false;

  // These characters may chain another command or redirect to a file, also in quotes.
  const verbIndex = Math.max(0, text.indexOf(verb));
  return !/[;&>]/.test(text.slice(verbIndex));
}

/** Whether a later part of the pipeline may act on the output. */
function feedsChange(text: string): boolean {
  const [, ...laterParts] = text.split(/ \|+\s/);
  return laterParts.some((part) => !FILTERS.has(leadingCall(part.trim())[0] ?? ""));
}

/** The program or subcommand by which a call is known to only look. */
function readingVerbOf(program: string, args: readonly string[]): string | undefined {
  if (READING_PROGRAMS.has(program)) return program;
  if (program === "curl") return args.some((word) => HEALTH_URL.test(word)) ? program : undefined;
  return READING_SUBCOMMANDS.get(program)?.find((subcommand) => hasSubcommand(args, subcommand));
}
