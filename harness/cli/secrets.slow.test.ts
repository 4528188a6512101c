import { globSync, mkdtempDisposableSync, readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, test, vi, type TestContext } from "vitest";
import { startDrillbook } from "../../fixtures/helpers/live/drillbook-process.ts";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { programsOrSkip } from "../../fixtures/helpers/live/programs.ts";
import { writeFilesIn } from "../../fixtures/helpers/sites/write-files.ts";

/** A step, a service, a check and the drill's own file each print a secret without its name. */
const FILES = {
  "drill.ts": `import { defineDrill, etcd, kill, script } from "drillbook";
console.log("canary-argument");
export default defineDrill({
  title: "own",
  cluster: etcd(),
  fault: kill({ targets: "a-follower", temporary: null }),
  runbook: script("start.sh", { on: "failed", args: ["--token", "canary-argument"] }),
  verify: [{ name: "no note is left", on: "each member", run: "! cat /etc/note", within: "1s" }],
});`,
  settings: "UPLOAD_PASSWORD=canary-file\n",
  "start.sh": `#!/bin/bash
. ./settings
echo "$2 $UPLOAD_PASSWORD" | tee /etc/note
# A transient service that ends between two polls gets no log.
systemd-run --unit upload /bin/sh -c "echo $UPLOAD_PASSWORD; exec sleep infinity"
systemctl start etcd
`,
};

/** The first block prints the address before it is saved, and records a path with the name that is saved last. */
const SAVING_FILES = {
  "drill.ts": `import { defineDrill, etcd, kill } from "drillbook";
export default defineDrill({ title: "own", cluster: etcd(), fault: kill({ targets: "a-follower", temporary: null }) });`,
  "runbook.md": [
    "echo I am at $(hostname -i)\ntouch /root/zq$((6 * 7))walrus",
    "hostname -i | cut -d' ' -f1",
    "systemctl start etcd\nls /root | grep walrus",
  ]
    .map((commands) => `\`\`\`sh\n${commands}\n\`\`\``)
    .join("\n\n"),
  "runbook.plan.yaml": `runbook: runbook.md
steps:
  - { block: touch, on: failed }
  - { block: cut, on: failed, saveOutput: ADDRESS }
  - { block: systemctl, on: failed, saveOutput: NAME }`,
};

const PRINT_HEX = "printf %s <pw> | od -An -tx1 | tr -d ' '";

/** Steps print a secret in an encoding that the filter does not know: directly, in a nested shell, and before a failure. */
const HEX_FILES = {
  "drill.ts": SAVING_FILES["drill.ts"],
  "runbook.md": [
    "```sh",
    PRINT_HEX,
    `${PRINT_HEX} >&2`,
    "sudo -i",
    PRINT_HEX,
    `(${PRINT_HEX}; echo the reason | tr a-z A-Z >&2; exit 3)`,
    "```",
  ].join("\n"),
  "runbook.plan.yaml":
    "runbook: runbook.md\nsecrets: [MARKED]\nvalues: { <pw>: $MARKED }\nsteps: [{ block: printf, on: failed }]",
};

function filesWith(text: string, cwd: string): readonly string[] {
  return globSync("reports/**", { cwd }).filter((file) => textOf(join(cwd, file)).includes(text));
}

function textOf(path: string): string {
  if (!statSync(path).isFile()) return "";

  const bytes = readFileSync(path);
  return String(path.endsWith(".gz") ? gunzipSync(bytes) : bytes);
}

async function createProject(context: TestContext, files: Readonly<Record<string, string>>): Promise<string> {
  await skipWithoutMachines(context);
  await programsOrSkip(context, "etcd", "sudo");

  const project = mkdtempDisposableSync(join(tmpdir(), "drillbook-secrets-"));
  context.onTestFinished(() => project.remove());
  writeFilesIn(join(project.path, "own"), files);
  return project.path;
}

