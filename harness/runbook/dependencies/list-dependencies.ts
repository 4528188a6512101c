/** Lists a runbook's dependencies, and whether each is certainly needed. The survey and `capture` use this list. */
import { posix } from "node:path";
import type { Snippet } from "../commands/snippet.ts";
import { isInteractive } from "../commands/interactive.ts";
import { DEFAULT_REPOSITORY_PATH, expandMachineNames, WORKSTATION_ROLE, type RunEnv } from "../run-env.ts";
import { wordsOf } from "../commands/calls.ts";
import { isFailureIgnored, mayFail } from "../commands/failure.ts";
import { functionsIn, lookedUpBy } from "../commands/flow.ts";
import { programOf, redirectedFilesOf, type ProgramCall } from "../commands/list-calls.ts";
import { hostOfUrl, type Dependency, type LocatedDependency } from "./dependency.ts";
import { isGuarded } from "./guards.ts";
import { dependenciesOfCall, type CallDependency } from "./of-call.ts";
import { mayProvide, setsPath } from "./providers.ts";

interface DependencyContext {
  readonly env: RunEnv;
  /** Further names and addresses, each with its machine. */
  readonly hosts: Readonly<Record<string, string>>;
  readonly snippet: Snippet;
  /** The earlier snippets, and this one. They may provide what the machines lack. */
  readonly snippets: readonly Snippet[];
}

/**
 * Lists a dependency once for each machine or role that needs it.
 * @param hosts further names and addresses, each with its machine.
 */
export function listDependencies(
  allSnippets: readonly Snippet[],
  env: RunEnv,
  hosts: DependencyContext["hosts"],
): readonly LocatedDependency[] {
  const dependencies = allSnippets.flatMap((snippet, index) => {
    const context = { env, hosts, snippet, snippets: allSnippets.slice(0, index + 1) };
    return snippet.calls.filter(({ isReached }) => isReached).flatMap((call) => dependenciesAt(call, context));
  });

  return dependencies.flatMap((dependency) => {
    if (dependency.machine === undefined) return dependency;
    return expandMachineNames(dependency.machine, env).map((machine) => ({ ...dependency, machine }));
  });
}

/** @param candidates what the call may need. */
export function dependenciesAt(
  call: ProgramCall,
  context: DependencyContext,
  candidates: readonly CallDependency[] = dependenciesOfCall(call),
): readonly LocatedDependency[] {
  const { file, form, isInContainer, part } = context.snippet;
  if (isInContainer === true || isInteractive(call) || runsOtherCode(call, context)) return [];

  const location = { file, line: call.line, part, form, machine: machineOf(call, context) };
  const open = candidates.filter((dependency) => !isMet(dependency, call, context));

  return open.map((dependency) => {
    const mayBeProvided = hasProvider(dependency, call, context);
    return {
      kind: dependency.kind,
      name: dependency.name,
      ...(dependency.credential && { credential: dependency.credential }),
      searchPath: searchPathOf(call, context),
      ...location,
      isOutputUsed: isOutputUsed(call),
      mayBeProvided,
      isCertain: !mayBeProvided && isRequired(dependency, call, context),
    };
  });
}

/** `ssh`, `sudo -i` and a script may start a login shell, which has a PATH of its own. */
function searchPathOf(call: ProgramCall, { env, snippet }: DependencyContext): Dependency["searchPath"] {
  const [first, second] = call.node.type === "Command" ? wordsOf(call.node) : [];
  const [program] = call.words;
  // A platform of its own may have a sudo of its own.
  if (first === "sudo" && second === program && env.inventory?.origin === "site") return "sudo";

  const isInOtherShell = snippet.machine === undefined || call.parents.some(({ type }) => type === "Command");
  return snippet.form === "markdown" && !isInOtherShell && first === program ? "shell" : undefined;
}

function isOutputUsed(call: ProgramCall): boolean {
  const isConnected = call.parents.some((parent) =>
    parent.type === "Pipeline"
      ? parent.commands.length > 1
      : ["CommandExpansion", "ProcessSubstitution"].includes(parent.type),
  );
  // The target of `2>&1` is a number.
  return isConnected || redirectedFilesOf(call).some((target) => !/^(?:\d|\/dev\/null)$/.test(target));
}

function isStub(call: ProgramCall, env: RunEnv): boolean {
  return env.inventory?.stubs.some((stub) => stub === programOf(call) || stub === call.words[0]) === true;
}

