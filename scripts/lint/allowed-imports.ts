/**
 * The allowed imports between folders, enforced by `boundaries.ts` and explained in docs/contributing/architecture.md. Above all,
 * verdict code must not access a live cluster, and runbook code must not know the fault.
 */
import { dirname, join, relative, sep } from "node:path";

/**
 * For each folder below harness/, the other folders that it may import. What is not listed is forbidden. A subfolder
 * with its own entry, such as `runner/terminal`, does not count as a part of its parent.
 */
export const ALLOWED_IMPORTS: Readonly<Record<string, readonly string[] | "everything">> = {
  core: [],
  ledger: ["core"],
  "sandbox/programs": ["core", "ledger"],
  "sandbox/site": ["core", "ledger"],
  "sandbox/machine": ["core", "ledger", "sandbox/programs"],
  // store/ and fault/ need data-files/ to read dqlite's data directories.
  "sandbox/store": ["core", "sandbox/data-files", "ledger", "sandbox/programs", "sandbox/machine"],
  "sandbox/downloads": ["core", "sandbox/programs", "sandbox/machine", "sandbox/store"],
  "sandbox/cluster": ["core", "sandbox/site", "ledger", "sandbox/programs", "sandbox/machine", "sandbox/store"],
  // platforms/ imports only platform-api.ts.
  platforms: [],
  "drill/workload": ["core", "ledger", "sandbox/programs", "sandbox/machine", "sandbox/store", "sandbox/cluster"],
  "drill/fault": [
    "core",
    "sandbox/data-files",
    "ledger",
    "sandbox/programs",
    "sandbox/machine",
    "sandbox/store",
    "sandbox/cluster",
  ],
  runbook: [
    "core",
    "sandbox/site",
    "ledger",
    "sandbox/programs",
    "sandbox/machine",
    "sandbox/store",
    "sandbox/cluster",
    "analysis/explain",
  ],
  "analysis/changes": ["core", "ledger"],
  "analysis/measure": ["core", "ledger", "analysis/changes"],
  "analysis/explain": ["core", "ledger", "analysis/changes", "analysis/measure"],
  "analysis/judge": ["core", "ledger", "analysis/changes", "analysis/measure", "analysis/explain"],
  "analysis/report": ["core", "ledger", "analysis/changes", "analysis/measure", "analysis/explain", "analysis/judge"],
  "analysis/statistics": [],
  "analysis/compare": ["core", "ledger", "analysis/judge", "analysis/report", "analysis/statistics"],
  "analysis/rto": ["core", "ledger", "analysis/judge", "analysis/report", "analysis/statistics"],
  "analysis/history": ["analysis/rto", "analysis/statistics", "core", "ledger", "analysis/judge", "analysis/report"],
  // No phases/ and no fault/: an observer does not steer, and does not know what was broken.
  "drill/observe": [
    "core",
    "sandbox/site",
    "ledger",
    "sandbox/machine",
    "sandbox/store",
    "sandbox/cluster",
    "drill/workload",
    "runbook",
    "analysis/changes",
    "analysis/measure",
  ],
  // phases/ needs measure/ to decide as the verdict does when a cluster is healthy, and judge/ to select the checks.
  "drill/phases": [
    "core",
    "sandbox/site",
    "ledger",
    "sandbox/programs",
    "sandbox/machine",
    "sandbox/store",
    "sandbox/cluster",
    "drill/workload",
    "drill/fault",
    "runbook",
    "drill/observe",
    "analysis/changes",
    "analysis/measure",
    "analysis/judge",
    "sandbox/data-files",
  ],
  "drill/debug": ["core", "ledger", "sandbox/machine", "sandbox/cluster", "runbook", "drill/phases"],
  "sandbox/data-files": ["core", "sandbox/programs", "sandbox/machine"],
  // No terminal/: the runner only emits events.
  runner: [
    "core",
    "sandbox/site",
    "ledger",
    "sandbox/programs",
    "sandbox/machine",
    "sandbox/store",
    "sandbox/cluster",
    "sandbox/downloads",
    "drill/workload",
    "runbook",
    "drill/phases",
    "drill/debug",
    "analysis/judge",
    "analysis/report",
    "analysis/history",
    "analysis/compare",
    "analysis/rto",
    "sandbox/data-files",
  ],
  "runner/in-container": [
    "core",
    "ledger",
    "sandbox/programs",
    "sandbox/machine",
    "sandbox/data-files",
    "drill/debug",
    "runner",
  ],
  "runner/terminal": ["core", "ledger", "runner"],
  "cli/read": [
    "core",
    "sandbox/site",
    "ledger",
    "sandbox/programs",
    "sandbox/store",
    "sandbox/cluster",
    "runbook",
    "analysis/measure",
    "drill/phases",
    "runner",
    "runner/terminal",
  ],
  "cli/init": [
    "core",
    "sandbox/site",
    "sandbox/cluster",
    "drill/fault",
    "runbook",
    "drill/phases",
    "runner",
    "runner/terminal",
    "cli/read",
  ],
  cli: "everything",
};

