import { cpSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { writeFilesIn } from "../../../fixtures/helpers/sites/write-files.ts";
import { readRecording, recordingFile } from "../../../fixtures/suites/verdicts/recordings.ts";
import { setUpCommandLine } from "../../../fixtures/fakes/workers/command-line.ts";

const { drillbook, terminal } = setUpCommandLine([]);

function writeDrills(platform: "etcd" | "kind", names: readonly string[]): void {
  const drill = `import { defineDrill, ${platform}, pause } from "drillbook";
    const fault = pause({ targets: "one", temporary: { forMs: 5000 } });
    export default defineDrill({ title: "A member hangs", cluster: ${platform}(), fault, runbook: null });`;

  for (const name of names) {
    const folder = join(terminal().cwd, "drills", name);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "drill.ts"), drill);
  }
}

test.for([
  { system: "github", file: ".github/workflows/drills.yml", expected: "[1/5, 2/5, 3/5, 4/5, 5/5]" },
  { system: "gitlab", file: ".gitlab/drills.yml", expected: "[1/5, 2/5, 3/5, 4/5, 5/5]" },
  { system: "kubernetes", file: "drills.cronjob.yml", expected: /completions: 5 .*\n +parallelism: 5 / },
])("writes the chosen number of shards for $system", async ({ expected, file, system }) => {
  writeDrills("etcd", ["a", "b", "c", "d", "e", "f"]);

  expect(await drillbook("init", `--ci=${system}`, "--shards=5")).toBe(0);
  expect(readFileSync(join(terminal().cwd, file), "utf8")).toMatch(expected);
  expect(terminal().out()).not.toContain("Warning");
});

test.for([
  ["--shards=2", "needs --ci"],
  ["--ci=github --shards=2", "the project has 1 drill."],
  ["--size=1", "needs --ci"],
  ["--ci=github --data=$(id)", "without blanks or variables"],
  ["--ci=gitlab --shards=201", "at most 200"],
] as const)("refuses %s", async ([flags, message]) => {
  writeDrills("etcd", ["a"]);

  expect(await drillbook("init", ...flags.split(" "))).toBe(2);
  expect(terminal().err()).toContain(message);
});

test.for([
  ["github --size=0.5", ".github/workflows/drills.yml", 'options: "--size 0.5" }'],
  ["gitlab --data=/backups/etcd.db", ".gitlab/drills.yml", '"$SHARD" --data /backups/etcd.db\n'],
  ["kubernetes --size=1", "drills.cronjob.yml", '"drills" --size 1 ;;'],
  ["gitlab", ".gitlab/drills.yml", '"$SHARD"\n'],
] as const)("passes the data of --ci=%s to the drills", async ([flags, file, expected]) => {
  writeDrills("etcd", ["a"]);

  expect(await drillbook("init", ...`--ci=${flags}`.split(" ")), terminal().err()).toBe(0);
  expect(readFileSync(join(terminal().cwd, file), "utf8")).toContain(expected);
});

test("refuses data that one of the drills would refuse", async () => {
  writeDrills("etcd", ["plain"]);
  writeDrills("kind", ["control-plane"]);

  expect(await drillbook("init", "--ci=github", "--data=etcd.db")).toBe(2);
  expect(terminal().err()).toContain("control-plane cannot start with an etcd backup");
});

test("names the drills that the Kubernetes Job skips because they need Docker", async () => {
  writeDrills("etcd", ["plain"]);
  writeDrills("kind", ["control-plane"]);

  expect(await drillbook("init", "--ci=kubernetes")).toBe(0);
  expect(terminal().out()).toContain("it will skip control-plane.");
});

test("says what a site with baseImage needs, and that the Kubernetes Job skips its drills", async () => {
  writeFilesIn(join(terminal().cwd, "drills/on-image"), {
    "drill.ts": `import { defineDrill, etcd, pause } from "drillbook";
      const fault = pause({ targets: "one", temporary: { forMs: 5000 } });
      export default defineDrill({ title: "A member hangs", cluster: etcd({ site: "site" }), fault, runbook: null });`,
    "site/site.yaml": "baseImage: debian:13\nhosts: { n1: { address: 192.0.2.1 } }\ninstall: { script: install.sh }",
    "site/install.sh": "#!/bin/bash\n",
  });

  expect(await drillbook("init", "--ci=kubernetes")).toBe(0);
  expect(terminal().out()).toContain("needs Docker on the runner, to pull debian:13, and root or subordinate IDs");
  expect(terminal().out()).toContain("it will skip on-image.");
});

test("reports a recorded failure and adds it to the history, although no shard has finished", async () => {
  const { cwd } = terminal();
  const { runId } = (await readRecording("no-chown")).header;
  cpSync(recordingFile("no-chown"), join(cwd, "night/shards/1", runId, "ledger.ndjson.gz"));
  mkdirSync(join(cwd, "night/node_modules/.bin"), { recursive: true });
  symlinkSync(join(import.meta.dirname, "../drillbook.js"), join(cwd, "night/node_modules/.bin/drillbook"));

  const script = join(import.meta.dirname, "../ci.sh");
  const { exitCode, stdout } = await execa("bash", [script, "report"], { cwd: join(cwd, "night"), reject: false });

  expect(stdout).toMatch(/^No shard finished[^]*FAILED/);
  expect(exitCode).toBe(1);
  expect(readFileSync(join(cwd, "night/reports/summary.md"), "utf8")).toMatch(/^## 0 of 1 drill[^]*No shard finished/);
  expect(globSync(`night/drill-history/*/${runId}.json`, { cwd })).toHaveLength(1);
});

/** Runs a step of drillbook-ci, with a shell command in place of Drillbook. */
async function runJobStep(args: readonly string[], fakeDrillbook: string, env: Record<string, string> = {}) {
  const { cwd } = terminal();
  mkdirSync(join(cwd, "node_modules/.bin"), { recursive: true });
  writeFileSync(join(cwd, "node_modules/.bin/drillbook"), `#!/bin/sh\n${fakeDrillbook}\n`, { mode: 0o755 });

  return execa("bash", [join(import.meta.dirname, "../ci.sh"), ...args], { cwd, env, reject: false });
}

test("runs a drill.js in the nightly job", async () => {
  mkdirSync(join(terminal().cwd, "drills/plain"), { recursive: true });
  writeFileSync(join(terminal().cwd, "drills/plain/drill.js"), "");

  expect((await runJobStep(["run", "drills", "1/1"], 'echo "$@"')).stdout).toContain("plain/drill.js");
});

test.for([true, false])("passes on the consent %s in the job for pull requests", async (hasConsent) => {
  const { stdout } = await runJobStep(["pull-request", "HEAD~"], 'echo "$@"', { ACCEPT_WEAKENED: String(hasConsent) });

  expect(stdout.includes("--accept-weakened")).toBe(hasConsent);
});

test("fails with a comment if the job for pull requests runs out of time", async () => {
  const { exitCode } = await runJobStep(["pull-request", "HEAD~"], "exec sleep infinity", { DRILL_TIME_LIMIT: "0.1s" });

  expect(exitCode).toBe(124);
  expect(readFileSync(join(terminal().cwd, "comment.md"), "utf8")).toContain("did not finish within 0.1s");
});

test("hides its own files from git in the job for pull requests", async () => {
  await execa("git", ["init", "--quiet"], { cwd: terminal().cwd });
  const listNewFiles = "mkdir shards; touch shards/report new.md; git ls-files --others --exclude-standard";

  expect((await runJobStep(["pull-request", "HEAD~"], listNewFiles)).stdout).toBe("new.md");
});
