import { join } from "node:path";
import { expect, test } from "vitest";
import { createRepository } from "../../../fixtures/helpers/git-project.ts";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { writeFiles, writeFilesIn } from "../../../fixtures/helpers/sites/write-files.ts";
import { judge } from "../../analysis/judge/index.ts";
import { originOf } from "../../analysis/report/origin.ts";
import type { RunRequest } from "../request.ts";
import { findOrigin } from "./origin.ts";

const healthy = healthyLedger();
const result = judge(healthy);

function originIn(project: string, options: Partial<RunRequest> = {}): ReturnType<typeof originOf> {
  const drill = { id: "restore", file: join(project, "ops/drill.ts") };
  const request = { drill, seed: 7, out: "reports", substrate: "process", control: "none", ...options } as RunRequest;
  const origin = findOrigin(request, project);

  return originOf({ ...healthy, header: { ...healthy.header, ...(origin && { origin }) } }, result);
}

test.each([
  ["reports/run/result.json", /^\w{12}$/],
  ["restore.md", /^\w{12} with uncommitted changes$/],
  ["restore.plan.yaml", /^\w{12} with uncommitted changes$/],
])("describes the commit after a write to %s", (path, expected) => {
  const project = createRepository({ "restore.md": "old" });
  writeFilesIn(project, { [path]: "new" });

  expect(originIn(project).commit).toMatch(expected);
});

test("hides the backup's path and paths outside the project", () => {
  const project = writeFiles({});
  const options = {
    data: join(project, "customer.db"),
    load: "/home/a/load.js",
    with: { snap: "/home/a/microk8s.snap" },
  };

  expect(originIn(project, options).rerunCommand).toMatch(/--seed 7 --data PATH --load PATH --with snap=PATH$/);
});

test("names no commit for a checkout of another version", () => {
  const project = createRepository({ "restore.md": "old" });

  expect(originIn(project, { cwd: "/checkout" })).toEqual({ commit: undefined, rerunCommand: undefined });
});
