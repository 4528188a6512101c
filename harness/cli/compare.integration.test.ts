/** `compare` without a drill's name. The fake worker takes each run's outcome from the name of its drill. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { commitChange, drillSource } from "../../fixtures/helpers/git-project.ts";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import { writeFilesIn } from "../../fixtures/helpers/sites/write-files.ts";
import { setUpCommandLine } from "../../fixtures/fakes/workers/command-line.ts";

const { drillbook, reports, terminal } = setUpCommandLine([]);

beforeEach(skipWithoutMachines);

/** Commits the drills, then the change, and returns the exit code of the job for pull requests. */
async function checkChange(drillIds: readonly string[], change: string, ...flags: string[]): Promise<number> {
  const { cwd } = terminal();
  for (const id of drillIds) {
    writeFilesIn(cwd, {
      [`drills/${id}/drill.ts`]: drillSource('runbook: api.script("start.sh", { on: "n1" })'),
      [`drills/${id}/start.sh`]: "systemctl start etcd\n",
    });
  }
  commitChange(cwd, "echo {} >drillbook.config.json");
  commitChange(cwd, change);

  return drillbook("compare", "--base=HEAD~", "--fail-on=worse", ...flags);
}

test("runs only the affected drill, and accounts for the others", async () => {
  const change = "echo '# ETCD_PASSWORD=zq8Hk2mVx91LpT4w' >>drills/passes/start.sh; rm -r drills/deleted";

  expect(await checkChange(["passes", "fails", "deleted"], change, "--accept-weakened"), terminal().err()).toBe(0);

  const comment = terminal().out();
  expect(comment).toMatch(
    /^## .*passes: still works[^]*\n\nChanged: \*\*drills\/passes\/start.sh\*\*\n\n```diff\n[^`]*\+# ETCD_/,
  );
  expect(comment).not.toContain("zq8Hk2mVx91LpT4w");
  expect(comment).toContain("| passes | still works | Its files have changed: drills/passes/start.sh. |");
  expect(comment).toContain("| fails | not run | None of the files that it uses have changed. |");
  expect(comment).toContain("| deleted | removed | It was removed or renamed. |");

  const links = [...comment.matchAll(/\]\(<(.+)>\)/g)].map(([, path = ""]) => join(terminal().cwd, path));
  expect(links.filter(existsSync)).toHaveLength(2);
});

test("passes without a run if the change affects no drill", async () => {
  expect(await checkChange(["fails"], "touch README.md")).toBe(0);

  expect(terminal().out()).toContain("| fails | not run |");
  expect(reports()).toEqual([]);
});

test("fails for a new drill that fails, and links to the artifact on GitHub", async () => {
  Object.assign(terminal().environment, {
    GITHUB_ACTIONS: "true",
    GITHUB_SERVER_URL: "https://github.example",
    GITHUB_REPOSITORY: "team/ops",
    GITHUB_RUN_ID: "7",
  });

  expect(await checkChange(["passes"], "mv drills/passes drills/fails", "--accept-weakened")).toBe(1);

  expect(terminal().out()).toMatch(
    /^## .*\n\n### fails: failed\n\n[^]+The head was not compared with the base. There is no/,
  );
  expect(terminal().out()).toContain("report.html](<https://github.example/team/ops/actions/runs/7#artifacts>)");
});

test("links to the job's artifacts on GitLab", async () => {
  Object.assign(terminal().environment, { GITLAB_CI: "true", CI_JOB_URL: "https://gitlab.example/team/ops/-/jobs/7" });

  expect(await checkChange(["passes"], "echo true >>drills/passes/start.sh")).toBe(0);

  expect(terminal().out()).toContain("(<https://gitlab.example/team/ops/-/jobs/7/artifacts/file/");
});

