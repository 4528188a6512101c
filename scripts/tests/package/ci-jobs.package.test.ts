/** Runs the steps of the jobs of `init --ci` directly, with the packed package. See also github-job.docker.test.ts. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parseAllDocuments } from "yaml";
import {
  COMMIT,
  installPackage,
  isUndecided,
  project,
  shell,
  writeQuickDrills,
} from "../../../fixtures/helpers/live/user-project.ts";
import { ownFolder } from "../../../harness/core/index.ts";

const ci = mkdtempSync(join(tmpdir(), "drillbook-ci-"));
const volume = join(ci, "volume");
const restoreCache = (to: string): string =>
  `mkdir -p ${to} && find ${ownFolder("cache")} -maxdepth 1 -regex '.*/\\(etcd-3.6\\|openssh\\|sudo\\)[^/]*' -exec cp -r -t ${to} {} +`;
const read = (file: string): unknown =>
  parseAllDocuments(readFileSync(join(project, file), "utf8"))
    .at(-1)
    ?.toJS();

async function job(lines: readonly (string | undefined)[], env: object): ReturnType<typeof shell> {
  const script = lines.join("\n");
  return shell(script, mkdtempSync(join(ci, "job-")), { ...env, XDG_CACHE_HOME: mkdtempSync(join(ci, "cache-")) });
}

/** Runs the shards side by side, then the report, then the push of the history, each in a fresh clone. */
async function pipeline(
  shards: readonly object[],
  drills: readonly string[],
  report: readonly string[],
  history: readonly string[],
): ReturnType<typeof shell> {
  const artifacts = mkdtempSync(join(ci, "artifacts-"));
  const checkout = `git clone -q --depth 1 file://${project} .`;
  const upload = `trap 'cp -r shards/* ${artifacts}' EXIT`;
  const logs = await Promise.all(
    shards.map(async (env) => job([checkout, restoreCache("$XDG_CACHE_HOME/drillbook"), upload, ...drills], env)),
  );

  const uploadHistory = `trap 'cp -r reports ${artifacts}' EXIT`;
  const last = await job([checkout, `cp -r ${artifacts} shards`, uploadHistory, ...report], {});

  const push = await job([checkout, `cp -r ${artifacts}/reports .`, "CI_PROJECT_DIR=$PWD", ...history], {
    DRILL_HISTORY_URL: `file://${project}`,
  });
  return { ...(last.exitCode === 0 ? push : last), all: [...logs, last, push].map(({ all }) => all).join("\n") };
}

beforeAll(async () => {
  expect(await installPackage()).toMatchObject({ exitCode: 0 });

  rmSync(join(project, "drills"), { recursive: true });
  writeQuickDrills();
  const inits = "for ci in github gitlab kubernetes; do npx --no-install drillbook init --ci $ci; done";
  expect(await shell(`${inits}; git init -q; ${COMMIT}`)).toMatchObject({ exitCode: 0 });
});

afterAll(() => [ci, project].forEach((folder) => rmSync(folder, { recursive: true, force: true })));

