/** `run --data` with a real backup. */
import { globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { afterAll, afterEach, expect, test, vi, type TestContext } from "vitest";
import { startDrillbook, type DrillbookProcess } from "../../../fixtures/helpers/live/drillbook-process.ts";
import { skipWithoutMachines } from "../../../fixtures/helpers/live/hosts.ts";
import { putKeys, startLoneEtcd } from "../../../fixtures/helpers/live/lone-etcd.ts";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";

const cwd = mkdtempSync(join(tmpdir(), "drillbook-data-"));
const at = (name: string): string => join(cwd, name);
afterAll(() => rmSync(cwd, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

/** The runbook prints all data and deletes a key. etcd logs every request, and the check returns the data. */
const FILES = {
  "own/drill.ts": `import { defineDrill, etcd, kill } from "drillbook";
export default defineDrill({ title: "own", fault: kill({ targets: "a-follower", temporary: null }),
  cluster: etcd({ flags: ["--warning-apply-duration=0.001ms", "--quota-backend-bytes=900000000"] }),
  verify: [{ name: "no key is gone", run: "etcdctl get /shop --prefix | tee /dev/stderr | grep -c name- | grep -x 2", within: "1s" }] });`,
  "own/runbook.md":
    "```sh\nsystemctl start etcd\netcdctl get /shop --prefix\netcdctl del $(etcdctl get /shop --prefix --keys-only | sed -n 1p)\n```",
  "own/runbook.plan.yaml": "runbook: runbook.md\nvariables: [ETCDCTL_*]\nsteps: [{ block: systemctl, on: failed }]",
};

let made: Promise<void> | undefined;

async function makeProject(program: string): Promise<void> {
  for (const folder of ["own", "tmp"]) mkdirSync(at(folder));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(at(name), text);
  await startDrillbook(["read", "own/runbook.md", "--accept"], { cwd, stateDir: at("state") }).ended;
  await using etcd = startLoneEtcd(program, at("source"));
  await etcd.isUp;
  await putKeys(etcd, ["/shop/hidden-name-1", "/shop/hidden-name-2"], "hidden-value");
  await etcd.ctl("snapshot", "save", at("plain.db"));
  writeFileSync(at("night.db.gz"), gzipSync(readFileSync(at("plain.db"))));
  await etcd.ctl("user", "add", "root:password");
  await etcd.ctl("auth", "enable");
  await etcd.ctl("--user=root:password", "snapshot", "save", at("auth.db"));
  writeFileSync(at("cut.db"), readFileSync(at("plain.db")).subarray(0, -4096));
}

async function start(context: TestContext, command: string): Promise<DrillbookProcess> {
  await skipWithoutMachines(context);
  const { etcd = "" } = await programsOrSkip(context, "etcd", "sudo");
  await (made ??= makeProject(etcd));
  rmSync(at("reports"), { recursive: true, force: true });
  vi.stubEnv("TMPDIR", at("tmp"));
  return startDrillbook(command.split(" "), { cwd, stateDir: at("state") });
}

function filesWithData(): readonly string[] {
  return globSync(["reports/**", "state/**", "tmp/**"], { cwd }).filter((name) => {
    if (statSync(at(name), { throwIfNoEntry: false })?.isFile() !== true) return false;
    const bytes = readFileSync(at(name));
    return (name.endsWith(".gz") ? gunzipSync(bytes) : bytes).includes("hidden-");
  });
}

test.for([
  ["run own/drill.ts --data auth.db", 2, "etcdctl auth disable"],
  ["run own/drill.ts --data cut.db", 2, "cannot be restored"],
  ["run own/drill.ts --data gone.db", 2, "There is no backup file"],
  ["run dqlite-leader-lost --data plain.db", 2, "cannot start with existing data"],
  ["rto own/drill.ts --objective 1m --sizes 0.1,1", 2, "Raise --quota-backend-bytes"],
] as const)("rejects %s", async ([command, exitCode, message], context) => {
  await using run = await start(context, command);
  expect([(await run.ended).exitCode, run.err()]).toEqual([exitCode, expect.stringContaining(message)]);
});

test.for([
  ["hides the backup's keys and values", "", /1 key is gone$/m],
  ["shows them with --show-data", " --show-data", /1 key is gone \(.*hidden-name-1/],
] as const)("fails a drill that loses a key of the backup, and %s", async ([, flag, verdict], context) => {
  await using run = await start(context, `run own/drill.ts --rate 20 --data night.db.gz${flag}`);
  await run.ended;
  const output = run.out() + run.err();
  expect(output).toMatch(verdict);
  const [, source] = /^FAILED [^]*Data +[\d.]+ kB before the fault, from (.*)/m.exec(output) ?? [];
  expect(source).toMatch(/^night\.db\.gz \(.* old, by the file's/);
  expect([output.includes("hidden-"), filesWithData().length > 0]).toEqual([flag !== "", flag !== ""]);
});

test("requests no member's hash with much data, since that would block writes", async (context) => {
  await using run = await start(context, "rto etcd-quorum-loss --objective 5m --sizes 0.03 --runs 1 --rate 20");
  await run.ended;
  const [ledger = ""] = globSync(at("reports/sizes-*/*/ledger.ndjson.gz"));
  expect(gunzipSync(readFileSync(ledger)).includes('"stateHash":{')).toBe(false);
  expect(run.out()).toContain("was met in every run up to 0.03 GB");
});

test("leaves no copy when the command and its worker are killed", async (context) => {
  await using run = await start(context, "run own/drill.ts --rate 20 --data night.db.gz");
  await vi.waitUntil(() => globSync(at("state/drillbook/runs/*/evidence/nodes/n3/*")).length > 0, 60_000);
  const [folder = ""] = globSync(at("state/drillbook/runs/*"));
  const { worker } = JSON.parse(readFileSync(join(folder, "run.json"), "utf8")) as { worker: { pid: number } };
  run.kill("SIGKILL");
  process.kill(worker.pid, "SIGKILL");
  await vi.waitFor(() => expect([readdirSync(folder), readdirSync(at("tmp"))]).toEqual([["run.json"], []]), 20_000);
  expect(filesWithData()).toEqual([]);
  await (
    await start(context, "clean")
  ).ended;
});