test("keeps a run's secrets out of the terminal, the logs, the reports and the history", async (context) => {
  const cwd = await createProject(context, FILES);

  const options = { cwd, stateDir: join(cwd, "state") };
  await using run = startDrillbook(["run", "own/drill.ts", "--rate", "20"], options);
  await run.ended;
  await startDrillbook(["history"], options).ended;

  const output = run.out() + run.err();
  expect(output).toMatch(/no note is left[^]*\[secret\s+left\s+out/);
  expect(output).not.toContain("canary-");

  const files = globSync(["drill-history/**", "reports/**"], { cwd });
  for (const name of ["drill-history/", "upload.log", "worker.log"]) expect(files.join()).toContain(name);
  expect(files.filter((file) => textOf(join(cwd, file)).includes("canary-"))).toEqual([]);

  const [report = ""] = globSync(join(cwd, "reports/*/report.html"));
  expect(textOf(report)).toContain("upload</span> <span>info</span> <span>[secret left out");
});

test("hides saved values in earlier output and in earlier paths", async (context) => {
  const cwd = await createProject(context, SAVING_FILES);
  const options = { cwd, stateDir: join(cwd, "state") };
  await startDrillbook(["read", "own/runbook.md", "--accept"], options).ended;

  await using run = startDrillbook(["run", "own/drill.ts", "--rate", "20"], options);
  await run.ended;

  const output = (run.out() + run.err()).replaceAll(/\s+/g, " ");
  expect(output).toContain("PASSED");
  expect(filesWith("zq42walrus", cwd)).toEqual([]);

  const [ledger = ""] = globSync(join(cwd, "reports/*/ledger.ndjson.gz"));
  expect(textOf(ledger)).toContain('"outputTail":"I am at [secret left out');
});

test("stores only a failed step's stderr if the plan has secrets, unless --show-data is set", async (context) => {
  const cwd = await createProject(context, HEX_FILES);
  const options = { cwd, stateDir: join(cwd, "state") };
  await startDrillbook(["read", "own/runbook.md", "--accept"], options).ended;
  vi.stubEnv("MARKED", "canary-marked");
  context.onTestFinished(() => void vi.unstubAllEnvs());
  const hex = Buffer.from("canary-marked").toString("hex");

  await using run = startDrillbook(["run", "own/drill.ts", "--rate", "20"], options);
  await run.ended;

  const output = (run.out() + run.err()).replaceAll(/\s+/g, " ");
  expect(output).toMatch(/runbook\.md.* exit 3 on n\d: "THE REASON"/);
  expect(output).toContain("The steps' output was left out");
  expect(output).not.toContain(hex);
  expect(filesWith(hex, cwd)).toEqual([]);
  expect(globSync("reports/*/evidence/nodes/*/etcd.log", { cwd })).toHaveLength(3);

  await startDrillbook(["run", "own/drill.ts", "--rate", "20", "--show-data"], options).ended;
  expect(filesWith(hex, cwd)).not.toEqual([]);
});

test("has no unredacted log in the reports while it runs, and saves the logs if its worker is killed", async (context) => {
  const cwd = await createProject(context, { ...FILES, "start.sh": `${FILES["start.sh"]}sleep infinity\n` });
  const stateDir = join(cwd, "state");
  const hasRawLog = (): boolean =>
    globSync(join(stateDir, "**/runs/*/evidence/nodes/*/upload.log")).some((log) => textOf(log).includes("canary-"));

  await using run = startDrillbook(["run", "own/drill.ts", "--rate", "20"], { cwd, stateDir });
  await vi.waitUntil(hasRawLog, 120_000);
  expect(filesWith("canary-", cwd)).toEqual([]);

  const [entry = ""] = globSync(join(stateDir, "**/runs/*/run.json"));
  process.kill((JSON.parse(textOf(entry)) as { worker: { pid: number } }).worker.pid, "SIGKILL");
  await run.ended;

  expect(filesWith("canary-", cwd)).toEqual([]);
  expect(filesWith("[secret left out", cwd).join()).toContain("upload.log");
});

test("takes a plan's secret from the environment, and refuses to run without it", async (context) => {
  const cwd = await createProject(context, {
    "drill.ts": SAVING_FILES["drill.ts"],
    "runbook.md": "```sh\necho <pw> | tee /etc/note\ngrep -q 'can.ry-marked' /etc/note\nsystemctl start etcd\n```",
    "runbook.plan.yaml":
      "runbook: runbook.md\nsecrets: [MARKED]\nvalues: { <pw>: $MARKED }\nsteps: [{ block: tee, on: failed }]",
  });
  const options = { cwd, stateDir: join(cwd, "state") };
  const args = ["run", "own/drill.ts", "--rate", "20"];
  await startDrillbook(["read", "own/runbook.md", "--accept"], options).ended;

  await using refused = startDrillbook(args, options);
  await refused.ended;
  expect(refused.err()).toContain('lists MARKED under "secrets", but it is not set');

  vi.stubEnv("MARKED", "canary-marked");
  context.onTestFinished(() => void vi.unstubAllEnvs());
  await using run = startDrillbook(args, options);
  await run.ended;

  expect(run.out()).toMatch(/PASSED|INCONCLUSIVE/);
  expect(run.out() + run.err()).not.toContain("canary-");
  expect(globSync("reports/**", { cwd }).filter((file) => textOf(join(cwd, file)).includes("canary-"))).toEqual([]);
});
