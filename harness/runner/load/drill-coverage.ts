/** What a drill of the project covers, for the history. */
import { hash } from "node:crypto";
import type { ProjectDrill } from "../../analysis/history/index.ts";
import { millisecondsOf, redact, runSecrets } from "../../core/index.ts";
import type { Drill } from "../../drill/phases/index.ts";
import { download, formOf, NotCachedError, readSource, sectionCoverage } from "../../runbook/index.ts";
import { shortenPath, type CatalogueEntry } from "./catalogue.ts";
import { digestsOfDrill } from "./drill-digests.ts";
import { runbookFileOf } from "./load-scenario.ts";
import { withinLimits } from "./within-limits.ts";

/** The parts of `ProjectDrill` that need the drill's module. */
export type DrillCoverage = Omit<ProjectDrill, "id">;

/** Has no digests if the drill's runbook or its site cannot be read. Paths are relative to `cwd`. */
export async function coverageOf(entry: CatalogueEntry, drill: Drill, cwd: string): Promise<DrillCoverage> {
  const { fault, platform, title } = drill;
  const siteFolder = platform.site?.folder;

  const declaration = {
    title: redact(title),
    rtoMs: millisecondsOf(drill.objectives.rto),
    fault: { name: fault.name ?? fault.id, extent: fault.extent },
    cluster: {
      platform: platform.name,
      site: siteFolder && (shortenPath(siteFolder, cwd) || "."),
      hasOwnHosts: siteFolder !== undefined && (platform.site?.hosts.length ?? 0) > 0,
      memberCount: platform.members.length,
      hasCertificates: platform.member.pki !== undefined,
    },
  };

  try {
    const runbook = await readRunbook(entry, drill, cwd);
    return { ...declaration, runbook, digests: await digestsOfDrill(entry, drill) };
  } catch {
    // The message may quote a secret. `drillbook read` shows it through the filter.
    return declaration;
  }
}

/** Undefined unless the runbook is Markdown. */
async function readRunbook(entry: CatalogueEntry, drill: Drill, cwd: string): Promise<ProjectDrill["runbook"]> {
  const path = runbookFileOf(entry, drill);
  if (drill.runbook === null || formOf(path) !== null) return undefined;

  try {
    const source = readSource(path, (file) => shortenPath(file, cwd));
    runSecrets.addFrom(source.text);

    const sections = withinLimits(source.file, () => sectionCoverage(source)).map(({ headings, isRun, line }) => ({
      heading: headings.slice(-1).map(redact)[0],
      line,
      isRun,
    }));
    return { file: source.file, sha256: hash("sha256", source.text), sections };
  } catch (error) {
    if (!(error instanceof NotCachedError)) throw error;

    await download(error.address);
    return readRunbook(entry, drill, cwd);
  }
}
