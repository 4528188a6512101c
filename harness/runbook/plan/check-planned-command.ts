/** Checks that the plan gives a command what it needs: values, variables, and an entry that fits it. */
import { LOAD_BALANCER_VARIABLE, needsClientCertificate } from "../../sandbox/cluster/index.ts";
import { ROLE_VARIABLE, variablePrefix } from "../../sandbox/store/index.ts";
import type { Snippet } from "../commands/snippet.ts";
import { asksForHelp, flagValuesOf, hasSubcommand } from "../commands/calls.ts";
import { programOf, type ProgramCall } from "../commands/list-calls.ts";
import { usesSnapshot } from "../commands/snapshots.ts";
import { parseCommand, PLACEHOLDER } from "../commands/split.ts";
import { definesAlias, isDeleting, runsScript } from "../commands/traits.ts";
import { blanksIn } from "./blanks.ts";
import type { RunbookSource } from "./plan-file.ts";
import { ask, type QuestionLocation, type Question } from "./question.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { sourcedFilesOf } from "./sourced-files.ts";
import { ETCDCTL_VARIABLES, etcdctlFlagOf } from "./steps.ts";
import { findUnsetVariables, isListed, isSetByShell, OWN_VARIABLE, hiddenValueNames } from "./values.ts";
import type { RunEnv } from "../run-env.ts";

const DEFAULT_ENDPOINT = "127.0.0.1:2379";

/** A command that the plan runs, without its comments. */
export interface CommandInContext {
  readonly planned: PlannedCommand;
  readonly snippet: Snippet;
  readonly location: QuestionLocation;
  /** The command before the values were put in. */
  readonly written: string;
  readonly earlier: readonly PlannedCommand[];
  readonly source: RunbookSource;
}

export function* checkPlannedCommand(inContext: CommandInContext, env: RunEnv | null): Iterable<Question> {
  yield* checkPlaceholders(inContext, env);
  yield* checkBlanks(inContext);
  yield* checkVariables(inContext, env);
  yield* checkEntry(inContext);

  const [error] = parseCommand(inContext.planned.command).errors ?? [];
  if (error !== undefined) {
    yield { ...ask("syntax", inContext.location, { quote: error.message }), severity: "warning" };
  }

  if (env?.files !== undefined) yield* checkEtcdctlVariables(inContext, env);
}

function* checkPlaceholders(inContext: CommandInContext, env: RunEnv | null): Iterable<Question> {
  const { location, planned, source, written } = inContext;

  for (const [placeholder] of planned.command.matchAll(PLACEHOLDER)) {
    const variable = placeholder.slice(2, -2);
    if (hiddenValueNames(source).includes(variable)) continue;

    const isMachineVariable = ROLE_VARIABLE.test(variable) && !written.includes(placeholder);

    if (isMachineVariable) {
      yield* checkMachineVariable(variable, inContext, env);
    } else if (!Object.hasOwn(source.plan.values ?? {}, placeholder)) {
      yield ask("placeholder", location, { subject: placeholder });
    }
  }
}

function* checkBlanks({ location, snippet, source, written }: CommandInContext): Iterable<Question> {
  for (const subject of snippet.calls.flatMap(blanksIn)) {
    // A blank that the command did not have before is part of a value.
    const isOpen = written.includes(subject) && !Object.hasOwn(source.plan.values ?? {}, subject);
    if (isOpen) yield ask("placeholder", location, { subject });
  }
}

function* checkMachineVariable(
  variable: string,
  { location, planned }: CommandInContext,
  env: RunEnv | null,
): Iterable<Question> {
  const name = ROLE_VARIABLE.exec(variable)?.[1];
  if (env === null || name === undefined || OWN_VARIABLE.test(variable)) return;

  if (variable === LOAD_BALANCER_VARIABLE) {
    if (env.hasLoadBalancer !== true) yield ask("no-load-balancer", location);
    return;
  }

  const known = [...env.roles[planned.part], ...env.nodes].map(variablePrefix);
  if (!known.includes(name)) yield ask("unknown-machine-in-variable", location, { subject: variable, name, known });
}

