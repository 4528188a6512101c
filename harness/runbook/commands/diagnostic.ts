/** Recognizes diagnostic commands, which only read state. Used for advice, never to decide what runs. */
import { posix } from "node:path";
import { argumentsOf, hasSubcommand, leadingCall, sshOperands, wordsOf } from "./calls.ts";
import { parseCommand, type Command } from "./split.ts";
import { runsScript } from "./traits.ts";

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
const FILTERS = new Set("grep egrep awk sed cut jq head tail sort uniq wc tr column echo true".split(" "));
const HEALTH_URL = /\/(?:healthz?|readyz|livez)\b/;

/** Whether the command asks the cluster or a machine how it is, and so may fail in an outage. */
export function isDiagnosticCommand(command: Pick<Command, "text">): boolean {
  const [program = ""] = leadingCall(command.text);
  return asksCluster(command) || isStatusQuery(command) || (PROBES.has(program) && isReadOnly(command));
}

/** Whether the command's exit code is only an answer, such as "not running". */
function isStatusQuery({ text }: Pick<Command, "text">): boolean {
  if (/[;&]/.test(text)) return false;

  const [program = "", action] = leadingCall(text);
  return program === "systemctl" ? action === "status" : ["pgrep", "pidof", "journalctl"].includes(program);
}

function asksCluster(command: Pick<Command, "text">): boolean {
  const { text } = command;
  const callsClient = argumentsOf(["curl", ...READING_SUBCOMMANDS.keys()], text).length > 0;
  return callsClient && isReadOnly(command) && !runsScript(text) && !text.includes("snapshot status");
}

/** Whether the command is one call that only reads state, or a pipeline that begins with one. */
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

/** The program or subcommand by which a call is known to be diagnostic. */
function readingVerbOf(program: string, args: readonly string[]): string | undefined {
  if (READING_PROGRAMS.has(program)) return program;
  if (program === "curl") return args.some((word) => HEALTH_URL.test(word)) ? program : undefined;
  return READING_SUBCOMMANDS.get(program)?.find((subcommand) => hasSubcommand(args, subcommand));
}
