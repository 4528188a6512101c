/** A process that loads one drill.ts with its runbooks, and replies with the inputs and the description of each case. */
import { readFileSync, realpathSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { getOneMessage, sendMessage } from "execa";
import { isInside, messageOf, realPathOf, runSecrets, unique } from "../../core/index.ts";
import { drillName, drillWithRunbook, withSiteFiles, type Drill } from "../../drill/phases/index.ts";
import {
  addSecretsOfCode,
  DEFAULT_REPOSITORY_PATH,
  download,
  formOf,
  loadCode,
  NotCachedError,
  partsOf,
  readSource,
  type Code,
  type RunbookSource,
} from "../../runbook/index.ts";
import { scenarioOf, type CatalogueEntry } from "../load/catalogue.ts";
import { filesOfDrill } from "../load/drill-inputs.ts";
import { loadScenario, runbookFileOf } from "../load/load-scenario.ts";
import { summarizeDrill } from "../load/summarize-scenario.ts";
import { describeVariant } from "./describe-variant.ts";
import { digestOfFile, projectFilesIn } from "../load/digests.ts";
import { Flattener } from "./flatten.ts";
import type { DrillInputs, LoadedDrill, LoadReply, LoadRequest } from "./inputs.ts";
import { filesOfInstallers } from "../load/installer-files.ts";
import { findMentionedFiles, textOf, type MentioningText } from "../load/mentioned-files.ts";
import { recordImports, type Imports } from "./record-imports.ts";
import { recordedReads, recordReads } from "./record-reads.ts";

/** With these imports, a drill reads only files that are recorded. A platform from `drillbook/extend` can read others. */
const PREDICTABLE_IMPORTS = new Set(["drillbook", "node:assert", "node:assert/strict", "node:path", "node:url"]);

/**
 * The ways to reach a file while the drill runs, without a static import. `copy` and `kubectl` are methods of
 * our API that take paths on the host. A match in a comment or a string only costs an unnecessary run.
 */
const LATE_FILE_ACCESS = /\b(?:(?:import|kubectl)(?=\s*\()|require|getBuiltinModule|loadEnvFile|copy)\b/;

/** A drill.ts that has been imported. */
interface Scenario extends LoadRequest {
  readonly imports: Imports;
  /** The paths that were read during the import. */
  readonly reads: readonly string[];
  /** The imported modules that count as the drill, with drill.ts itself. The others count as its runbook. */
  readonly drillModules: readonly string[];
  /** The runbooks of all its cases. */
  readonly runbooks: readonly string[];
}

/** A drill with one of its runbooks. */
interface Variant {
  readonly drill: Drill;
  /** Undefined unless the runbook is Markdown. */
  readonly source: RunbookSource | undefined;
}

async function loadCases(request: LoadRequest): Promise<readonly LoadedDrill[]> {
  const imports = await recordImports(request.entry.file);
  recordReads();

  const drills = await loadScenario(request.entry);
  const reads = [...recordedReads];

  const drillModules = await findDrillModules(drills, request.entry, imports);
  const runbooks = drills
    .flatMap((drill) => [drill, drillWithRunbook(drill, "corrected")])
    .flatMap((drill) => (drill.runbook === null ? [] : runbookFileOf(request.entry, drill)));
  const scenario = { ...request, imports, reads, drillModules, runbooks };

  return Array.fromAsync(drills, async (drill) =>
    loadCase(drill, scenario).catch((error: unknown) => ({ drillId: drillName(drill), error: messageOf(error) })),
  );
}

async function loadCase(declared: Drill, scenario: Scenario): Promise<LoadedDrill> {
  const { drillModules, entry, imports, roots = [], runbook } = scenario;
  const firstRead = recordedReads.length;

  const drill = runbook === undefined ? declared : { ...declared, runbook };
  const hasCorrection = runbook === undefined && drill.expected.kind === "failed";
  const asWritten = await loadVariant(entry, drill);
  const corrected = hasCorrection ? await loadVariant(entry, drillWithRunbook(drill, "corrected")) : undefined;
  const variants = corrected === undefined ? [asWritten] : [asWritten, corrected];
  const inputs = findInputs(variants, scenario, firstRead);

  const flattener = new Flattener(roots);
  const described = {
    asWritten: describeVariant(asWritten.drill, asWritten.source, flattener),
    corrected: corrected && describeVariant(corrected.drill, corrected.source, flattener),
  };

  // A path in a module's comment may cost a run. Only one in an option's value needs consent.
  const fields = Object.entries({ ...described.asWritten.fields, ...described.corrected?.fields });
  const options = fields.flatMap(([name, value]) => (name.startsWith("plan.") ? [] : (value ?? []))).join("\n");
  const namedByOptions = mentionedFilesOf([{ text: options, directory: dirname(entry.file) }], variants, scenario);
  const namedByModules = mentionedFilesOf(drillModules.map(textOf), variants, scenario);
  const installerFiles = filesOfInstallers(withFilesOfSite(entry, drill), entry.file);

  const namedFiles = variants.flatMap((variant) => namedFilesOf(entry, variant));
  const paths = [...drillModules, ...scenario.reads, ...namedFiles, ...namedByOptions, ...installerFiles];

  const runbookModules = [...imports.modules.keys()].filter((module) => !drillModules.includes(module));
  const runbookFiles = [...runbookModules, ...variants.flatMap((variant) => runbookFilesOf(entry, variant))];
  const runbookParts = variants.flatMap((variant) => partsOfRunbook(entry, variant));

  // A playbook that is both the runbook and the installer also decides what the machines are.
  const installers = drill.platform.site?.install?.map(({ path }) => path) ?? [];
  const runbookOnlyFiles = runbookFiles.filter((file) => !installers.includes(file));

  return {
    drillId: drillName(declared),
    summary: summarizeDrill(declared, entry),
    inputs: { ...inputs, paths: unique([...inputs.paths, ...namedByModules, ...namedByOptions, ...installerFiles]) },
    description: { ...described, files: await digestsOf(paths, runbookOnlyFiles, roots) },
    runbookPaths: [...runbookFiles, ...runbookParts].map((path) => realPathOf(path) ?? path),
    hasUserCode: flattener.hasUserFunction || variants.some((variant) => variant.drill.verify?.length),
  };
}

async function loadVariant(entry: CatalogueEntry, drill: Drill): Promise<Variant> {
  const file = runbookFileOf(entry, drill);
  if (drill.runbook === null || formOf(file) !== null) return { drill, source: undefined };

  try {
    return { drill, source: readSource(file, String) };
  } catch (error) {
    if (!(error instanceof NotCachedError)) throw error;

    await download(error.address);
    return loadVariant(entry, drill);
  }
}

/** @param firstRead where the reads for this case begin in the recording. */
function findInputs(variants: readonly Variant[], { entry, imports, reads }: Scenario, firstRead: number): DrillInputs {
  const drills = variants.map(({ drill }) => withFilesOfSite(entry, drill));
  const code = drills.flatMap((drill) => loadProcedures(entry, drill));

  const allReads = [...reads, ...recordedReads.slice(firstRead)];
  const namedFiles = variants.flatMap((variant) => namedFilesOf(entry, variant));
  const copiedDirs = code.map(({ root }) => root);
  // A project can keep Drillbook in its repository, as a workspace or a submodule.
  const harnessDir = resolve(import.meta.dirname, "../..");
  const paths = [...imports.modules.keys(), ...allReads, ...namedFiles, ...copiedDirs, harnessDir];

  for (const procedure of code) addSecretsOfCode(procedure, runSecrets);

  return {
    paths: unique(paths.map((path) => realPathOf(path) ?? path)),
    trackedPaths: drills.flatMap(trackedPathsOf),
    snapshot: drills[0]?.platform.data?.snapshot,
    whyIncomplete: findUnrecordedAccess(imports) ?? findUnloadedModule(drills, code),
  };
}

function withFilesOfSite(entry: CatalogueEntry, drill: Drill): Drill {
  return withSiteFiles({ ...drill, file: entry.file }, runbookFileOf(entry, drill), String);
}

function namedFilesOf(entry: CatalogueEntry, { drill, source }: Variant): readonly string[] {
  const { folder, setup } = drill.platform.site ?? {};
  const scripts = Object.keys(source?.scripts ?? {}).map((name) => resolve(dirname(source?.planFile ?? ""), name));
  return [...filesOfDrill(entry, drill), folder, setup, ...scripts].filter((path) => path !== undefined);
}

/** The files that the texts, the site's setup, and the plan's own commands and scripts name. */
function mentionedFilesOf(
  givenTexts: readonly MentioningText[],
  variants: readonly Variant[],
  { entry, imports, roots = [], runbooks }: Scenario,
): readonly string[] {
  const root = roots.find((candidate) => isInside(candidate, entry.file));
  if (root === undefined) return [];

  const { repositoryPath: rootOnMachines = DEFAULT_REPOSITORY_PATH, setup } = variants[0]?.drill.platform.site ?? {};
  const texts = [...givenTexts, ...(setup === undefined ? [] : [textOf(setup)])];

  for (const source of variants.flatMap((variant) => variant.source ?? [])) {
    const { before = [], steps = [] } = source.plan;
    const commands = [...before, ...steps].flatMap(({ run }) => run ?? []);
    const text = [...commands, ...Object.values(source.scripts)].join("\n");
    texts.push({ text, directory: dirname(source.planFile) });
  }

  return findMentionedFiles(texts, { root, rootOnMachines, ignoredFiles: [...runbooks, ...imports.modules.keys()] });
}

/** A function that is the runbook has no file of its own. */
function runbookFilesOf(entry: CatalogueEntry, { drill, source }: Variant): readonly string[] {
  if (source !== undefined) return [source.file, source.planFile];
  return drill.runbook === null || drill.code?.run !== undefined ? [] : [runbookFileOf(entry, drill)];
}

/** The scripts, task files and roles that a script or a playbook calls. */
function partsOfRunbook(entry: CatalogueEntry, variant: Variant): readonly string[] {
  const [file] = runbookFilesOf(entry, variant);
  if (file === undefined || variant.source !== undefined) return [];

  const code = loadCode(file, file, variant.drill.code);
  return [...partsOf(code).keys()].map((name) => join(code.root, name));
}

/** Leaves out each module that exports nothing but runbook functions, and the modules that only these import. */
async function findDrillModules(drills: readonly Drill[], entry: CatalogueEntry, imports: Imports): Promise<string[]> {
  const runbookFunctions = new Set<unknown>(drills.flatMap(({ code }) => code?.run ?? []));
  const modules = new Set([realpathSync(entry.file)]);

  // The loop also visits the modules that it adds.
  for (const module of modules) {
    for (const imported of imports.modules.get(module) ?? []) {
      // This import fails for JSON, which holds no function.
      const exported = Object.values((await import(pathToFileURL(imported).href).catch(() => ({}))) as object);
      const isRunbook = exported.length > 0 && exported.every((value) => runbookFunctions.has(value));
      if (!isRunbook) modules.add(imported);
    }
  }
  return [...modules];
}

async function digestsOf(
  paths: readonly string[],
  exceptions: readonly string[],
  roots: readonly string[],
): Promise<Record<string, string>> {
  const digests: Record<string, string> = {};

  for (const root of roots) {
    for (const file of projectFilesIn(paths, root).filter((path) => !exceptions.includes(path))) {
      digests[`file ${relative(root, file)}`] ??= await digestOfFile(file, { ignoresYamlComments: true });
    }
  }
  return digests;
}

/** Returns the site's installers and setup, and the backup and the runbook if they are code. */
function loadProcedures(entry: CatalogueEntry, drill: Drill): readonly Code[] {
  const { backup, installers = [], runbook, siteSetup } = drill;
  const code: Code[] = [...installers, ...(siteSetup === undefined ? [] : [siteSetup])];

  if (backup !== undefined) {
    const backupFile = backup.run ? entry.file : resolve(dirname(entry.file), backup.file);
    code.push(loadCode(backupFile, backupFile, backup));
  }

  const runbookFile = runbookFileOf(entry, drill);
  if (runbook !== null && formOf(runbookFile) !== null) code.push(loadCode(runbookFile, runbookFile, drill.code));
  return code;
}

/** Returns directories rather than the files that they have now, so that a deleted file counts, too. */
function trackedPathsOf({ platform, trackedFiles }: Drill): readonly string[] {
  if (trackedFiles === undefined) return [];

  const { isStrict, root } = trackedFiles;
  const listed = platform.site?.trackedFiles?.map(({ path }) => join(root, path));
  return listed ?? (isStrict ? [] : [root]);
}

function findUnrecordedAccess({ modules, packages }: Imports): string | undefined {
  const name = packages.keys().find((specifier) => !PREDICTABLE_IMPORTS.has(specifier));
  if (name !== undefined) return `it imports ${name}`;

  for (const module of modules.keys()) {
    const word = LATE_FILE_ACCESS.exec(readFileSync(module, "utf8"))?.[0];
    if (word !== undefined) return `${basename(module)} may call ${word}()`;
  }
  return undefined;
}

/** These modules are loaded only during a run, so their imports are not recorded. */
function findUnloadedModule(drills: readonly Drill[], code: readonly Code[]): string | undefined {
  if (drills.some(({ load }) => load !== undefined)) return "it runs a k6 script";

  const module = code.find(({ form, run }) => form === "function" && run === undefined);
  return module === undefined ? undefined : `it runs the module ${basename(module.path)}`;
}

const secrets: string[] = [];
runSecrets.onAdded = (values) => secrets.push(...values);

const request = (await getOneMessage()) as LoadRequest;
const drillId = scenarioOf(request.entry.id);
const drills = await loadCases(request).catch((error: unknown) => [{ drillId, error: messageOf(error) }]);
await sendMessage({ drills, secrets } satisfies LoadReply);

// The drill.ts may have left a timer or a socket open.
process.exit(0);
