/** Finds out which files a drill depends on, and what it declares. */
import { extname } from "node:path";
import { execaNode } from "execa";
import type { DrillDescription } from "../../analysis/compare/index.ts";
import { runSecrets } from "../../core/index.ts";
import { scenarioOf, type CatalogueEntry } from "../load/catalogue.ts";
import type { DrillSummary } from "../load/read-scenarios.ts";

/** Paths are absolute, and need not exist. A directory stands for all that it contains. */
export interface DrillInputs {
  /** What the drill imports or reads, and the directories that are copied with its scripts and playbooks. */
  readonly paths: readonly string[];
  /** The paths whose tracked files the workstation receives. */
  readonly trackedPaths: readonly string[];
  /** The backup that the cluster starts from. */
  readonly snapshot?: string | undefined;
  /** Why the drill may also depend on any other file, as a clause such as "it imports node:fs". */
  readonly whyIncomplete?: string | undefined;
}

/** What a case of a drill.ts declares and depends on. Its texts are not redacted. */
export interface DescribedDrill {
  readonly summary: DrillSummary;
  readonly inputs: DrillInputs;
  readonly description: DrillDescription;
  /** The absolute paths of the runbook, its plan, and the scripts, roles or modules that it calls. */
  readonly runbookPaths: readonly string[];
  /** Whether the drill runs a check or a function of the user's, which may read any file that reaches it. */
  readonly hasUserCode: boolean;
}

/** One case of a drill.ts, or the whole file if that does not load. */
export type LoadedDrill = { readonly drillId: string } & (DescribedDrill | { readonly error: string });

/** Which version of a drill.ts to load. */
export interface LoadRequest {
  readonly entry: CatalogueEntry;
  readonly cwd: string;
  /** The absolute path of a runbook that replaces the drill's own. */
  readonly runbook?: string | undefined;
  /** The work trees whose files get digests: that of this version, and then the user's own. Default: none. */
  readonly roots?: readonly string[];
}

export interface LoadReply {
  readonly drills: readonly LoadedDrill[];
  readonly secrets: readonly string[];
}

const WORKER_MODULE_URL = new URL(`./inputs-worker${extname(import.meta.url)}`, import.meta.url);
/** Long enough to compute the digest of a large backup. */
const LOAD_TIMEOUT_MS = 120_000;

/** Loads all cases of a drill.ts. Each version needs its own modules and working directory, so this starts a process. */
export async function loadCases(request: LoadRequest): Promise<readonly LoadedDrill[]> {
  const { file, id } = request.entry;
  const { ipcOutput } = await execaNode(WORKER_MODULE_URL, {
    cwd: request.cwd,
    ipcInput: { ...request, entry: { file, id } },
    nodeOptions: [],
    stdio: "ignore",
    timeout: LOAD_TIMEOUT_MS,
    reject: false,
  });

  const [reply] = ipcOutput as LoadReply[];
  runSecrets.add(reply?.secrets ?? []);
  return reply?.drills ?? [{ drillId: scenarioOf(id), error: "Its file crashed, or took too long to load." }];
}

/** A drill.ts that does not load stands for all its cases. */
export function findCase(drills: readonly LoadedDrill[], id: string): LoadedDrill | undefined {
  return drills.find((drill) => drill.drillId === id || ("error" in drill && drill.drillId === scenarioOf(id)));
}

/** The inputs of a drill that does not load are unknown. Running it reports the error. */
export function inputsOf(drill: LoadedDrill | undefined): DrillInputs {
  if (drill !== undefined && "inputs" in drill) return drill.inputs;
  return { paths: [], trackedPaths: [], whyIncomplete: "its files could not all be loaded" };
}
