import { join } from "node:path";
import { expect, test } from "vitest";
import { PROGRAM } from "../../core/index.ts";
import { SCENARIOS_DIR } from "../load/catalogue.ts";
import type { RunRequest } from "../request.ts";
import { rerunCommandOf } from "./rerun-command.ts";

const PROJECT = "/project";
const REQUEST: RunRequest = {
  runId: "run",
  drill: { id: "etcd-quorum-loss", file: join(SCENARIOS_DIR, "etcd/quorum-loss/drill.ts") },
  seed: 7,
  out: "reports",
  substrate: "process",
  control: "none",
  runbookKind: "as-written",
  pastRecovery: null,
};

test("repeats the options that can change the verdict, quoted for a shell", () => {
  const request = { ...REQUEST, runbook: "/project/our runbook.md", with: { etcd: "3.5.21" }, jobs: 2 };

  expect(rerunCommandOf(request, PROJECT)).toBe(
    `${PROGRAM} run etcd-quorum-loss --seed 7 --runbook 'our runbook.md' --with etcd=3.5.21`,
  );
});

test("gives the path of a drill that cannot be selected by name", () => {
  const drill = { id: "restore", file: "/project/ops/restore/drill.ts" };

  expect(rerunCommandOf({ ...REQUEST, drill }, PROJECT)).toBe(`${PROGRAM} run ops/restore/drill.ts --seed 7`);
});

test("offers no command for a runbook outside the project", () => {
  expect(rerunCommandOf({ ...REQUEST, runbook: "/tmp/checkout/restore.md" }, PROJECT)).toBeUndefined();
});