/**
 * The subfolders and files of two large folders, lowest first. Each may import those in earlier rows, but not the others
 * in its own row.
 */
export const LAYERS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  runbook: [
    ["commands"],
    ["markdown", "run-env.ts"],
    ["dependencies"],
    ["check"],
    ["plan"],
    ["code"],
    ["execute", "lint", "skeleton", "written-snippets.ts"],
    ["index.ts"],
  ],
  runner: [
    [
      "disks.ts",
      "git",
      "install.ts",
      "installations.ts",
      "interrupts.ts",
      "options.ts",
      "progress-entry.ts",
      "with-values.ts",
    ],
    ["reporter.ts"],
    ["events.ts", "load"],
    ["affected", "application", "function", "request.ts"],
    ["results"],
    ["clean.ts", "session.ts", "worker"],
    ["supervisor"],
    ["suite"],
    ["series"],
  ],
};

/** Whether a folder's functions depend on their arguments only. `analysis/report` also writes files. */
function isPure(folder: string): boolean {
  return folder.startsWith("analysis") && folder !== "analysis/report";
}

/**
 * Folders whose files are imported one by one: so that a command loads only what it needs and starts quickly, or, for
 * observe/, so that a new observer is named in one list only.
 */
const OPEN_FOLDERS: ReadonlySet<string> = new Set([
  "sandbox/data-files",
  "drill/debug",
  "runner/in-container",
  "cli/init",
  "drill/observe",
  "cli/read",
  "runner",
]);

const TERMINAL_PACKAGES: ReadonlySet<string> = new Set([
  "@clack/prompts",
  "commander",
  "node:console",
  "node:readline",
  "node:readline/promises",
  "node:tty",
]);

/** The Node modules that pure code may import. */
const PURE_NODE_MODULES: ReadonlySet<string> = new Set(["node:crypto", "node:buffer", "node:util"]);

/**
 * Returns the lint error for an import, or undefined if the import is allowed.
 *
 * @param rootDir the project's folder
 * @param fromFile absolute path of the importing file
 * @param specifier as written in the import
 */
export function importProblem(rootDir: string, fromFile: string, specifier: string): string | undefined {
  const fromSegments = relative(rootDir, fromFile).split(sep);
  if (fromFile.endsWith(".test.ts")) return undefined;
  if (importsCommandLine(relative(rootDir, fromFile), specifier)) {
    return "Nothing imports harness/cli: call harness/runner, or start the command.";
  }

  const fromFolder = restrictedFolderOf(fromSegments);
  if (fromFolder === undefined) return undefined;
  if (!specifier.startsWith(".")) return packageImportProblem(fromFolder, specifier);

  const toSegments = relative(rootDir, join(dirname(fromFile), specifier)).split(sep);
  const toFolder = restrictedFolderOf(toSegments);
  if (/^harness\/runbook\/(?:skeleton|lint)\//.test(toSegments.join("/"))) {
    return /^harness\/(?:runbook\/(?:skeleton|lint)|cli\/(?:init|read))\//.test(fromSegments.join("/"))
      ? undefined
      : "Only `init` and `read` may import the skeleton and the linter: a run neither writes nor lints a plan.";
  }
  if (fromFolder === toFolder) return layerProblem(fromFolder, fromSegments, toSegments);
  if (fromFolder === "scenarios") return 'A scenario imports only "drillbook" and "drillbook/extend", as a user does.';
  if (fromFolder === "platforms") {
    return toSegments.join("/") === "harness/platform-api.ts"
      ? undefined
      : "A platform imports only harness/platform-api.ts, the public API.";
  }
  if (toSegments[0] !== "harness") {
    return `harness/${fromFolder} must not import ${toSegments[0]}/: the harness knows no scenario, fixture or script.`;
  }
  if (toFolder === undefined) return publicApiProblem(fromFolder);
  const allowed = ALLOWED_IMPORTS[fromFolder];
  if (allowed !== "everything" && !allowed?.includes(toFolder)) {
    return `harness/${fromFolder} must not import harness/${toFolder} (scripts/lint/allowed-imports.ts has the table).`;
  }
  if (OPEN_FOLDERS.has(toFolder)) return undefined;
  if (toSegments.join("/") !== `harness/${toFolder}/index.ts`) {
    return `Import harness/${toFolder}/index.ts: a folder shows its public face in that one file.`;
  }
  return undefined;
}