test("fails if drills cannot run, and gives the reason for each", async () => {
  const change = "rm drills/a/start.sh; echo 'throw new Error(\"typo\")' >drills/b/drill.ts";

  expect(await checkChange(["a", "b"], change)).toBe(1);

  expect(terminal().out()).toContain("### a: could not run\n\nThere is no runbook drills/a/start.sh.");
  expect(terminal().out()).toMatch(/### b: could not run\n\n.*typo/);
});

test("does not pass if the host skips an affected drill", async () => {
  expect(await checkChange(["is-skipped"], "touch package-lock.json")).toBe(4);

  expect(terminal().out()).toContain("### is-skipped: could not run\n\nmissing prerequisites");
  expect(terminal().out()).toContain("**The lock file has changed:** package-lock.json.");
});

test.for([
  ["removes the only drill", "rm -r drills/passes"],
  ["renames a drill", "mv drills/passes drills/renamed"],
] as const)("exits with 4 if the change %s", async ([, change]) => {
  expect(await checkChange(["passes"], change)).toBe(4);

  expect(terminal().out()).toMatch(/^## passes: removed.*\n\n.*have changed[^]*\| passes \| a drill \| /);
});

function commitDrill(id: string, source: string): void {
  writeFilesIn(terminal().cwd, { [`drills/${id}/drill.ts`]: source, [`drills/${id}/start.sh`]: "true\n" });
  commitChange(terminal().cwd, "echo {} >drillbook.config.json");
}

test("lists a removed case, and the raised RTO of a drill that has no runbook to compare", async () => {
  const withCases = (cases: string): string =>
    drillSource().replace(/defineDrill.*/, `defineCases({ ...defaults, runbook: null }, { ${cases} });`);
  commitDrill("passes", withCases("kept: {}, dropped: {}"));
  commitDrill("passes", withCases('kept: { objectives: { rto: "1h" } }'));

  expect(await drillbook("compare", "--base=HEAD~", "--fail-on=worse")).toBe(4);

  expect(terminal().out()).toContain("| passes.dropped | a drill | none |\n| passes.kept: objectives.rto | 5m | 1h |");
  expect(terminal().out()).toContain("### passes.kept: passes a changed drill");
});

test("asks for consent if the base of a drill does not load", async () => {
  commitDrill("passes", 'throw new Error("typo");');
  commitDrill("passes", drillSource("runbook: null"));

  expect(await drillbook("compare", "--base=HEAD~", "--fail-on=worse")).toBe(4);
  expect(terminal().out()).toMatch(/does not load.*typo/);
});

test("names the one member for which a drill fails with --each-member", async () => {
  commitDrill(
    "fails-for-n2",
    drillSource('cluster: api.etcd(), fault: api.kill({ targets: "one" }), runbook: api.script("start.sh")'),
  );

  expect(await drillbook("compare", "fails-for-n2", "--base=HEAD", "--fail-on=worse", "--each-member")).toBe(1);
  expect(terminal().out()).toContain(
    "no longer works for n2\n\nThe head failed for n2. The head passed for n1 and n3.",
  );

  expect(await drillbook("run", "fails-for-n2", "--each-member")).toBe(1);
  expect(terminal().out()).toContain("The drill failed for n2.");
  expect(terminal().out()).toContain("--member n2");
});

test("prints neither the old nor the new password of a plan", async () => {
  const planWith = (password: string): string =>
    `runbook: runbook.md\nvalues:\n  <db password>: ${password}\nsteps: [{ block: echo, on: n1 }]\n`;
  writeFilesIn(terminal().cwd, {
    "drills/passes/runbook.md": "```sh\necho <db password>\n```\n",
    "drills/passes/runbook.plan.yaml": planWith("canary_old"),
  });
  commitDrill("passes", drillSource('runbook: "runbook.md"'));
  writeFilesIn(terminal().cwd, { "drills/passes/runbook.plan.yaml": planWith("canary_new") });

  await drillbook("compare", "--base=HEAD");

  expect(terminal().out()).toContain("-  <db password>: [secret left out");
  expect(terminal().out() + terminal().err()).not.toContain("canary");
});
