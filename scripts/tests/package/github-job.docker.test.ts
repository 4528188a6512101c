/** Runs the nightly workflow of `init --ci github` under act, with the packed package, its action and its image. */
import { existsSync, mkdtempDisposableSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { runNightlyWorkflow } from "../../../fixtures/fakes/github/act.ts";
import { startIssuesApi } from "../../../fixtures/fakes/github/issues-api.ts";
import { seedCache } from "../../../fixtures/helpers/image/seed-cache.ts";
import {
  COMMIT,
  installPackage,
  project,
  shell,
  writeQuickDrills,
} from "../../../fixtures/helpers/live/user-project.ts";
import { engineEnvironment } from "../../../harness/sandbox/machine/index.ts";
import { findEngine } from "../../../harness/sandbox/programs/index.ts";
import { findDevTool } from "../../dev-tools.ts";

/** Enough to build the image and etcd. */
const timeout = 1_200_000;

afterAll(() => rmSync(project, { recursive: true, force: true }));

test("reports a pass, caches the programs, pushes the history and closes the issue", { timeout }, async ({ skip }) => {
  const engine = await findEngine();
  if (!("version" in engine)) return skip(`no Docker engine answers; ${engine.remedy}`);

  const act = await findDevTool("act");
  if (act === undefined) return skip("install act or micromamba");

  const java = await shell("command -v java");
  if (java.exitCode !== 0) skip("install Java, which GitHub's runners have and Allure needs");

  await seedCache(engine, `drillbook-${process.getuid?.()}`);
  expect(await installPackage()).toMatchObject({ exitCode: 0 });
  rmSync(join(project, "drills"), { recursive: true });
  writeQuickDrills(["first"]);
  const setup = await shell(`npx --no-install drillbook init --ci github; git init -q; ${COMMIT}`);
  expect(setup).toMatchObject({ exitCode: 0 });

  await using api = await startIssuesApi(["<!-- drillbook:first -->"]);
  using artifacts = mkdtempDisposableSync(join(tmpdir(), "drillbook-artifacts-"));
  using work = mkdtempDisposableSync(join(tmpdir(), "drillbook-act-"));
  const { all, exitCode } = await runNightlyWorkflow(act, {
    project,
    artifactsDir: artifacts.path,
    workDir: work.path,
    apiUrl: api.url,
    env: engineEnvironment(engine),
  });

  expect(exitCode, all).toBe(0);
  expect(all).toMatch(/Drills\/drill.*Summary - .*PASSED/);
  expect(all).toMatch(/Drills\/report.*Summary - .*1 of 1 drill recovered in the last 18 h[^]*PASSED/);
  expect(api.issues).toMatchObject([{ state: "closed" }]);

  const pages = ["index.html", "site/index.html", "history.html"];
  expect(pages.filter((page) => !existsSync(join(artifacts.path, "drill-report", page)))).toEqual([]);

  const cached = await shell(`tar --list --file ${artifacts.path}/cache`);
  expect(cached.all).toMatch(/^\.\/etcd-.*\/etcdctl$/m);

  const history = await shell("git ls-tree -r --name-only drill-history");
  expect(history.all).toMatch(/^first\/.*\.json$/m);
  expect(history.all).toContain("allure/history/history-trend.json");
});
