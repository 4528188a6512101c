/** The files and programs that a drill takes from this computer, as far as it declares them. */
import { readdirSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { ownProgramsOf, requiredPrograms, type HelmChart } from "../../sandbox/cluster/index.ts";
import { tryOr } from "../../core/index.ts";
import type { Drill } from "../../drill/phases/index.ts";
import { SYSTEM_PROGRAMS } from "../../sandbox/machine/index.ts";
import { formOf, readSource } from "../../runbook/index.ts";
import type { CatalogueEntry } from "./catalogue.ts";
import { runbookFileOf } from "./load-scenario.ts";

/** Returns absolute paths. */
export function filesOfDrill(entry: CatalogueEntry, drill: Drill): readonly string[] {
  const { backup, load, platform } = drill;
  const programFiles = Object.values(ownProgramsOf(platform)).flatMap((own) => ("file" in own ? String(own.file) : []));
  const chartFiles = platform.kind?.charts?.flatMap(filesOfChart) ?? [];
  const names = [
    backup?.file,
    load?.k6,
    platform.data?.snapshot,
    platform.snap?.snap,
    platform.snap?.base,
    ...programFiles,
    ...chartFiles,
  ];
  const files = names.filter((name) => name !== undefined).map((name) => resolve(dirname(entry.file), name));

  return drill.runbook === null ? files : [...files, ...filesOfRunbook(runbookFileOf(entry, drill))];
}

/** Helm follows symlinks, which may lead out of the chart's directory. */
function filesOfChart({ path, values = [] }: HelmChart): readonly string[] {
  const entries = tryOr(() => readdirSync(path, { recursive: true, withFileTypes: true }), []);
  const symlinks = entries.filter((entry) => entry.isSymbolicLink());

  return [path, ...values, ...symlinks.map(({ name, parentPath }) => resolve(parentPath, name))];
}

/** A plan may name a runbook in another folder. */
export function filesOfRunbook(path: string): readonly string[] {
  return [path, tryOr(() => readSource(path, (file) => file).file, path)];
}

/** Without those that the platform brings itself. */
export function programsOfDrill({ platform, runbook }: Drill): readonly string[] {
  const ownPrograms = ownProgramsOf(platform);
  const systemPrograms = platform.site?.baseImage === undefined ? SYSTEM_PROGRAMS : [];
  const names = [...systemPrograms, ...requiredPrograms(platform).filter((name) => !(name in ownPrograms))];

  const forms = [runbook && formOf(runbook), ...(platform.site?.install ?? []).map(({ form }) => form)];
  return forms.includes("playbook") ? [...names, "ansible-playbook"] : names;
}
