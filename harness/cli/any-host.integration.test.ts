/** The commands that start no cluster, as on a Mac: another platform, no root, no programs, and no access to /proc or /usr. */
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { execa } from "execa";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { recordingFile } from "../../fixtures/suites/verdicts/recordings.ts";
import { etcdFolder, walEntries } from "../../fixtures/builders/inspect/etcd-folder.ts";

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

/** As a proxy, it keeps these tests off the network. */
const CLOSED_PORT = "http://127.0.0.1:1";

async function onMac(script: string, ...args: readonly string[]): Promise<readonly [number | undefined, string]> {
  const env = {
    HOME: cwd,
    PATH: join(cwd, "bin"),
    HTTPS_PROXY: CLOSED_PORT,
    NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] ?? "",
  };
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
  const ledger = readFileSync(recordingFile("etcd-quorum-loss.passed"));
  const { runId } = JSON.parse(gunzipSync(ledger).toString().split("\n", 1)[0] ?? "");
  mkdirSync(join(cwd, "reports", runId), { recursive: true });
  writeFileSync(join(cwd, "reports", runId, "ledger.ndjson.gz"), ledger);
  expect(await drillbook("report", `reports/${runId}`)).toEqual(says(0, "report.html"));
  expect(await drillbook("history")).toEqual(says(0, "Added 1 new run. The history has 1 run."));
});

test("runs inspect without Linux", async () => {
  const wal = [[...walEntries(1, 1, 3), { kind: "state", term: 1, committed: 3 } as const]];
  for (const [name, bytes] of Object.entries(etcdFolder({ wal, applied: 3 }))) {
    mkdirSync(dirname(join(cwd, "data", name)), { recursive: true });
    writeFileSync(join(cwd, "data", name), bytes);
  }
  expect(await drillbook("inspect", "data")).toEqual(says(0, "data"));
});

test("skips a drill without Linux and Docker", async () => {
  expect(await drillbook("run", "etcd-quorum-loss")).toEqual(says(4, "machines need Linux, not darwin"));
});

test("shows a recorded run in npm start without Linux and Docker, and keeps it out of the history", async () => {
  expect(await onMac("scripts/start.ts", "--out", "shown")).toEqual([
    4,
    expect.stringMatching(/not darwin.*no docker client[^]*^RECORDED /m),
  ]);

  const runDir = join(cwd, "shown/recorded");
  const textOf = (file: string): string => readFileSync(join(runDir, file), "utf8");
  expect(textOf("report.html")).toContain("<title>RECORDED");
  expect(textOf("summary.md")).toMatch(/^## RECORDED/);
  expect(textOf("junit.xml")).toContain('name="etcd-quorum-loss-snapshot-restore.live-member (RECORDED)"');
  expect(textOf("record.json")).toContain("RECORDED");

  const result = JSON.parse(textOf("result.json"));
  expect(result).toMatchObject({ outcome: "inconclusive", isRecording: true });

  renameSync(runDir, join(cwd, "shown", result.runId));
  rmSync(join(cwd, "drill-history"), { recursive: true, force: true });
  const [, output] = await drillbook("history", "--out", "shown");
  expect(output).toMatch(/There are no runs|The history has 0 runs/);
});

test("names Docker and the consent as doctor's only remedy", async () => {
  const [exitCode, output] = await drillbook("doctor");

  expect(exitCode).toBe(3);
  expect(output).toMatch(/^Remedy: .*docker ps.*; then set DRILLBOOK_IMAGE=allow/m);
  expect(output).not.toMatch(/Drills can run|ssh/);
});

/** A client that only describes its engine. It notes each subcommand in the file `calls`. */
function installDockerClient(kernel: string): void {
  mkdirSync(join(cwd, "bin"));
  onTestFinished(() => rmSync(join(cwd, "bin"), { recursive: true }));

  copyFileSync(join(ROOT, "fixtures/fakes/workers/describing-docker.sh"), join(cwd, "bin/docker"));
  writeFileSync(join(cwd, "bin/info.json"), JSON.stringify({ OSType: "linux", KernelVersion: kernel }));
}

test("offers the privileged image in npm start if Docker answers, without building it", async () => {
  installDockerClient("6.10.14-linuxkit");

  expect(await onMac("scripts/start.ts")).toEqual([4, expect.stringMatching(/DRILLBOOK_IMAGE=allow.*privileged/)]);
  expect(readFileSync(join(cwd, "calls"), "utf8")).not.toMatch(/build|run/);
});

test("shows a recorded run in npm start if only the image could run, and no registry answers", async () => {
  installDockerClient("6.10.14-linuxkit");
  writeFileSync(join(cwd, "bin/no-registry"), "");

  expect(await onMac("scripts/start.ts", "--out", "offline")).toEqual([
    4,
    expect.stringMatching(/no registry answers[^]*^RECORDED /m),
  ]);
});

test("reports that drills can run in the image only after consent", async () => {
  installDockerClient("6.10.14-linuxkit");
  expect(await drillbook("doctor")).toEqual(says(3, "Remedy: set DRILLBOOK_IMAGE=allow"));

  const consentFile = join(cwd, ".local/state/drillbook/image-allowed");
  writeFileSync(consentFile, "");
  onTestFinished(() => rmSync(consentFile));

  expect(await drillbook("doctor")).toEqual(says(0, "run in the image"));
});

test("advises an upgrade if the engine's kernel is too old", async () => {
  installDockerClient("5.4.0");

  expect(await drillbook("doctor")).toEqual(says(3, "Remedy: upgrade the kernel"));
});
