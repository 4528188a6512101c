/** The load of a drill, before anything is started. */
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import type { WorkerRequest } from "./request.ts";
import { prepareRun } from "./load-scenario.ts";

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

test("a k6 script that is not there is refused with its name", async () => {
  await expect(prepareRun({ ...REQUEST, load: "/nowhere/checkout.ts" })).rejects.toMatchObject({
    code: "usage",
    message: expect.stringMatching(/^There is no k6 script .*nowhere\/checkout\.ts; nothing was started\.$/),
  });
});

test("the drill has the load, its controls have none", async () => {
  const load = fileURLToPath(new URL("../../scenarios/etcd/power-cut/orders.js", import.meta.url));
  expect((await prepareRun({ ...REQUEST, load })).load).toEqual({
    path: load,
    displayPath: "scenarios/etcd/power-cut/orders.js",
  });
  expect((await prepareRun({ ...REQUEST, load, control: "no-fault" })).load).toBeNull();
  expect((await prepareRun(REQUEST)).load).toBeNull();
});