/** A function or a stub does not do what its name says. */
function runsOtherCode(call: ProgramCall, { env, snippets }: DependencyContext): boolean {
  const [program = ""] = call.words;
  if (call.isFunction || isStub(call, env)) return true;
  return program !== "" && snippets.some(({ text }) => text.includes(program) && functionsIn(text).has(program));
}

/** Whether the drill or the code itself sees to it, so that the machines need not have it beforehand. */
function isMet(
  { kind, name }: Dependency,
  call: ProgramCall,
  { env, hosts, snippet, snippets }: DependencyContext,
): boolean {
  if (kind === "host") return isReachable(name, env, hosts);
  // The download proxy decides when the step runs, and its refusal has the fix.
  if (kind === "url") return env.inventory?.canDownload === true || isReachable(hostOfUrl(name), env, hosts);

  if (name === "etcdctl" && bringsEtcdctl(snippet, env)) return true;

  const isRelative = !posix.isAbsolute(name) && (kind === "file" || name.includes("/"));
  if (isRelative) return snippet.hasFile?.(posix.normalize(name)) === true;

  const { repositoryPath = DEFAULT_REPOSITORY_PATH } = env;
  if (name.startsWith(`${repositoryPath}/`)) {
    // Code gets there only when it starts.
    if (snippet.form === "code" || snippet.hasFile?.(name) === true) return true;
  }

  // Code that looks for a program has a fallback if it is missing.
  const isLookedUp = (other: ProgramCall): boolean => lookedUpBy(other.node).includes(name);
  return kind === "program" && !call.isCertain && snippets.some(({ calls }) => calls.some(isLookedUp));
}

function isReachable(host: string, { allowOutside }: RunEnv, hosts: DependencyContext["hosts"]): boolean {
  return Object.hasOwn(hosts, host) || (allowOutside === true && host.includes("."));
}

/** Drillbook's own snapshot finds etcdctl wherever the site has put it. */
function bringsEtcdctl({ isSnapshot }: Snippet, { inventory }: RunEnv): boolean {
  return isSnapshot === true && inventory?.origin === "site";
}

/** Whether the call must run, and cannot do without it. */
function isRequired(dependency: CallDependency, call: ProgramCall, context: DependencyContext): boolean {
  const { snippet } = context;
  if (!call.isCertain || snippet.mayFail === true || mayFail(call) || mayLeaveDrill(dependency, call, context)) {
    return false;
  }

  if (isGuarded(dependency, call, snippet)) return false;

  return dependency.isOftenOptional !== true || !isFailureIgnored(call, snippet.calls, snippet.form === "markdown");
}

/** Whether the call may be about a machine that is not the drill's, or that has another name. */
function mayLeaveDrill({ kind }: Dependency, call: ProgramCall, context: DependencyContext): boolean {
  const isRenamed = kind === "host" && /hostname[= ]|proxy|\s-[FJ]/i.test(call.text);
  if (isRenamed || context.env.allowOutside !== true) return isRenamed;

  return kind === "host" || kind === "user" || (call.host !== undefined && machineOf(call, context) === undefined);
}

function hasProvider(
  dependency: Dependency,
  call: ProgramCall,
  { env, snippet, snippets }: DependencyContext,
): boolean {
  const isName = dependency.kind === "host" || dependency.kind === "url";
  const hasEffect = (earlier: ProgramCall): boolean => !isStub(earlier, env) || redirectedFilesOf(earlier).length > 0;

  return snippets.some((other) => {
    if (other.isOpaque === true && !isName) return true;

    // In `PATH=/opt/bin tool`, the call provides for itself.
    const earlierCalls = other === snippet ? other.calls.slice(0, other.calls.indexOf(call)) : other.calls;
    const setsOwnPath = other === snippet && dependency.kind === "program" && setsPath(call);
    return setsOwnPath || earlierCalls.filter(hasEffect).some((earlier) => mayProvide(earlier, other, dependency));
  });
}

/** The drill's name for the machine on which a call runs. Undefined if only a run can tell. */
function machineOf({ host }: ProgramCall, { env, hosts, snippet }: DependencyContext): string | undefined {
  if (host === undefined) return snippet.machine;
  if (Object.hasOwn(hosts, host)) return hosts[host];
  return env.inventory?.hosts.get(host) ?? [WORKSTATION_ROLE, ...env.nodes].find((name) => name === host);
}
