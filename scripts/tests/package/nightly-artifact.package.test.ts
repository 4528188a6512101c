/** Runs the nightly job for two nights with the packed package, and opens its artifact in Chromium. */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { chromium, type Page } from "playwright-core";
import { afterAll, expect, test, type TestContext } from "vitest";
import {
  COMMIT,
  installPackage,
  isUndecided,
  project,
  shell,
  writeQuickDrills,
} from "../../../fixtures/helpers/live/user-project.ts";
import { programOrSkip } from "../../../fixtures/helpers/program-or-skip.ts";

const ci = mkdtempSync(join(tmpdir(), "drillbook-nights-"));
afterAll(() => [ci, project].forEach((folder) => rmSync(folder, { recursive: true, force: true })));

/** Reports in a fresh clone, so that only the history branch carries over. Returns the URL of the artifact. */
async function runNight(context: TestContext): Promise<URL> {
  const drill = await shell("npx --no-install drillbook-ci run drills 1/1");
  if (drill.exitCode !== 0 && isUndecided(drill.all)) context.skip(drill.all.slice(-1000));
  expect(drill.exitCode, drill.all).toBe(0);

  const job = mkdtempSync(join(ci, "night-"));
  const steps = [
    `git clone -q --depth 1 file://${project} .`,
    `mv ${project}/shards .`,
    "npm ci",
    "npx --no-install drillbook-ci report-with-history --site",
    "git fetch --quiet reports/drill-history.bundle drill-history",
    "git push origin FETCH_HEAD:refs/heads/drill-history",
    "mv reports artifact",
  ];
  const report = await shell(steps.join("\n"), job);
  expect(report.exitCode, report.all).toBe(0);

  return pathToFileURL(join(job, "artifact/"));
}

/** Follows the links to files through all of Drillbook's own pages. */
async function findDeadLinks(page: Page, startUrls: readonly string[]): Promise<readonly string[]> {
  const urls = new Set(startUrls);

  // The loop also visits the URLs that it adds.
  for (const url of urls) {
    const isOwnPage = url.endsWith(".html") && !url.includes("/allure-report/");
    if (!isOwnPage || !existsSync(new URL(url))) continue;

    await page.goto(url);
    const links = await page.evaluate<string[]>("[...document.links].map((link) => link.href)");
    for (const link of links) if (link.startsWith("file:")) urls.add(link);
  }

  return [...urls].filter((url) => !existsSync(new URL(url)));
}

test(
  "links the history to a member's log and to Allure's trend after two nights",
  { timeout: 600_000 },
  async (context) => {
    const executablePath = await programOrSkip(context, "chromium", "chromium");
    await programOrSkip(context, "java", "default-jre-headless");

    expect(await installPackage()).toMatchObject({ exitCode: 0 });
    rmSync(join(project, "drills"), { recursive: true });
    writeQuickDrills(["first"]);
    const setup = await shell(`npx --no-install drillbook init --ci github; git init -q; ${COMMIT}`);
    expect(setup).toMatchObject({ exitCode: 0 });

    await runNight(context);
    const artifact = await runNight(context);

    await using browser = await chromium.launch({ executablePath });
    const page = await browser.newPage();
    await page.goto(`${artifact.href}index.html`);
    await page.waitForURL("**/report.html");

    const history = `${artifact.href}history.html`;
    const startUrls = [page.url(), history, `${artifact.href}site/index.html`];
    expect(await findDeadLinks(page, startUrls)).toEqual([]);

    await page.goto(history);
    await page.locator(".overview").getByRole("link").last().click();
    await page.locator("#evidence-title").click();
    await page.getByRole("link", { name: "evidence/nodes/n1/etcd.log" }).click();
    await page.getByText("ready to serve client requests").waitFor();

    await page.goto(history);
    await page.getByRole("link", { name: "Open the Allure report" }).click();
    for (const build of ["#1", "#2"]) await page.locator("svg").getByText(build, { exact: true }).waitFor();
  },
);
