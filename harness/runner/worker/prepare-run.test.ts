/** The load of a drill, before anything is started. */
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { kind } from "../../index.ts";
import { clusterSettingsOf, pinnedVersions, requiredImages } from "../../sandbox/cluster/index.ts";
import type { WorkerRequest } from "../request.ts";
import { prepareRun } from "./prepare-run.ts";

const REQUEST: WorkerRequest = {
  runId: "run",
  drill: {
    id: "etcd-quorum-loss",
    file: fileURLToPath(new URL("../../../scenarios/etcd/quorum-loss/drill.ts", import.meta.url)),
  },
  out: "/nowhere",
  runbookKind: "as-written",
  seed: 1,
  substrate: "process",
  engine: null,
  control: "none",
  pastRecovery: null,
  runDir: "/nowhere",
  keep: false,
};

test("rejects a missing k6 script, naming it", async () => {
  await expect(prepareRun({ ...REQUEST, load: "/nowhere/checkout.ts" })).rejects.toMatchObject({
    code: "usage",
    message: `There is no k6 script ${relative(".", "/nowhere/checkout.ts")}; nothing was started.`,
  });
});

test("gives the k6 script to the drill, but not to its controls", async () => {
  const load = fileURLToPath(new URL("../../../scenarios/etcd/power-cut/orders.js", import.meta.url));
  expect((await prepareRun({ ...REQUEST, load })).load).toEqual({
    path: load,
    displayPath: "scenarios/etcd/power-cut/orders.js",
  });
  expect((await prepareRun({ ...REQUEST, load, control: "no-fault" })).load).toBeNull();
  expect((await prepareRun(REQUEST)).load).toBeNull();
});

test("refuses a backup and a runbook at once, with the problems of both", async () => {
  const project = writeFiles({
    "drill.ts": `import { defineDrill, etcd, loseData } from "drillbook";
      const fault = loseData({ targets: "all" });
      export default defineDrill({ title: "t", cluster: etcd(), fault, backup: "backup.sh", objectives: { rpo: "1h" } });`,
    "backup.sh": "set -e\nif then\n",
    "runbook.md": "```sh\ncat /etc/kv/env\n```\n",
    "runbook.plan.yaml": "runbook: runbook.md\nsteps: [{ block: cat, on: kv-9 }]",
  });

  const prepared = prepareRun({ ...REQUEST, drill: { id: "own", file: join(project, "drill.ts") } });

  await expect(prepared).rejects.toThrow(/backup\.sh:2[^]*kv-9/);
});

test("refuses a data size if the fault replaces the cluster", async () => {
  const project = writeFiles({
    "drill.ts": `import { defineDrill, kind, loseCluster } from "drillbook";
      const application = { name: "orders", write: async () => {}, readAll: async () => [] };
      export default defineDrill({ title: "t", cluster: kind(), fault: loseCluster(), application });`,
  });

  const prepared = prepareRun({ ...REQUEST, size: 0.1, drill: { id: "own", file: join(project, "drill.ts") } });

  await expect(prepared).rejects.toThrow("loseCluster replaces the cluster");
});

test("shortens no timeout of kind for a small data size", () => {
  expect(clusterSettingsOf(kind({ data: { gigabytes: 0.01 } }))).toEqual(clusterSettingsOf(kind()));
});

async function platformOnKind(versions: Readonly<Record<string, string>>) {
  const file = fileURLToPath(new URL("../../../scenarios/deckhouse/quota-full/drill.ts", import.meta.url));
  const drill = { id: "deckhouse-quota-full", file };
  return (await prepareRun({ ...REQUEST, drill, substrate: "docker", with: versions })).drill.platform;
}

test.for([
  { versions: {}, image: "kindest/node:v1.37@sha256:", etcd: "3.7.0" },
  { versions: { kubernetes: "1.34" }, image: "kindest/node:v1.34@sha256:", etcd: "3.6.5" },
  { versions: { kubernetes: "1.36.1" }, image: "kindest/node:v1.36.1", etcd: "3.6.5" },
  { versions: { kubernetes: "1.38" }, image: "kindest/node:v1.38.0", etcd: "3.7.0" },
])("chooses kind's image and etcd's tools for $versions", async ({ etcd, image, versions }) => {
  const platform = await platformOnKind(versions);

  expect(requiredImages(platform)[0]).toContain(image);
  expect(pinnedVersions(platform)).toMatchObject({ etcd });
});

test.for([
  { versions: { etcd: "3.5.21" }, message: "Choose kubernetes=VERSION instead" },
  { versions: { kubernetes: "1.33" }, message: "1.34 or later is needed" },
])("refuses $versions on kind", async ({ message, versions }) => {
  await expect(platformOnKind(versions)).rejects.toMatchObject({
    code: "usage",
    message: expect.stringContaining(message),
  });
});

test("checks the upgrade only with --upgrade", async () => {
  expect((await prepareRun(REQUEST)).drill.checkUpgrade).toBeUndefined();
  expect((await prepareRun({ ...REQUEST, upgrade: true })).drill.checkUpgrade).toBe(true);
});

test.for([
  { fields: "cluster: kind(), checkUpgrade: true", upgrade: false },
  { fields: "cluster: kind()", upgrade: true },
])("refuses to check the upgrade of a drill with $fields", async ({ fields, upgrade }) => {
  const project = writeFiles({
    "drill.ts": `import { defineDrill, kind, loseData } from "drillbook";
      export default defineDrill({ title: "t", fault: loseData({ targets: "all" }), ${fields} });`,
  });

  const prepared = prepareRun({ ...REQUEST, upgrade, drill: { id: "own", file: join(project, "drill.ts") } });

  await expect(prepared).rejects.toThrow("cannot be upgraded in a drill");
});

test("checks the upgrade if the drill expects that check to fail", async () => {
  const project = writeFiles({
    "drill.ts": `import { defineDrill, etcd, kill } from "drillbook";
      const expected = { kind: "failed", findings: ["can-be-upgraded"], reason: "r", docsHeading: "h", corrected: { runbook: "fixed.sh" } };
      export default defineDrill({ title: "t", cluster: etcd(), fault: kill({ targets: "all" }), runbook: "start.sh", expected });`,
    "start.sh": "set -e\nssh n1 systemctl start etcd\n",
    "fixed.sh": "set -e\nssh n2 systemctl start etcd\n",
  });

  const { drill } = await prepareRun({ ...REQUEST, drill: { id: "own", file: join(project, "drill.ts") } });

  expect(drill.checkUpgrade).toBe(true);
});
