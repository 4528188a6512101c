/** The commands that start no cluster, as on a Mac: another platform, no root, no programs, and no access to /proc or /usr. */
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { execa } from "execa";
import { afterAll, expect, test } from "vitest";
import { etcdFolder, walEntries } from "../../fixtures/inspect/etcd-folder.ts";

const ROOT = join(import.meta.dirname, "../..");
const cwd = realpathSync(mkdtempSync(join(tmpdir(), "drillbook-any-host-")));
afterAll(() => rmSync(cwd, { recursive: true }));

const AS_ON_A_MAC = `import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
Object.defineProperty(process, "platform", { value: "darwin" });
for (const name of ["accessSync", "existsSync", "readFileSync", "readdirSync", "readlinkSync"]) {
  const original = fs[name];
  fs[name] = (path, ...args) => original(/^\\/(proc|sys|usr\\/s?bin|s?bin)\\//.test(path + "/") ? "/missing" : path, ...args);
}
syncBuiltinESMExports();`;
writeFileSync(join(cwd, "mac.mjs"), AS_ON_A_MAC);

async function onMac(script: string, ...args: readonly string[]): Promise<readonly [number | undefined, string]> {
  const env = { HOME: cwd, PATH: join(cwd, "bin"), NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] ?? "" };
  const options = { cwd, env, extendEnv: false, all: true, reject: false, stdin: "ignore" } as const;
  const { all, exitCode } = await execa(process.execPath, ["--import=./mac.mjs", join(ROOT, script), ...args], options);
  return [exitCode, all];
}

const drillbook = async (...args: readonly string[]) => onMac("harness/cli/drillbook.js", ...args);
const says = (exitCode: number, text: string): unknown => [exitCode, expect.stringContaining(text)];

test("runs init and read without Linux programs", async () => {
  expect(await drillbook("init")).toEqual(says(0, "Run it:"));
  expect(await drillbook("read", "drills/quorum-loss/runbook.md", "--drill", "quorum-loss")).toEqual(
    says(0, "systemctl"),
  );
});

test("runs report and history without Linux", async () => {
  const ledger = readFileSync(join(ROOT, "fixtures/ledgers/recorded/etcd-quorum-loss.passed.ndjson.gz"));
  const { runId } = JSON.parse(gunzipSync(ledger).toString().split("\n", 1)[0] ?? "");
  mkdirSync(join(cwd, "reports", runId), { recursive: true });
  writeFileSync(join(cwd, "reports", runId, "ledger.ndjson.gz"), ledger);
  expect(await drillbook("report", `reports/${runId}`)).toEqual(says(0, "report.html"));
  expect(await drillbook("history")).toEqual(says(0, "Added 1 of 1 runs"));
});

test("runs inspect without Linux", async () => {
  const wal = [[...walEntries(1, 1, 3), { kind: "state", term: 1, committed: 3 } as const]];
  for (const [name, bytes] of Object.entries(etcdFolder({ wal, applied: 3 }))) {
    mkdirSync(dirname(join(cwd, "data", name)), { recursive: true });
    writeFileSync(join(cwd, "data", name), bytes);
  }
  expect(await drillbook("inspect", "data")).toEqual(says(0, "data"));
});

test("skips a drill without Linux, and suggests the container image", async () => {
  expect(await drillbook("run", "etcd-quorum-loss")).toEqual(
    says(4, "machines need Linux, not darwin; use Drillbook's container image"),
  );
});

test("offers the privileged image in npm start if Docker answers, without building it", async () => {
  expect(await onMac("scripts/start.ts")).toEqual(says(4, "no engine answers"));
  mkdirSync(join(cwd, "bin"));
  writeFileSync(join(cwd, "bin/docker"), '#!/bin/sh\necho "$1" >>calls; echo 28.0.0 28.0.0', { mode: 0o755 });
  expect(await onMac("scripts/start.ts")).toEqual([4, expect.stringMatching(/privileged[^]*npm start -- --image/)]);
  expect(readFileSync(join(cwd, "calls"), "utf8")).toBe("version\n");
});
