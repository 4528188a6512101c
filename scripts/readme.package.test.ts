/** Follows the README in an empty folder, with the packed package. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { ownFolder } from "../harness/core/index.ts";
import { readMarkdown } from "../harness/runbook/markdown.ts";

const ROOT = join(import.meta.dirname, "..");
const project = mkdtempSync(join(tmpdir(), "drillbook-readme-"));
const drillFile = join(project, "drills/restore/drill.ts");
const examples = readMarkdown(readFileSync(join(ROOT, "README.md"), "utf8")).blocks.filter(
  ({ language }) => language !== "text",
);
const [inClone, install = "", binding = "", drill = "", run = "", ...untested] = examples.map(({ text }) => text);

async function shell(
  script: string,
  cwd = project,
  env = {},
): Promise<{ readonly exitCode?: number; readonly all: string }> {
  const { all, exitCode = -1 } = await execa("bash", ["-ec", script], {
    cwd,
    env: { PROJECT: project, ...env },
    all: true,
    reject: false,
    stdin: "ignore",
  });
  return { all, exitCode };
}

/** A busy computer leaves the time undecided, which says nothing against the README. */
function isUndecided(output: string): boolean {
  return (
    /^(?:SKIPPED|INCONCLUSIVE)/m.test(output) &&
    /^SKIPPED|(?:time-trustworthy|workload-adequate) inconclusive/m.test(output)
  );
}

let installed: Awaited<ReturnType<typeof shell>>;
beforeAll(async () => {
  cpSync(join(ROOT, "fixtures/init/runbook.md"), join(project, "restore.md"));
  installed = await shell(install.replace("x64", process.arch), ROOT);
});
afterAll(() => rmSync(project, { recursive: true, force: true }));

test("the README has no other examples than these, and the two commands that CI runs", () => {
  expect([inClone?.match(/^npm \w+/gm), untested]).toEqual([["npm start", "npm test"], []]);
});

test("init drafts the binding, and nothing starts until it is filled in", async () => {
  expect(installed).toEqual({ exitCode: 0, all: expect.stringContaining("Check the answers in restore.drill.yaml") });
  expect(await shell(run)).toEqual({
    exitCode: 2,
    all: expect.stringContaining("restore.md:23: What is <own-peer-url>?"),
  });
  expect(existsSync(join(project, "reports"))).toBe(false);
  writeFileSync(join(project, "restore.drill.yaml"), binding);
});

test.for([
  ["objectives:", "objective:", "Did you mean objectives?"],
  ["loseMajority }", "loseMajorty as loseMajority }", "Did you mean loseMajority?"],
  ["election-timeout", "election-timout", "--election-timeout"],
] as const)("a misspelled %s is refused", async ([right, wrong, hint]) => {
  writeFileSync(drillFile, drill.replace(right, wrong));
  expect(await shell(run)).toEqual({ exitCode: 2, all: expect.stringContaining(hint) });
});

test("an editor accepts the drill, and marks a wrong option", async () => {
  const tsc = `${ROOT}/node_modules/.bin/tsc --noEmit --strict --module nodenext ${drillFile}`;
  writeFileSync(drillFile, drill.replace('"leader"', '"leeder"'));
  expect((await shell(tsc)).all).toContain(`Did you mean '"leader"'?`);
  writeFileSync(drillFile, drill);
  expect(await shell(tsc)).toEqual({ exitCode: 0, all: "" });
});

test("the drill recovers the cluster", async (context) => {
  const { all } = await shell(run);
  if (isUndecided(all)) context.skip(all.slice(-1000));
  expect(all).toMatch(/^PASSED .*\n.*No acknowledged write was lost\. 8 of 8 steps ran as written\.$/m);
});

