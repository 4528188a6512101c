/** Finds a runbook's errors and notes, alike for Markdown and for code. They never keep a drill from starting. */
import type { Diagnostic } from "../../core/index.ts";
import { fetchHelpTexts, type Drill } from "../../drill/phases/index.ts";
import { checkCommands } from "../../analysis/measure/index.ts";
import {
  dependsOnVersion,
  findEtcdCalls,
  findTypographicCharacters,
  hintAtMissingFences,
  lint,
  type DrillFacts,
  type EtcdCall,
} from "../../runbook/lint/index.ts";
import {
  callsIn,
  findMissingImports,
  blockOf,
  ignoredLinesOf,
  pageOf,
  snippetsOf,
  type Code,
  type PlannedCommand,
  type RunbookSource,
} from "../../runbook/index.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import { programsMissingInVersion } from "../../sandbox/cluster/index.ts";
import { STORES } from "../../sandbox/store/index.ts";
import { pinnedEtcdVersion, refuseUnavailableEtcd, type EtcdFinder } from "./find-etcd.ts";
import type { Project } from "./project.ts";

export interface Mistakes {
  readonly mistakes: readonly Diagnostic[];
  readonly callsEtcd: boolean;
  /** The version of etcd against which flags were checked. Null if it is not installed, or never called. */
  readonly checkedWith: string | null;
}

/** Checks the text, except for comments and what the plan skips. The commands that the plan runs have its values. */
export async function findMistakesInMarkdown(
  source: RunbookSource,
  plannedCommands: readonly PlannedCommand[],
  drill: Drill | null,
  findEtcd: EtcdFinder,
): Promise<Mistakes> {
  const { file, text } = source;
  const ownCommands = plannedCommands.filter(({ isOwnText }) => isOwnText);
  const plannedByLine = new Map(ownCommands.map(({ command, line }) => [line, command]));

  const blocks = withinLimits(file, () => pageOf(source));
  const commands = blocks.flatMap((block) => block.commands);
  const etcdCalls = withinLimits(file, () => {
    const calls = commands.flatMap(({ line, text: written }) =>
      callsIn({ line, text: plannedByLine.get(line) ?? written }),
    );
    return findEtcdCalls({ file, calls });
  });
  const mistakes = withinLimits(file, () => [
    ...lint(text, file, blocks, plannedCommands, factsOf(drill)),
    ...findTypographicCharacters(file, commands),
    ...hintAtMissingFences(source, blocks, plannedCommands),
  ]);

  const isIgnored = withinLimits(file, () => ignoredLinesOf(source, plannedCommands));
  const isReported = ({ line }: { readonly line: number }): boolean => !isIgnored(line);
  return withUnknownCommands(mistakes.filter(isReported), etcdCalls.filter(isReported), drill, findEtcd);
}

/** Also checks the files that a playbook includes, if they may be printed. */
export async function findMistakesInCode(
  code: Code,
  project: Project,
  drill: Drill | null,
  findEtcd: EtcdFinder,
): Promise<Mistakes> {
  const { file, text } = code;
  const snippets = withinLimits(file, () => snippetsOf(code, "recovery"));
  const etcdCalls = withinLimits(file, () => snippets.flatMap(findEtcdCalls));
  const mistakes = withinLimits(file, () => [
    ...lint(text, file, [blockOf(code)], [], factsOf(drill)),
    ...snippets.flatMap(({ calls, file: ownFile, text: script }) => {
      // A playbook's task has no line of its own in a snippet, but its calls do.
      const line = code.form === "playbook" ? (calls[0]?.line ?? 1) : 1;
      return findTypographicCharacters(ownFile, [{ line, text: script }]);
    }),
    ...findMissingImports(code),
  ]);

  const mayPrint = (location: { readonly file: string }): boolean =>
    location.file === file || project.isPublic(location.file);
  return withUnknownCommands(mistakes.filter(mayPrint), etcdCalls.filter(mayPrint), drill, findEtcd);
}

/** By the fault's id. Other faults may destroy data too, but leave its files in place. */
const DELETED_BY_FAULT: Readonly<Record<string, DrillFacts["deletesAll"]>> = {
  "data-loss": "data",
  "disk-loss": "data",
  "machine-loss": "machines",
};

function factsOf(drill: Drill | null): DrillFacts | undefined {
  if (drill === null) return undefined;

  const { fault, platform } = drill;
  return {
    memberCount: platform.members.length,
    hasApiServers: platform.workloadKind === "objects",
    deletesAll: fault.destroysAllData === true ? DELETED_BY_FAULT[fault.id] : undefined,
    sparesQuorum: fault.sparesQuorum === true,
    etcdVersion: platform.site?.install === undefined ? pinnedEtcdVersion(platform) : null,
  };
}

/** Adds the subcommands and flags that this version of etcd does not know. */
async function withUnknownCommands(
  mistakes: readonly Diagnostic[],
  calls: readonly EtcdCall[],
  drill: Drill | null,
  findEtcd: EtcdFinder,
): Promise<Mistakes> {
  await refuseUnavailableEtcd(drill?.platform);

  const { cliSyntax } = STORES.etcd;
  // Only the machines of a site with `install` have its etcd.
  const hasInstaller = drill?.platform.site?.install !== undefined;
  const installed = calls.length === 0 || hasInstaller ? [] : await findEtcd(drill?.platform);
  const paths = Object.fromEntries(installed.map(({ name, path }) => [name, path]));

  // Only a drill says which version of etcd the runbook is for.
  const checkable = drill === null ? calls.filter((call) => !dependsOnVersion(call)) : calls;

  // A function's calls are listed again if it runs both in a branch and outside.
  const distinctCalls = new Map(checkable.map((call) => [JSON.stringify(call), call]));
  const commands = [...distinctCalls.values()].map((call) => ({ ...call, step: "", text: "", parseError: null }));
  const helpEntries = await fetchHelpTexts({ commands, steps: 0 }, cliSyntax, paths, {
    nowMs: () => 0,
    signal: new AbortController().signal,
  });

  const { unknown } = checkCommands(helpEntries);
  const unknownCommands = commands.flatMap((call) => {
    const { file, line, severity } = call;
    const notes = unknown.filter(({ command }) => command === call);
    return notes.map(({ text }) => ({ rule: "unknown-command", severity, file, line, message: `${text}.` }));
  });

  const missingPrograms = findMissingPrograms(commands, drill);

  return {
    mistakes: [...mistakes, ...unknownCommands, ...missingPrograms].sort(
      (a, b) => a.file.localeCompare(b.file) || a.line - b.line,
    ),
    callsEtcd: calls.length > 0,
    checkedWith: installed[0]?.version ?? null,
  };
}

/** Finds the calls of a program that the drill's version of etcd does not have. */
function findMissingPrograms(calls: readonly EtcdCall[], drill: Drill | null): readonly Diagnostic[] {
  if (drill === null) return [];

  const missing = programsMissingInVersion(drill.platform);
  return calls
    .filter(({ program }) => missing.includes(program))
    .map(({ file, line, program, severity }) => ({
      rule: "unknown-command",
      severity,
      file,
      line,
      message: `etcd ${pinnedEtcdVersion(drill.platform)} has no ${program}: use etcdctl.`,
    }));
}
