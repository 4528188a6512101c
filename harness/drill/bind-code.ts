/** Fits a runbook or a backup that is code to its drill. */
import { dirname, resolve } from "node:path";
import { requiredCapabilities } from "../cluster/index.ts";
import { millisecondsOf } from "../core/index.ts";
import type { RunbookPart } from "../ledger/index.ts";
import { DOCKER_ONLY } from "../machine/index.ts";
import {
  codeQuestions,
  digestOf,
  expandMachineNames,
  formOf,
  loadCode,
  type BoundCode,
  type Runbook,
  type RunEnv,
} from "../runbook/index.ts";
import type { Drill } from "./drill.ts";

/** The drill's file, and how a path is shown in messages. */
export interface Places {
  readonly drillFile: string;
  readonly formatPath: (path: string) => string;
}

/**
 * Loads the drill's backup, and `runbookFile` unless it is Markdown.
 * @returns the code, and what keeps it from running. @throws DrillError `usage` for a missing file.
 */
export function loadDrillCode(
  drill: Drill,
  runbookFile: string,
  env: RunEnv,
  { drillFile, formatPath }: Places,
): { readonly code: readonly BoundCode[]; readonly questions: readonly string[] } {
  const bind = (part: RunbookPart, path: string, call: Drill["code"]): BoundCode => {
    const code = loadCode(path, formatPath(path), call);
    const hasNames = Object.keys({ ...code.groups, ...code.hosts }).length > 0;
    const groups = Object.entries(hasNames ? (code.groups ?? {}) : { all: "each member" });
    const hostsByGroup = Object.fromEntries(groups.map(([name, on]) => [name, on ? expandMachineNames(on, env) : []]));
    const timeoutMs = code.timeout
      ? millisecondsOf(code.timeout)
      : Math.max(60_000, millisecondsOf(drill.objectives.rto));
    return { ...code, part, case: drill.case, hostsByGroup, timeoutMs };
  };
  const { backup } = drill;
  const code = [
    ...(backup ? [bind("preparation", backup.run ? drillFile : resolve(dirname(drillFile), backup.file), backup)] : []),
    ...(formOf(runbookFile) === null ? [] : [bind("recovery", runbookFile, drill.code)]),
  ];
  // An image has other programs than this computer.
  const seen = requiredCapabilities(drill.platform).some((need) => need in DOCKER_ONLY)
    ? { ...env, hasProgram: undefined }
    : env;
  const questions = code.flatMap((one) => codeQuestions(one, one.part, seen, backup !== undefined));
  if (code[0]?.part === "recovery" && drill.recoveryPoint.kind === "backup")
    questions.push(`  ${formatPath(drillFile)}: The drill needs a backup. Give it "backup".`);
  return { code, questions };
}

/** Adds the code to the Markdown runbook, or makes a runbook of it. */
export function bindCode(
  { drill, runbook: markdown }: { readonly drill: Drill; readonly runbook?: Runbook },
  code: readonly BoundCode[],
  env: RunEnv,
): { readonly drill: Drill; readonly runbook: Runbook } {
  const [backup, own] = [code.find(({ part }) => part === "preparation"), code.at(-1)];
  const { file = "", form = "script", text = "" } = own ?? {};
  const runbook = markdown ?? { file, form, text, sha256: own ? digestOf(own) : "", steps: [], unset: [] };
  const mentions = [
    JSON.stringify(drill.backup),
    drill.backup?.run ?? (backup?.form === "function" && backup.text),
  ].join();
  const needsRoles = env.roles.preparation.some((role) => mentions.toLowerCase().includes(role.replace(/-\d+$/, "")));
  return {
    runbook: { ...runbook, code, changes: [...(markdown?.changes ?? []), ...(drill.mayChange ?? [])] },
    drill: {
      ...drill,
      preparation: drill.preparation ?? (needsRoles ? drill.fault.predictedRoles : null) ?? null,
      // Code may choose its machines itself, so a role without a node matters only once it is used.
      roles: markdown ? drill.roles : (...args) => drill.roles(...args).filter(({ node }) => node !== null),
    },
  };
}