test("fails a GitHub pull request that breaks a runbook, and names the line", async (context) => {
  type Workflow = { jobs: { drill: { steps: { run?: string }[] } } };
  const steps = (read(".github/workflows/runbooks.yml") as Workflow).jobs.drill.steps.map(({ run }) => run);
  const change = `sed -i 's/start etcd/&\\nfalse/' drills/second/runbook.md; ${COMMIT}`;
  const prepare = [
    `git clone -q file://${project} .`,
    change,
    restoreCache("$XDG_CACHE_HOME/drillbook"),
    // The step prints the comment, too. Check the file that the next job posts.
    "trap 'sed s/^/comment:/ comment.md' EXIT",
  ];

  const { all, exitCode } = await job([...prepare, ...steps], {
    GITHUB_ACTIONS: "true",
    GITHUB_STEP_SUMMARY: "/dev/null",
  });
  if (isUndecided(all)) context.skip(all.slice(-1000));
  expect(exitCode, all).toBe(1);

  const comment = all.match(/(?<=^comment:).*/gm)?.join("\n") ?? "";
  expect(comment.match(/^### .*/gm)).toEqual(["### drills/second/runbook.md: no longer works"]);
  expect(comment).toMatch(/^\| first \| not run \|[^]*^<details>[^]*^\+false$/m);
  expect(comment).toMatch(/^Head: [^]*drills\/second\/runbook\.md:3/m);
  expect(all).toMatch(/^::error file=drills\/second\/runbook\.md,line=3::/m);
  expect(all).not.toContain("uncommitted changes");
});

test("asks for consent in a GitLab merge request that changes a drill", async (context) => {
  const { script } = (read(".gitlab/runbooks.yml") as { runbooks: { script: string[] } }).runbooks;
  const prepare = [
    `git clone -q file://${project} .`,
    "export CI_MERGE_REQUEST_DIFF_BASE_SHA=$(git rev-parse HEAD)",
    `echo '// A comment' >>drills/first/drill.ts; ${COMMIT}`,
    restoreCache("$XDG_CACHE_HOME/drillbook"),
  ];

  const { all, exitCode } = await job([...prepare, ...script], {});
  if (isUndecided(all)) context.skip(all.slice(-1000));

  expect(exitCode, all).toBe(4);
  expect(all).toContain("| first: file drills/first/drill.ts |");
});

test("adds a failed GitLab run to the history branch", async (context) => {
  const records = async (): Promise<number> => Number((await shell("git ls-tree -r drill-history 2>&- | wc -l")).all);
  const before = await records();
  await shell(`sed -i 's/start etcd/&\\nfalse/' drills/second/runbook.md; ${COMMIT}`);
  type Job = { script: string[]; parallel: { matrix: [{ SHARD: string[] }] } };
  const jobs = read(".gitlab/drills.yml") as Record<"drill" | "drill-report" | "drill-history", Job>;
  const shards = jobs.drill.parallel.matrix[0].SHARD.map((SHARD) => ({ SHARD }));
  const { all, exitCode } = await pipeline(
    shards,
    jobs.drill.script,
    jobs["drill-report"].script,
    jobs["drill-history"].script,
  );
  if (exitCode !== 1 && isUndecided(all)) context.skip(all.slice(-1000));
  expect([exitCode, await records()], all).toEqual([1, before + 2]);
  expect(all).toMatch(/^second \(.*\n +failing since/m);
});

/** Returns a function that runs one container of a night on Kubernetes. */
async function prepareNight(
  name: string,
  variables: object = {},
): Promise<(step: string, index?: number) => ReturnType<typeof shell>> {
  const { data } = read("drills.cronjob.yml") as { data: { "night.sh": string } };
  const script = join(ci, "night.sh");
  writeFileSync(script, data["night.sh"]);

  const env = { DATA: volume, NIGHT: name, SHARDS: "2", ...variables };
  const clone = `REPOSITORY=file://${project} bash ${script} clone`;
  const { all, exitCode } = await job([restoreCache("$DATA/.drillbook-cache"), clone, `bash ${script} install`], env);
  expect(exitCode, all).toBe(0);

  return async (step, index = 0) =>
    job([`bash ${script} ${step}`], { ...env, JOB_COMPLETION_INDEX: index, DRILLBOOK_HOST_NAME: `node-${index}` });
}

test("fails the CronJob if a shard never reports, and keeps the other shard's results", async (context) => {
  const container = await prepareNight("lost-shard");
  const first = await container("shard", 0);
  if (isUndecided(first.all)) context.skip(first.all.slice(-1000));
  expect(first.exitCode, first.all).toBe(0);

  const { all, exitCode } = await container("report");
  expect(exitCode, first.all + all).toBe(4);
  expect(all).toMatch(/second +inconclusive.*\n +Shard 2\/2 died[^]*first +passed/);

  const check =
    "ls $DATA/{drill-history/first,reports/metrics.prom} && npx --no-install drillbook report $DATA/reports/*-first-*";
  expect(await shell(check, project, { DATA: volume })).toEqual({
    exitCode: 0,
    all: expect.stringContaining("PASSED"),
  });
});

test("writes an RTO statement once both shards of the CronJob have finished", { timeout: 600_000 }, async () => {
  const container = await prepareNight("rto", { RTO: "first --objective 15m --reaction 10m --percentile 50" });

  await container("shard", 0);
  expect(await container("report")).toEqual({ exitCode: 4, all: expect.stringContaining("Shard 2/2 did not finish") });

  await container("shard", 1);
  const { all, exitCode } = await container("report");
  expect(exitCode, all).toBe(0);
  expect(all).toContain("All 5 test recoveries met the RTO of 15 min.");
  expect(all).toMatch(/Hosts +node-0 and node-1 /);
});
