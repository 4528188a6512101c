/** Identifies the version of a drill, of its runbook and of its site. The history counts the runs since one changed. */
import { hash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { tryOr, unique } from "../../core/index.ts";
import { drillName, withSiteFiles, type Drill } from "../../drill/phases/index.ts";
import type { DrillDigests } from "../../ledger/index.ts";
import { blocksOf, digestOf, formOf, loadCode, readSource, type TrackedFiles } from "../../runbook/index.ts";
import { digestOfFile, projectFilesIn } from "./digests.ts";
import { filesOfInstallers } from "./installer-files.ts";
import { findMentionedFiles, textOf } from "./mentioned-files.ts";
import type { CatalogueEntry } from "./catalogue.ts";
import { filesOfDrill, filesOfRunbook } from "./drill-inputs.ts";
import { loadScenario, runbookFileOf } from "./load-scenario.ts";

const QUOTED_WORD = /(?<=["'`])[\w@+./-]+(?=["'`])/g;
const MODULE_FILE = /\.[cm]?[jt]s$/;

/**
 * Describes the drill as its project declares it, without the options of a command. The digests don't depend on where
 * the project is checked out.
 * @throws if the drill's own runbook cannot be read.
 */
export async function digestsOfDrill(entry: CatalogueEntry, declared: Drill): Promise<DrillDigests> {
  const drill = withSiteFiles({ ...declared, file: entry.file }, runbookFileOf(entry, declared), String);
  const cases = await loadScenario(entry);
  const base = dirname(entry.file);

  return {
    drill: await digestOfFiles(filesOfDefinition(entry, drill, cases), base),
    runbook: await digestOfRunbook(entry, drill),
    site: await digestOfFiles(filesOfSite(entry, drill), base),
  };
}

/** Undefined if the drill's own runbook cannot be read, as in `practice` before it is written. */
export async function digestsOfRun(entry: CatalogueEntry, running: Drill): Promise<DrillDigests | undefined> {
  const cases = await loadScenario(entry);
  const declared = cases.find((drill) => drillName(drill) === drillName(running));
  return declared && digestsOfDrill(entry, declared).catch(() => undefined);
}

/** drill.ts, and the modules and files that it names. The backup that it starts from is data, and may be new each night. */
function filesOfDefinition(entry: CatalogueEntry, drill: Drill, cases: readonly Drill[]): readonly string[] {
  const runbooks = cases.flatMap((other) =>
    other.runbook === null ? [] : filesOfRunbook(runbookFileOf(entry, other)),
  );
  const ignoredFiles = new Set([...runbooks, ...cases.map(({ platform }) => platform.data?.snapshot)]);
  const isPart = (file: string): boolean => !ignoredFiles.has(file) && isFile(file);

  const files = new Set([entry.file, ...filesOfDrill(entry, drill).flatMap(filesAt).filter(isPart)]);

  // The loop also visits the modules that it adds.
  for (const file of files) {
    const words = MODULE_FILE.test(file) ? (readFileSync(file, "utf8").match(QUOTED_WORD) ?? []) : [];
    for (const named of words.map((word) => join(dirname(file), word)).filter(isPart)) files.add(named);
  }
  return [...files];
}

function filesOfSite(entry: CatalogueEntry, drill: Drill): readonly string[] {
  const { folder, setup } = drill.platform.site ?? {};
  if (folder === undefined) return [];

  const siteFile = join(folder, "site.yaml");
  const texts = [{ text: readFileSync(siteFile, "utf8"), directory: folder }];

  return [
    siteFile,
    ...filesAt(join(folder, "hosts")),
    ...findMentionedFiles(texts, { root: folder, rootOnMachines: folder, ignoredFiles: [] }),
    ...(setup === undefined ? [] : [setup, ...trackedFilesNamedIn(textOf(setup).text, setup, drill.trackedFiles)]),
    ...filesOfInstallers(drill, entry.file),
  ];
}

/** Covers the plan, except for its review marks, and the repository's scripts that the commands name. */
async function digestOfRunbook(entry: CatalogueEntry, drill: Drill): Promise<string> {
  if (drill.runbook === null) return "";

  const file = runbookFileOf(entry, drill);
  if (formOf(file) !== null) return digestOf(loadCode(file, file, drill.code));

  const source = readSource(file, String);
  const { reviewed: _reviewed, ...decisions } = source.plan;
  const commands = blocksOf(source.text, source.file).flatMap((block) => block.commands.map(({ text }) => text));
  const calledFiles = trackedFilesNamedIn(commands.join("\n"), file, drill.trackedFiles);

  const calledDigest = await digestOfFiles(calledFiles, dirname(entry.file));
  return hash("sha256", JSON.stringify([source.text, decisions, source.scripts, calledDigest]));
}

function trackedFilesNamedIn(text: string, source: string, tracked: TrackedFiles | undefined): readonly string[] {
  if (tracked === undefined) return [];

  const { destination, paths, root } = tracked;
  const scope = { root, rootOnMachines: destination, ignoredFiles: [source] };
  const named = findMentionedFiles([{ text, directory: dirname(source) }], scope);
  return named.filter((file) => paths.includes(relative(root, file)));
}

async function digestOfFiles(files: readonly string[], base: string): Promise<string> {
  const describe = async (file: string): Promise<string> =>
    `${relative(base, file)} ${await digestOfFile(file, { ignoresYamlComments: true })}`;

  const lines = await Array.fromAsync(unique(files), describe);
  return hash("sha256", lines.toSorted().join("\n"));
}

/** The file itself, or all files of a directory. */
function filesAt(path: string): readonly string[] {
  return projectFilesIn([path], dirname(path));
}

function isFile(path: string): boolean {
  return tryOr(() => statSync(path).isFile(), false);
}
