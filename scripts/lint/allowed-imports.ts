/**
 * The allowed imports between folders, enforced by `boundaries.ts` and explained in docs/contributing/architecture.md. Above all,
 * verdict code must not access a live cluster, and runbook code must not know the fault.
 */
import { dirname, join, relative, sep } from "node:path";

/** For each folder below harness/, the other folders that it may import. What is not listed is forbidden. */
export const ALLOWED_IMPORTS: Readonly<Record<string, readonly string[] | "everything">> = {
  core: [],
  ledger: ["core"],
  tools: ["core", "ledger"],
  site: ["core", "ledger"],
  machine: ["core", "ledger", "tools"],
  // store/ and fault/ need backup/ to read dqlite's data folders.
  store: ["core", "backup", "ledger", "tools", "machine"],
  cluster: ["core", "site", "ledger", "tools", "machine", "store"],
  // platforms/ imports only api.ts.
  platforms: [],
  workload: ["core", "ledger", "tools", "machine", "store", "cluster"],
  fault: ["core", "backup", "ledger", "tools", "machine", "store", "cluster"],
  runbook: ["core", "site", "ledger", "tools", "machine", "store", "cluster", "explain"],
  changes: ["core", "ledger"],
  measure: ["core", "ledger", "changes"],
  explain: ["core", "ledger", "changes", "measure"],
  judge: ["core", "ledger", "changes", "measure", "explain"],
  report: ["core", "ledger", "changes", "measure", "explain", "judge"],
  history: ["core", "ledger", "judge", "report"],
  // No drill/ and no fault/: an observer does not steer, and does not know what was broken.
  observe: ["core", "site", "ledger", "machine", "store", "cluster", "workload", "runbook", "changes", "measure"],
  // drill/ needs measure/ to decide as the verdict does when a cluster is healthy, and judge/ to select the checks.
  drill: [
    "core",
    "site",
    "ledger",
    "tools",
    "machine",
    "store",
    "cluster",
    "workload",
    "fault",
    "runbook",
    "observe",
    "changes",
    "measure",
    "judge",
    "backup",
  ],
  debug: ["core", "ledger", "machine", "cluster", "runbook", "drill"],
  backup: ["core", "tools", "machine"],
  // No terminal/: the runner only emits events.
  runner: [
    "core",
    "site",
    "ledger",
    "tools",
    "machine",
    "store",
    "cluster",
    "workload",
    "runbook",
    "drill",
    "debug",
    "judge",
    "report",
    "history",
    "backup",
  ],
  image: ["core", "ledger", "tools", "machine", "backup", "debug", "runner"],
  terminal: ["core", "ledger", "runner"],
  read: ["core", "site", "ledger", "tools", "store", "cluster", "runbook", "measure", "drill", "runner", "terminal"],
  init: ["core", "site", "cluster", "fault", "runbook", "drill", "runner", "terminal", "read"],
  cli: "everything",
};

/** Folders whose functions depend on their arguments only. `report` is not listed, because it writes files. */
const PURE_FOLDERS: ReadonlySet<string> = new Set(["changes", "measure", "explain", "judge", "history"]);

/**
 * Folders whose files are imported one by one: so that a command loads only what it needs and starts quickly, or, for
 * observe/, so that a new observer is named in one list only.
 */
const OPEN_FOLDERS: ReadonlySet<string> = new Set(["backup", "debug", "image", "init", "observe", "read", "runner"]);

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
  if (toSegments.join("/").startsWith("harness/runbook/draft/")) {
    return /^harness\/(?:runbook\/draft|init|read)\//.test(fromSegments.join("/"))
      ? undefined
      : "Only `init` and `read` may import the drafter: what `run` follows is never guessed.";
  }
  if (fromFolder === toFolder) return undefined;
  if (fromFolder === "scenarios") return 'A scenario imports only "drillbook" and "drillbook/extend", as a user does.';
  if (fromFolder === "platforms") {
    return toSegments.join("/") === "harness/api.ts"
      ? undefined
      : "A platform imports only harness/api.ts, the public API.";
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
  if (toSegments.length !== 3 || toSegments[2] !== "index.ts") {
    return `Import harness/${toFolder}/index.ts: a folder shows its public face in that one file.`;
  }
  return undefined;
}

/** `init` and `doctor` use the platforms of the public API, which imports neither. */
function publicApiProblem(fromFolder: string): string | undefined {
  if (fromFolder === "cli" || fromFolder === "init") return undefined;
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
  const isExempt = fromFile.startsWith("harness/cli/") || fromFile.startsWith("fixtures/");
  return !isExempt && specifier.startsWith(".") && join(dirname(fromFile), specifier).startsWith("harness/cli/");
}

function packageImportProblem(fromFolder: string, specifier: string): string | undefined {
  if (["debug", "runner"].includes(fromFolder) && TERMINAL_PACKAGES.has(specifier)) {
    return `harness/${fromFolder} knows no terminal and must not import ${specifier}: emit an event to the reporters.`;
  }

  if (!PURE_FOLDERS.has(fromFolder)) return undefined;
  if (!specifier.startsWith("node:") || PURE_NODE_MODULES.has(specifier)) return undefined;
  return `harness/${fromFolder} is pure and must not import ${specifier}: what it says depends on what it is given alone.`;
}

/** The harness subfolder of a path, or `scenarios`. Undefined for scripts and fixtures, which are unrestricted. */
function restrictedFolderOf(path: readonly string[]): string | undefined {
  const [topFolder, subfolder] = path;
  if (topFolder === "harness") return path.length > 2 ? subfolder : undefined;
  return topFolder === "scenarios" ? topFolder : undefined;
}