/** Checks an import within one folder against `LAYERS`. */
function layerProblem(
  folder: string,
  fromSegments: readonly string[],
  toSegments: readonly string[],
): string | undefined {
  const layers = LAYERS[folder];
  const fromPart = fromSegments[2] ?? "";
  const toPart = toSegments[2] ?? "";
  if (layers === undefined || fromPart === toPart) return undefined;

  const levelOf = (part: string): number => layers.findIndex((layer) => layer.includes(part));
  const unlistedPart = [fromPart, toPart].find((part) => levelOf(part) === -1);
  if (unlistedPart !== undefined) return `Add ${folder}/${unlistedPart} to LAYERS in scripts/lint/allowed-imports.ts.`;

  if (levelOf(toPart) < levelOf(fromPart)) return undefined;
  return `harness/${folder}/${fromPart} must not import ${toPart}, which is not below it (scripts/lint/allowed-imports.ts has the layers).`;
}

/** `init` and `doctor` use the platforms of the public API, which imports neither. */
function publicApiProblem(fromFolder: string): string | undefined {
  if (fromFolder === "cli" || fromFolder === "cli/init") return undefined;
  return `harness/${fromFolder} must not import the public API, which imports it.`;
}

/** Returns the lint error for an import with a computed path, or undefined if this file may use such imports. */
export function computedImportProblem(rootDir: string, fromFile: string): string | undefined {
  const fromSegments = relative(rootDir, fromFile).split(sep);
  if (fromFile.endsWith(".test.ts") || [undefined, "runner"].includes(restrictedFolderOf(fromSegments))) {
    return undefined;
  }
  return "Only harness/runner may compute what it imports: a computed import cannot be checked against the table.";
}

/** Fixtures are part of the tests, which call the command line in their own process. */
function importsCommandLine(fromFile: string, specifier: string): boolean {
  const isInCommandLine = (path: string): boolean => restrictedFolderOf(path.split(sep)) === "cli";

  const isExempt = isInCommandLine(fromFile) || fromFile.startsWith("fixtures/");
  return !isExempt && specifier.startsWith(".") && isInCommandLine(join(dirname(fromFile), specifier));
}

function packageImportProblem(fromFolder: string, specifier: string): string | undefined {
  if (["drill/debug", "runner"].includes(fromFolder) && TERMINAL_PACKAGES.has(specifier)) {
    return `harness/${fromFolder} knows no terminal and must not import ${specifier}: emit an event to the reporters.`;
  }

  if (!isPure(fromFolder)) return undefined;
  if (!specifier.startsWith("node:") || PURE_NODE_MODULES.has(specifier)) return undefined;
  return `harness/${fromFolder} is pure and must not import ${specifier}: what it says depends on what it is given alone.`;
}

/** The harness subfolder of a path, or `scenarios`. Undefined for scripts and fixtures, which are unrestricted. */
function restrictedFolderOf(path: readonly string[]): string | undefined {
  const [topFolder, folder, subfolder] = path;
  if (topFolder === "scenarios") return topFolder;
  if (topFolder !== "harness" || subfolder === undefined) return undefined;

  const nestedFolder = `${folder}/${subfolder}`;
  return nestedFolder in ALLOWED_IMPORTS ? nestedFolder : folder;
}