function* checkVariables(
  { earlier, location, planned, source, written }: CommandInContext,
  env: RunEnv | null,
): Iterable<Question> {
  for (const name of findUnsetVariables(planned, earlier)) {
    const isFromPlan = !planned.isOwnText || !new RegExp(String.raw`\$\{?${name}\b`).test(written);
    const isSetByDrill = isFromPlan && OWN_VARIABLE.test(name);

    if (!isSetByShell(name) && !isSetByDrill && !isListed(name, source)) {
      const sourced = sourcedFilesOf(planned, earlier, env);
      if (sourced.assigned.has(name)) continue;

      const question = ask("unset-variable", location, { subject: name });
      const hasInstaller = env?.inventory?.hasInstaller === true;
      const setter = sourced.hasAny ? "a sourced file" : "a profile that your installer writes";
      const message = `Nothing sets $${name}, unless ${setter} does.`;
      yield sourced.hasAny || hasInstaller ? { ...question, severity: "warning", message } : question;
    }
  }
}

function* checkEntry({
  location,
  planned: { command, entry },
  written: subject,
}: CommandInContext): Iterable<Question> {
  const { readOnly = false, retry } = entry;

  if (readOnly && isDeleting(command)) yield ask("not-read-only", location, { subject });
  if (definesAlias(command)) yield ask("alias", location, { subject });
  if (retry !== undefined && (!readOnly || runsScript(command))) yield ask("cannot-retry", location, { subject });
}

/** etcdctl needs its certificates, and exits if it gets both a flag and its variable (etcd's pkg/flags). */
function* checkEtcdctlVariables(
  { earlier, location, planned, snippet, source }: CommandInContext,
  env: RunEnv,
): Iterable<Question> {
  const calls = snippet.calls.filter((call) => programOf(call) === "etcdctl");
  if (calls.length === 0) return;

  const script = [...earlier, planned].map(({ command }) => command).join("\n");
  const { exported } = sourcedFilesOf(planned, earlier, env);
  const hasVariable = (name: string): boolean =>
    script.includes(`${name}=`) || isListed(name, source) || exported.has(name);

  const hasCertificate =
    hasVariable("ETCDCTL_CERT") || script.includes("etcdctl.env") || /--cert\b/.test(planned.command);
  const hasEndpointsVariable = hasVariable("ETCDCTL_ENDPOINTS");
  const tlsCalls = calls.filter((call) => hasEndpointsVariable || !callsPlainLoopback(call, env));
  const hasAuthority = needsClientCertificate(env.member ?? {});
  // An installer may put the certificates into a profile, or into a script around etcdctl.
  const isKnown = env.inventory?.hasInstaller !== true;
  if (isKnown && hasAuthority && tlsCalls.some(needsCertificate) && !hasCertificate) {
    yield ask("no-certificates", location, { subject: "ETCDCTL_*" });
  }

  const flags = new Set(calls.flatMap(({ words }) => words.map((word) => word.split("=")[0])));
  for (const variable of ETCDCTL_VARIABLES) {
    const flag = etcdctlFlagOf(variable);
    // A runbook that names the variable may unset it.
    const isSet = isListed(variable, source) && !script.includes(variable);
    if (isSet && flags.has(flag)) yield ask("flag-and-variable", location, { subject: variable, name: flag });
  }
}

function callsPlainLoopback({ words }: ProgramCall, env: RunEnv): boolean {
  const given = flagValuesOf("--endpoints", words);
  const endpoints = given.length > 0 ? given : [DEFAULT_ENDPOINT];
  return endpoints.every((endpoint) => isPlainLoopback(endpoint, env));
}

/** Whether a member serves an endpoint such as `127.0.0.1:2379` to its own machine without TLS. */
function isPlainLoopback(endpoint: string, { inventory }: RunEnv): boolean {
  const port = /^(?:http:\/\/)?(?:127\.0\.0\.1|localhost):(\d+)$/.exec(endpoint)?.[1];
  return port !== undefined && inventory?.plainLoopbackPorts.includes(port) === true;
}

/** A program at another path may be a wrapper, and another machine's shell may have its own variables. */
function needsCertificate({ host, text, words }: ProgramCall): boolean {
  const isOffline = usesSnapshot("restore", text) || hasSubcommand(words, "snapshot status", "version", "--version");
  return words[0] === "etcdctl" && host === undefined && !isOffline && !asksForHelp(words);
}
