/** Lists a runbook's dependencies, and whether each is certainly needed. Both `read` and the drill use this list. */
import { posix } from "node:path";
import type { RuleContext } from "../check/rule.ts";
import type { Snippet } from "../commands/snippet.ts";
import { isInteractive } from "../check/terminal.ts";
import { DEFAULT_REPOSITORY_PATH } from "../code/code.ts";
import { isFailureIgnored, mayFail } from "../commands/failure.ts";
import { functionsIn, lookedUpBy } from "../commands/flow.ts";
import { programOf, type ProgramCall } from "../commands/list-calls.ts";
import type { RunEnv } from "../plan/values.ts";
import { WORKSTATION_ROLE } from "../runbook.ts";
import { hostOfUrl, type Dependency, type LocatedDependency } from "./dependency.ts";
import { dependenciesOfCall, type CallDependency } from "./of-call.ts";
import { mayProvide, setsPath } from "./providers.ts";

type DependencyContext = Pick<RuleContext, "env" | "hosts" | "snippet" | "snippets">;

/** @param hosts further names and addresses, each with its machine. */
export function listDependencies(
  allSnippets: readonly Snippet[],
  env: RunEnv,
  hosts: RuleContext["hosts"],
): readonly LocatedDependency[] {
  return allSnippets.flatMap((snippet, index) => {
    const context = { env, hosts, snippet, snippets: allSnippets.slice(0, index + 1) };
    return snippet.calls.filter(({ isReached }) => isReached).flatMap((call) => dependenciesAt(call, context));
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
      ...location,
      mayBeProvided,
      isCertain: !mayBeProvided && isRequired(dependency, call, context),
    };
  });
}

/** A function or a stub does not do what its name says. */
function runsOtherCode(call: ProgramCall, { env, snippets }: DependencyContext): boolean {
  const [program = ""] = call.words;
  if (call.isFunction || env.inventory?.stubs.includes(programOf(call)) === true) return true;
  return program !== "" && snippets.some(({ text }) => text.includes(program) && functionsIn(text).has(program));
}

/** Whether the drill or the code itself sees to it, so that the machines need not have it beforehand. */
function isMet(
  { kind, name }: Dependency,
  call: ProgramCall,
  { env, hosts, snippet, snippets }: DependencyContext,
): boolean {
  if (kind === "host" || kind === "url") {
    const host = kind === "url" ? hostOfUrl(name) : name;
    return Object.hasOwn(hosts, host) || (env.allowOutside === true && host.includes("."));
  }

  const isPlacedBySite = env.inventory?.statedPrograms.values().some((programs) => programs?.[name] !== undefined);
  if (snippet.isSnapshot === true && isPlacedBySite === true) return true;

  const isRelative = !posix.isAbsolute(name) && (kind === "file" || name.includes("/"));
  if (isRelative) return snippet.hasFile?.(posix.normalize(name)) === true;

  const { repositoryPath = DEFAULT_REPOSITORY_PATH } = env;
  if (name.startsWith(`${repositoryPath}/`)) {
    // Code gets there only when it starts.
    if (snippet.form === "code" || snippet.hasFile?.(posix.relative(repositoryPath, name)) === true) return true;
  }

  // Code that looks for a program has a fallback if it is missing.
  const isLookedUp = (other: ProgramCall): boolean => lookedUpBy(other.node).includes(name);
  return kind === "program" && !call.isCertain && snippets.some(({ calls }) => calls.some(isLookedUp));
}

/** Whether the call must run, and cannot do without it. */
function isRequired(dependency: CallDependency, call: ProgramCall, context: DependencyContext): boolean {
  const { snippet } = context;
  if (!call.isCertain || snippet.mayFail === true || mayFail(call) || mayLeaveDrill(dependency, call, context)) {
    return false;
  }

  return dependency.isOftenOptional !== true || !isFailureIgnored(call, snippet.calls, snippet.form === "markdown");
}

/** Whether the call may be about a machine that is not the drill's, or that has another name. */
function mayLeaveDrill({ kind }: Dependency, call: ProgramCall, context: DependencyContext): boolean {
  const isRenamed = kind === "host" && /hostname[= ]|proxy|\s-[FJ]/i.test(call.text);
  if (isRenamed || context.env.allowOutside !== true) return isRenamed;

  return kind === "host" || kind === "user" || (call.host !== undefined && machineOf(call, context) === undefined);
}

function hasProvider(dependency: Dependency, call: ProgramCall, { snippet, snippets }: DependencyContext): boolean {
  const isName = dependency.kind === "host" || dependency.kind === "url";

  return snippets.some((other) => {
    if (other.isOpaque === true && !isName) return true;

    // In `PATH=/opt/bin tool`, the call provides for itself.
    const earlierCalls = other === snippet ? other.calls.slice(0, other.calls.indexOf(call)) : other.calls;
    const setsOwnPath = other === snippet && dependency.kind === "program" && setsPath(call);
    return setsOwnPath || earlierCalls.some((earlier) => mayProvide(earlier, other, dependency));
  });
}

/** The drill's name for the machine on which a call runs. Undefined if only a run can tell. */
function machineOf({ host }: ProgramCall, { env, hosts, snippet }: DependencyContext): string | undefined {
  if (host === undefined) return snippet.machine;
  if (Object.hasOwn(hosts, host)) return hosts[host];
  return env.inventory?.hosts.get(host) ?? [WORKSTATION_ROLE, ...env.nodes].find((name) => name === host);
}
