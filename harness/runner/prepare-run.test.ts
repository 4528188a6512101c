/** The load of a drill, before anything is started. */
import { relative } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import type { WorkerRequest } from "./request.ts";
import { prepareRun } from "./prepare-run.ts";

const REQUEST: WorkerRequest = {
  runId: "run",
  drill: {
    id: "etcd-quorum-loss",
    file: fileURLToPath(new URL("../../scenarios/etcd/quorum-loss/drill.ts", import.meta.url)),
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
  const load = fileURLToPath(new URL("../../scenarios/etcd/power-cut/orders.js", import.meta.url));
  expect((await prepareRun({ ...REQUEST, load })).load).toEqual({
    path: load,
    displayPath: "scenarios/etcd/power-cut/orders.js",
  });
  expect((await prepareRun({ ...REQUEST, load, control: "no-fault" })).load).toBeNull();
  expect((await prepareRun(REQUEST)).load).toBeNull();
});
