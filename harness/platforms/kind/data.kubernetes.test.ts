// @images kind-images@1.34
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { runProject, writeRepository } from "../../../fixtures/helpers/sites/run-project.ts";

const RESTORE = new URL("../../../scenarios/kubeadm/restore/", import.meta.url);
const LAST_COMMAND = "sudo systemctl restart kubelet";
const DELETION = "kubectl --namespace drillbook-data delete secret generated-999";

const DRILL = `import { crashLoop, defineDrill, kind } from "drillbook";
export default defineDrill({
  title: "own",
  cluster: kind({ version: "1.34", workers: 0, data: { gigabytes: 0.01 } }),
  fault: crashLoop({ targets: "all" }),
  objectives: { rto: "5m", rpo: "1h" },
});`;

test("fails a restore that loses one generated object", async (context) => {
  await programsOrSkip(context, "kind");
  const runbook = readFileSync(new URL("runbook.md", RESTORE), "utf8");
  const project = await writeRepository({
    "drills/own/drill.ts": DRILL,
    "drills/own/runbook.md": runbook.replace(LAST_COMMAND, `${DELETION}\n${LAST_COMMAND}`),
    "drills/own/runbook.plan.yaml": readFileSync(new URL("runbook.plan.yaml", RESTORE), "utf8"),
  });

  const verdict = await runProject(project, { markdown: "drills/own/runbook.md" });

  expect(verdict).toMatch(/^FAILED/m);
  expect(verdict).toContain("1 object is gone (secrets/drillbook-data/generated-999)");
});
