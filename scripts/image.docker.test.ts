/** The container image, used as docs/reference/hosts.md says. */
import { chownSync, globSync, lstatSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, test as baseTest, expect } from "vitest";
import { engineEnvironment } from "../harness/machine/index.ts";
import { findEngine } from "../harness/tools/index.ts";
import { buildImage } from "./image.ts";

const TAG = "drillbook:test";
const OWNER = process.getuid?.() || 4321;
const project = mkdtempSync(join(tmpdir(), "drillbook-image-"));
chownSync(project, OWNER, process.getgid?.() ?? 0);
afterAll(() => rmSync(project, { recursive: true }));

const engine = await findEngine();
let build: Promise<void> | undefined;
const test = baseTest.extend({
  built: [
    async ({ skip }, use) => {
      if (!("version" in engine)) return skip(`no Docker engine answers; ${engine.remedy}`);
      await use(await (build ??= buildImage(engine, TAG)));
    },
    { auto: true },
  ],
});

function dockerRun(flags: readonly string[], ...args: readonly string[]) {
  if (!("version" in engine)) throw new Error(engine.reason);
  const command = ["run", "--rm", "--network=none", "-v", `${project}:/project`, ...flags, TAG, ...args];
  return execa(engine.client, command, { env: engineEnvironment(engine), all: true, reject: false });
}

const owners = (): number[] => [...new Set(globSync(join(project, "**")).map((file) => lstatSync(file).uid))];

test("has the programs of drills and runbooks", { timeout: 900_000 }, async () => {
  const script =
    "for name in sudo ssh rsync jq curl openssl; do command -v $name; done; drillbook install etcd dqlite k6";
  expect(await dockerRun(["--entrypoint=bash"], "-ec", script)).toMatchObject({ exitCode: 0 });
});

test("drills the mounted folder, and gives the reports to its owner", async () => {
  expect(await dockerRun([], "init")).toMatchObject({ exitCode: 0 });
  const { all, exitCode } = await dockerRun(["--privileged"], "run", "quorum-loss", "--rate", "50");
  expect(exitCode, all).toBe(0);
  expect([globSync(join(project, "reports/*/report.html")).length, owners()]).toEqual([1, [OWNER]]);
});

test("stops gracefully on Ctrl-C, and gives the report to the folder's owner", async () => {
  const run = dockerRun(["--privileged"], "run", "etcd-quorum-loss", "--rate", "50");
  run.stdout.on("data", (chunk) => String(chunk).includes("workload ...") && run.kill("SIGINT"));
  expect(await run).toMatchObject({ exitCode: 130, all: expect.stringContaining("INTERRUPTED") });
  expect(owners()).toEqual([OWNER]);
});

test("skips the drill with a reason without --privileged", async () => {
  const { all, exitCode } = await dockerRun([], "run", "etcd-quorum-loss");
  expect([exitCode, all]).toEqual([4, expect.stringContaining("start this container with --privileged")]);
});