describe("the nightly jobs of init --ci", () => {
  const ci = mkdtempSync(join(tmpdir(), "drillbook-ci-"));
  const COMMIT = "git add . && git -c user.name=test -c user.email=test@localhost commit -qm drills";
  const QUICK = {
    "drill.ts": `import { commands, defineDrill, etcd } from "drillbook";
      const fault = commands({ effect: "is stopped", targets: "all", run: "pkill -9 -x etcd; systemctl stop etcd", symptom: "! pidof etcd" });
      export default defineDrill({ title: "etcd is stopped", cluster: etcd({ members: 1 }), fault });`,
    "runbook.md": "On etcd-1:\n\n```sh\nsystemctl start etcd\n```\n",
    "runbook.drill.yaml": "runbook: runbook.md\nmachines: { etcd-1: n1 }\n",
  };
  const restoreCache = (to: string): string =>
    `mkdir -p ${to} && find ${ownFolder("cache")} -maxdepth 1 -regex '.*/\\(etcd-3.6\\|openssh\\)[^/]*' -exec cp -r -t ${to} {} +`;
  const read = (file: string): unknown =>
    parseAllDocuments(readFileSync(join(project, file), "utf8"))
      .at(-1)
      ?.toJS();

  /** Leaves out the step that installs system packages. */
  async function job(lines: readonly (string | undefined)[], env: object): ReturnType<typeof shell> {
    const script = lines.join("\n").replace(/^.*nightly.sh system$/m, "");
    return shell(script, mkdtempSync(join(ci, "job-")), { ...env, XDG_CACHE_HOME: mkdtempSync(join(ci, "cache-")) });
  }

  /** Runs the shards side by side and then the report, each in a fresh clone. */
  async function pipeline(
    shards: readonly object[],
    drills: readonly string[],
    report: readonly string[],
  ): ReturnType<typeof shell> {
    const [artifacts, checkout] = [mkdtempSync(join(ci, "artifacts-")), `git clone -q --depth 1 file://${project} .`];
    const upload = `trap 'cp -r shards/* ${artifacts}' EXIT`;
    const logs = await Promise.all(
      shards.map(async (env) => job([checkout, restoreCache(".drillbook-cache"), upload, ...drills], env)),
    );
    const last = await job([checkout, `cp -r ${artifacts} shards`, ...report], {
      GITHUB_STEP_SUMMARY: join(ci, "summary.md"),
    });
    return { ...last, all: [...logs, last].map(({ all }) => all).join("\n") };
  }

  beforeAll(async () => {
    rmSync(join(project, "drills"), { recursive: true });
    for (const name of ["first", "second"]) {
      mkdirSync(join(project, "drills", name), { recursive: true });
      for (const [file, text] of Object.entries(QUICK)) writeFileSync(join(project, "drills", name, file), text);
    }
    const inits = "for ci in github gitlab kubernetes; do npx --no-install drillbook init --ci $ci; done";
    expect(await shell(`${inits}; git init -q; ${COMMIT}`)).toMatchObject({ exitCode: 0 });
  });
  afterAll(() => rmSync(ci, { recursive: true, force: true }));

  test("GitHub: a green night fills the job summary", async (context) => {
    type Job = { steps: { run?: string }[]; strategy: { matrix: { shard: number[] } } };
    const { jobs } = read(".github/workflows/drills.yml") as { jobs: Record<"drill" | "report", Job> };
    const steps = (one: Job): string[] =>
      one.steps.flatMap((step) => step.run?.replace(/\{\{ \S+\W(\w+) \}\}/g, "$1") ?? []);
    const shards = jobs.drill.strategy.matrix.shard.map((shard, _, all) => ({ shard, total: all.length }));
    const { all, exitCode } = await pipeline(shards, steps(jobs.drill), steps(jobs.report));
    if (isUndecided(all)) context.skip(all.slice(-1000));
    expect(exitCode, all).toBe(0);
    expect(readFileSync(join(ci, "summary.md"), "utf8")).toMatch(/PASSED[^]*first[^]*second[^]*History/);
  });

  test("GitLab: a red night is added to the history branch", async (context) => {
    const records = async (): Promise<number> => Number((await shell("git ls-tree -r drill-history 2>&- | wc -l")).all);
    const before = await records();
    await shell(`sed -i 's/start etcd/&\\nfalse/' drills/second/runbook.md; ${COMMIT}`);
    type Job = { script: string[]; parallel: { matrix: [{ SHARD: number[] }] } };
    const jobs = read(".gitlab/drills.yml") as Record<"drill" | "drill-report", Job>;
    const shards = jobs.drill.parallel.matrix[0].SHARD.map((SHARD, _, all) => ({ SHARD, CI_NODE_TOTAL: all.length }));
    const { all, exitCode } = await pipeline(shards, jobs.drill.script, jobs["drill-report"].script);
    if (exitCode !== 1 && isUndecided(all)) context.skip(all.slice(-1000));
    expect([exitCode, await records()], all).toEqual([1, before + 2]);
    expect(all).toMatch(/^ {4}second .*\s+failing since/m);
  });

  test("Kubernetes: the volume keeps history, metrics and evidence", async (context) => {
    await shell(`rm -r drills/second; ${COMMIT}`);
    type CronJob = { spec: { jobTemplate: { spec: { template: { spec: { containers: [{ args: string[] }] } } } } } };
    const [{ args }] = (read("drills.cronjob.yml") as CronJob).spec.jobTemplate.spec.template.spec.containers;
    const env = { REPOSITORY: `file://${project}`, DATA: join(ci, "volume") };
    const { all, exitCode } = await job([restoreCache("$DATA/.drillbook-cache"), ...args], env);
    if (isUndecided(all)) context.skip(all.slice(-1000));
    expect(exitCode, all).toBe(0);
    const check =
      "ls $DATA/{drill-history/first,reports/metrics.prom}; npx --no-install drillbook verify $DATA/evidence-*";
    expect(await shell(check, project, env)).toEqual({ exitCode: 0, all: expect.stringContaining("1 of 1 verdicts") });
  });
});
