/** Finds scenarios: folders that define one or more drills. */
import { existsSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { z } from "zod";
import {
  badInput,
  CONFIG_FILE,
  DrillError,
  isInside,
  messageOf,
  namesIn,
  parseInput,
  readTextFile,
  tryOr,
} from "../../core/index.ts";

/** A drill's name and location. */
export interface CatalogueEntry {
  /** The drill's name: `FOLDER`, or `FOLDER.CASE`. `FOLDER` alone stands for all drills in that folder. */
  readonly id: string;
  /** Absolute path of the module that defines the drill (drill.ts or drill.js). */
  readonly file: string;
  /** The error message, if the drill's module failed to load. */
  readonly loadError?: string;
  /** True if loading failed because the drill's definition is invalid, false if its module crashed. */
  readonly isBadInput?: boolean;
}

/** The folder of the built-in drills. It is next to harness/, both in a clone and in the compiled package. */
export const SCENARIOS_DIR: string = fileURLToPath(new URL("../../../scenarios", import.meta.url));

/** A good recovery from each of the main disasters. `list` suggests these drills, and CI runs them for every commit. */
export const STARTER_DRILLS: Readonly<Record<string, string>> = {
  "machines deleted": "etcd-all-machines-lost.forced-once",
  "a member corrupted": "etcd-corrupt-member.damaged-wal",
  "quorum lost": "etcd-quorum-loss",
  "quota full": "etcd-quota-full.compacted",
  "a stale node returns": "microk8s-stale-node.folder-emptied",
};

/** The name of the file that defines a drill: drill.ts in a clone, drill.js in the compiled package. */
export const DRILL_MODULE_NAMES: readonly string[] = ["drill.ts", "drill.js"];

/** Matches a kebab-case name. Drill folders and their cases (the drills within one folder) must have one. */
export const NAME: RegExp = /^[a-z0-9]+(-[a-z0-9]+)*$/;

const CONFIG_SCHEMA = z.strictObject({
  /** The folder of the user's own drills, which has one subfolder for each drill.ts. */
  scenarios: z.string().default("drills"),
  /** Whether the built-in drills appear in `list` and can be selected by name or pattern. */
  builtIn: z.boolean().default(true),
});

/** Returns the folder in which `drillbook history` keeps a record of each run, as `DRILL/RUN.json`. */
export function historyDir(cwd: string): string {
  return join(cwd, "drill-history");
}

/** Reads the project's config, or returns null if there is none. @throws DrillError `usage` if the file is invalid. */
export function readProjectConfig(cwd: string): z.infer<typeof CONFIG_SCHEMA> | null {
  const file = join(cwd, CONFIG_FILE);
  if (!existsSync(file)) return null;

  try {
    return parseInput(CONFIG_FILE, CONFIG_SCHEMA, JSON.parse(readTextFile(file, CONFIG_FILE)));
  } catch (error) {
    throw error instanceof DrillError ? error : badInput(`${CONFIG_FILE}: ${messageOf(error)}`);
  }
}

/** Returns the absolute path of the directory for the user's own drills, which need not exist. */
export function projectDrillsDir(cwd: string): string {
  const config = readProjectConfig(cwd) ?? CONFIG_SCHEMA.parse({});
  return resolve(cwd, config.scenarios);
}

/** Lists the user's own drill folders, then the built-in ones whose names the user has not taken. */
export function availableDrills(cwd: string, builtInDir?: string): readonly CatalogueEntry[] {
  const config = readProjectConfig(cwd);
  const projectScenarios = config === null ? [] : listScenariosIn(resolve(cwd, config.scenarios));
  const builtInScenarios = config?.builtIn === false ? [] : listScenariosIn(builtInDir);

  const takenIds = new Set(projectScenarios.map(({ id }) => id));
  return [...projectScenarios, ...builtInScenarios.filter(({ id }) => !takenIds.has(id))];
}

/** Lists the folders below `dir` that define drills. One in a group's folder, `etcd/power-cut`, is `etcd-power-cut`. */
export function listScenariosIn(dir: string = SCENARIOS_DIR, group = ""): readonly CatalogueEntry[] {
  return namesIn(dir)
    .filter((name) => NAME.test(name))
    .sort()
    .flatMap((name) => {
      const file = findDrillModule(join(dir, name));
      if (file !== undefined) return [{ id: group + name, file }];
      return group === "" ? listScenariosIn(join(dir, name), `${name}-`) : [];
    });
}

/**
 * Resolves a path to a scenario (a folder that defines drills) or to its drill.ts.
 * @throws DrillError `usage` if the scenario does not exist or its folder name is not a valid drill id.
 */
export function scenarioAtPath(path: string, cwd: string): CatalogueEntry {
  const absolutePath = resolve(cwd, path);
  const stats = statSync(absolutePath, { throwIfNoEntry: false });
  const file = stats?.isDirectory() === true ? findDrillModule(absolutePath) : absolutePath;
  if (stats === undefined || file === undefined) {
    throw badInput(`No drill at ${path}: expected a folder with a drill.ts, or the path of a drill.ts.`);
  }

  const id = availableDrills(cwd).find((entry) => entry.file === file)?.id ?? basename(dirname(file));
  if (!NAME.test(id)) {
    throw badInput(`${path}: a drill is named after its folder, and ${id} is not a name such as etcd-quorum-loss.`);
  }

  return { id, file };
}

/** Extracts `FOLDER` from a drill's name, which is `FOLDER` or `FOLDER.CASE`. */
export function scenarioOf(drillId: string): string {
  return drillId.split(".", 1)[0] ?? drillId;
}

/**
 * Shortens a path for display and the ledger. It is relative to `cwd`, so that the user can open it. Only the files of a
 * package that is installed outside the project are relative to that package.
 */
export function shortenPath(file: string, cwd: string): string {
  const packageDir = dirname(SCENARIOS_DIR);
  const isInOutsidePackage = isInside(packageDir, file) && !isInside(cwd, packageDir);
  return relative(isInOutsidePackage ? packageDir : cwd, file);
}

function findDrillModule(dir: string): string | undefined {
  return DRILL_MODULE_NAMES.map((name) => join(dir, name)).find((file) => tryOr(() => statSync(file).isFile(), false));
}

/** Thrown if one drill was requested, but its folder defines several (cases). The caller then runs each of them. */
export class MultipleCasesError extends Error {
  override readonly name = "MultipleCasesError";
  /** The names of all drills in that folder, as `FOLDER.CASE`. */
  readonly drillIds: readonly string[];

  constructor(drillIds: readonly string[]) {
    super(`This scenario has several drills: ${drillIds.join(", ")}`);
    this.drillIds = drillIds;
  }
}
