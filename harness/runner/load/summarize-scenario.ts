import { drillName, selectableMembersOf, type Drill } from "../../drill/phases/index.ts";
import { startDataRequestOf } from "../../sandbox/cluster/index.ts";
import type { CatalogueEntry } from "./catalogue.ts";
import { coverageOf } from "./drill-coverage.ts";
import { filesOfDrill, programsOfDrill } from "./drill-inputs.ts";
import { loadScenario, runbookFileOf } from "./load-scenario.ts";
import type { DrillSummary, ScenarioRequest } from "./read-scenarios.ts";
import { needsOf, runnerPackagesOf } from "./needs.ts";

/** Imports a drill.ts in this thread, and describes its drills. `readScenarios` also survives one that hangs. */
export async function summarizeScenario(scenario: ScenarioRequest): Promise<readonly DrillSummary[]> {
  const drills = await loadScenario(scenario);
  const { coverageFrom } = scenario;

  return Array.fromAsync(drills, async (drill) => ({
    ...summarizeDrill(drill, scenario),
    ...(coverageFrom !== undefined && { coverage: await coverageOf(scenario, drill, coverageFrom) }),
  }));
}

/** Describes one of the drills of a drill.ts. */
export function summarizeDrill(drill: Drill, scenario: CatalogueEntry): DrillSummary {
  return {
    id: drillName(drill),
    file: scenario.file,
    title: drill.title,
    system: drill.platform.name,
    proves: drill.proves,
    runbook: drill.runbook === null ? undefined : runbookFileOf(scenario, drill),
    needs: needsOf(drill),
    programs: programsOfDrill(drill),
    packages: runnerPackagesOf(drill),
    baseImage: drill.platform.site?.baseImage,
    files: filesOfDrill(scenario, drill),
    selectableMembers: selectableMembersOf(drill),
    expected: drill.expected.kind,
    startData: startDataOf(drill),
  };
}

function startDataOf({ fault, platform }: Drill): DrillSummary["startData"] {
  const request = fault.replacesCluster ? undefined : startDataRequestOf(platform);
  return request && { maxBytes: request.limit?.bytes ?? Infinity, takesBackup: request.takesSnapshot };
}
