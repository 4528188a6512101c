import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import {
  afterFirstEntry,
  combineMutators,
  editRunbook,
  isStartOfPhase,
  withCluster,
} from "../../../fixtures/suites/defects/plant.ts";
import { runInMemory } from "../../../fixtures/fakes/in-memory/drive.ts";
import { folderDisk } from "../../sandbox/machine/index.ts";
import { runReport } from "../../analysis/report/index.ts";

test.each([
  ["swallows the error", "true"],
  ["stops there", "false"],
])("is broken if a stand-in lacks a command, and the runbook %s", async (_, lastCommand) => {
  using root = mkdtempDisposableSync(join(tmpdir(), "drillbook-stand-in-"));
  mkdirSync(join(root.path, "var/tmp"), { recursive: true });
  const report = (): void => writeFileSync(join(root.path, "var/tmp/drillbook-unsupported.1"), "snap refresh\n");

  const plant = combineMutators(
    editRunbook(/$/, `\n\`\`\`sh name=refresh on=survivor\n${lastCommand}\n\`\`\`\n`),
    withCluster((cluster) => ({ ...cluster, workstation: { ...cluster.workstation, disk: folderDisk(root.path) } })),
    afterFirstEntry(isStartOfPhase("runbook"), report),
  );
  const { ledger, result } = await runInMemory((world, run) => plant(baselineDrill("survivor", world, run)));

  expect(result.outcome).toBe("broken");
  expect(runReport(ledger, result).summary).toContain("simulated platform does not support `snap refresh`");
});
