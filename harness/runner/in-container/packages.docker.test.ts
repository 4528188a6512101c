import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runProject, writeRepository } from "../../../fixtures/helpers/sites/run-project.ts";
import { findImageEngine } from "./engine.ts";

const DRILL = `import { defineDrill, etcd, kill, script } from "drillbook";
import { definePlatform, loadSite } from "drillbook/extend";

export default defineDrill({
  title: "own",
  cluster: definePlatform({ ...etcd({ members: 1 }), site: loadSite("../../site", import.meta.dirname) }),
  fault: kill({ targets: "all", temporary: null }),
  runbook: script("restore.sh"),
});`;

const RUNBOOK = `#!/bin/bash
set -e
hello
test "$(git rev-parse --show-toplevel)" = /root/runbook
test "$(git rev-list --count HEAD)" = 1
test -z "$(git remote)$(git status --porcelain)"
ssh n1 'hello && systemctl start etcd'
`;

const PROJECT = {
  "site/site.yaml": "hosts: { n1: {} }\npackages: [git, hello]\n",
  "drills/own/drill.ts": DRILL,
  "drills/own/restore.sh": RUNBOOK,
};

/** Drillbook's image may have to be built first, and etcd in it. */
const TIMEOUT_MS = 1_200_000;

// The machines of the Docker substrate have the same image as the workstation on kind.
test.for(["--image", "--substrate=docker"])(
  "provides and records the site's packages with %s",
  { timeout: TIMEOUT_MS },
  async (flag, context) => {
    const engine = await findImageEngine();
    if ("reason" in engine) context.skip(engine.reason);
    const project = await writeRepository(PROJECT);

    expect(await runProject(project, { flags: [flag] })).toMatch(/^PASSED/m);

    const [resultFile = ""] = globSync(join(project, "reports/*/result.json"));
    expect(JSON.parse(readFileSync(resultFile, "utf8")).environment.packages).toEqual([
      { name: "git", version: expect.stringMatching(/^\d/) },
      { name: "hello", version: expect.stringMatching(/^\d/) },
    ]);
  },
);

test("skips a drill with packages without consent to the image", async () => {
  expect(await runProject(await writeRepository(PROJECT))).toMatch(/^SKIPPED.*packages.*hello/m);
});
