/** In the worker: loads and validates all inputs of a run, before anything starts. */
import { existsSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { definePlatform, refuseUnfitForInstall, withSnapFiles, withVersions } from "../../sandbox/cluster/index.ts";
import {
  badInput,
  warningList,
  listDiagnostics,
  withSeverity,
  PROGRAM,
  shellJoin,
  runSecrets,
  unknownName,
  type Diagnostic,
  type DrillError,
} from "../../core/index.ts";
import type { Original } from "../../drill/debug/draft.ts";
import {
  bindCode,
  bindRunbook,
  controlSpec,
  drillName,
  drillPlan,
  drillWithRunbook,
  loadDrillCode,
  runbookKindOf,
  runEnvOf,
  selectableMembersOf,
  withSiteFiles,
  type Drill,
} from "../../drill/phases/index.ts";
import type { RunbookKind } from "../../ledger/index.ts";
import { addSecretsOf, readSource, requireSecrets, stepsOf, type Runbook } from "../../runbook/index.ts";
import { shortenPath } from "../load/catalogue.ts";
import { loadDrill, runbookFileOf } from "../load/load-scenario.ts";
import type { LoadScriptFile } from "./messages.ts";
import type { RunRequest } from "../request.ts";
import { withinLimits } from "../load/within-limits.ts";

/** The validated inputs of a run. */
export interface PreparedRun {
  /** The drill, adjusted to the runbook that this run follows. */
  readonly drill: Drill;
  readonly runbookKind: RunbookKind;
  /** The parsed runbook, or null if the cluster must recover by itself. */
  readonly runbook: Runbook | null;
  readonly load: LoadScriptFile | null;
  /** Set if the runbook is Markdown. */
  readonly original?: Original;
  /** Reads the runbook again, after an edit. @throws DrillError `usage` if this run cannot go on with it. */
  readonly reload: () => Runbook;
  /** Lists the files for the workstation again, after an edit. */
  readonly listFiles: () => Drill["trackedFiles"];
}

interface LoadedRunbook extends Pick<PreparedRun, "drill" | "original"> {
  readonly runbook: Runbook;
}

/**
 * Loads the requested drill and maps its runbook to the drill's machines.
 * @throws MultipleCasesError if the request names a folder with several drills.
 * @throws DrillError `usage` if the drill fails to load, and for a control that does not apply, a missing k6
 * script or an unusable runbook.
 */
export async function prepareRun(request: RunRequest): Promise<PreparedRun> {
  const drillWithData = withRequestedData(await loadDrill(request.drill), request);
  refuseUnfitForInstall(drillWithData.platform, { checkUpgrade: request.upgrade, versions: request.with });

  const loadedDrill = withRequestedUpgrade(drillWithData, request);
  refuseDataForNewCluster(loadedDrill);

  const platform = withVersions(withSnapFiles(loadedDrill.platform, request.with), request.with);
  const declaredDrill = { ...withRequestedMember(loadedDrill, request), platform, file: request.drill.file };
  const isCustomRecovery = request.runbook !== undefined || request.practice === true;
  const runbookKind = runbookKindOf(declaredDrill, request.runbookKind, isCustomRecovery);
  const drill = withFilesOfSite(drillWithRunbook(declaredDrill, runbookKind), request);

  // This throws if the control does not apply.
  controlSpec(drill, request.control, request.pastRecovery);
  const load = findLoadScript(drill, request);

  if (drill.runbook === null && isCustomRecovery) {
    const consequence = request.practice ? "nothing to practise" : "no runbook for --runbook to replace";
    throw badInput(`${drillName(drill)} heals by itself: it has ${consequence}.`);
  }

  const loadForRequest = request.practice ? loadBackup : loadRunbook;
  const loaded = drill.runbook === null ? { drill, runbook: null } : loadForRequest(drill, request);
  return {
    ...loaded,
    runbookKind,
    load,
    reload: () => reloadRunbook(withFilesOfSite(drill, request), loaded.drill, request),
    listFiles: () => withFilesOfSite(drill, request).trackedFiles,
  };
}

/** Only the application must return to a new cluster, so the recovery time would not depend on the generated data. */
function refuseDataForNewCluster({ fault, platform }: Drill): void {
  if (!fault.replacesCluster || !platform.data?.gigabytes) return;

  throw badInput(
    `${fault.name} replaces the cluster, and your runbook need not restore generated data. Run this drill without a data size.`,
  );
}

function withFilesOfSite(drill: Drill, request: RunRequest): Drill {
  const ownFile = drill.runbook === null ? request.drill.file : runbookFileOf(request.drill, drill);
  return withSiteFiles(drill, request.runbook ?? ownFile, (path) => shortenPath(path, process.cwd()));
}

function reloadRunbook(declaredDrill: Drill, runningDrill: Drill, request: RunRequest): Runbook {
  const { drill, runbook } = loadRunbook(declaredDrill, request, "the drill stays paused");
  requireSecrets(runbook);
  addSecretsOf(runbook, runSecrets);

  const promises = ["objectives", "membership", "mayDelete", "recoveryPoint"] as const;
  if (promises.every((name) => isDeepStrictEqual(drill[name], runningDrill[name]))) return runbook;
  throw badInput(
    "You cannot change the plan's promises or its recovery point during a run. Undo that edit, or stop and run again.",
  );
}

/** For `practice`: only what runs before the fault. The drill's runbook need not be written yet. */
function loadBackup(drill: Drill, request: RunRequest): LoadedRunbook {
  const loaded = loadRunbook(drill, request);
  const code = loaded.runbook.code?.filter(({ part }) => part === "preparation") ?? [];
  const dependencies = loaded.runbook.dependencies?.filter(({ part }) => part === "preparation") ?? [];
  return {
    ...loaded,
    runbook: { ...loaded.runbook, code, dependencies, steps: stepsOf(loaded.runbook, "preparation") },
  };
}

function loadRunbook(drill: Drill, request: RunRequest, consequence = "nothing was started"): LoadedRunbook {
  const unusableRunbook = (lines: readonly string[]): DrillError =>
    badInput(`The runbook has problems that you need to resolve first; ${consequence}.\n${lines.join("\n")}`);

  const file = request.runbook ?? runbookFileOf(request.drill, drill);
  const formatPath = (path: string): string => shortenPath(path, process.cwd());

  const drillSource = { drillFile: request.drill.file, formatPath };
  const {
    code,
    diagnostics,
    env: runEnv,
  } = withinLimits(formatPath(file), () => loadDrillCode(drill, file, runEnvOf(drill), drillSource));
  const questions = withSeverity(diagnostics, "question");

  const isRecoveryCode = code.at(-1)?.part === "recovery";
  const isUnwritten = request.practice === true && !existsSync(file);
  if (isRecoveryCode || isUnwritten) {
    if (questions.length > 0) throw unusableRunbook(listOpen(diagnostics));
    return bindCode({ drill }, code, runEnv);
  }

  const source = readSource(file, formatPath);
  const plan = withinLimits(source.file, () => drillPlan(drill, source, runEnv));
  if (questions.length + plan.questions.length === 0) {
    return {
      ...bindCode(bindRunbook(drill, source, plan, runEnv), code, runEnv),
      original: { source, plannedCommands: plan.plannedCommands },
    };
  }

  const command = `${PROGRAM} read ${shellJoin([relative(".", file), "--drill", drillName(drill)])}`;
  if (source.planText === null) {
    throw unusableRunbook([`  ${source.file} has no plan. To draft ${source.planFile}: ${command} --write`]);
  }

  const open = listOpen([...diagnostics, ...plan.questions, ...plan.warnings]);
  throw unusableRunbook([...open, `To see the plan: ${command}`]);
}

/** With the warnings, the user can fix everything at once, and need not start a cluster to learn of the rest. */
function listOpen(diagnostics: readonly Diagnostic[]): readonly string[] {
  return [
    ...listDiagnostics(withSeverity(diagnostics, "question")),
    ...warningList(withSeverity(diagnostics, "warning")),
  ];
}

function withRequestedMember(drill: Drill, { member }: RunRequest): Drill {
  if (member === undefined) return drill;

  const members = selectableMembersOf(drill);
  if (members.length === 0) {
    throw badInput(`--member needs a fault with targets: "one", which ${drillName(drill)} does not have.`);
  }
  if (members.includes(member)) return { ...drill, chosenMember: member };

  const { site } = drill.platform;
  const host = site?.installation && site.hosts.find(({ name, isSpare }) => name === member && !isSpare);
  if (host !== undefined) {
    throw badInput(`${host.place}: your installer puts no member on ${member}. Mark this host with \`spare: true\`.`);
  }
  throw badInput(`--member: ${unknownName("member", member, members)}`);
}

function withRequestedData(drill: Drill, { data: snapshot, size: gigabytes }: RunRequest): Drill {
  if (snapshot === undefined && gigabytes === undefined) return drill;
  if (drill.platform.data !== undefined) {
    return { ...drill, platform: definePlatform({ ...drill.platform, data: { snapshot, gigabytes } }) };
  }
  throw badInput(
    `The platform ${drill.platform.name} cannot start with existing data. --data works on etcd(), and --size on etcd() and kind().`,
  );
}

function withRequestedUpgrade(drill: Drill, { upgrade }: RunRequest): Drill {
  if (upgrade !== true) return drill;
  if (drill.platform.member.upgrade !== undefined) return { ...drill, checkUpgrade: true };

  throw badInput(
    `The platform ${drill.platform.name} cannot be upgraded in a drill. --upgrade works on etcd(). To check only some drills, give them checkUpgrade: true.`,
  );
}

/** Finds the run's k6 script, if any. A control run gets none, so that k6 cannot affect its outcome. */
function findLoadScript({ load }: Drill, { control, drill, load: loadFile }: RunRequest): LoadScriptFile | null {
  const path = loadFile ?? (load === undefined ? null : join(dirname(drill.file), load.k6));
  if (path === null || control !== "none") return null;

  const shownPath = shortenPath(path, process.cwd());
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === true) return { path, displayPath: shownPath };
  throw badInput(`There is no k6 script ${shownPath}; nothing was started.`);
}
