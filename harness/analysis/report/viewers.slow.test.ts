/** Opens the reports in programs that we did not write: Chromium and Allure. */
import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import axe from "axe-core";
import { execa } from "execa";
import { chromium, type Browser, type BrowserContextOptions, type Page } from "playwright-core";
import { afterAll, expect, test, type TestContext } from "vitest";
import { recordingFile } from "../../../fixtures/suites/verdicts/recordings.ts";
import { programOrSkip } from "../../../fixtures/helpers/program-or-skip.ts";
import { longLedger } from "../../../fixtures/builders/ledgers/long.ts";
import { HOSTILE_STRINGS } from "../../../fixtures/builders/reports/hostile.ts";
import { mapEntries } from "../../../fixtures/builders/ledgers/build.ts";
import { sixtyNights } from "../../../fixtures/builders/reports/nights.ts";
import { answerOf, DEFAULT_MAX_AGE_MS, renderHistoryPage } from "../history/index.ts";
import { judge, judgeSuite, runRecord, type DrillResult } from "../judge/index.ts";
import { readLedger } from "../../ledger/index.ts";
import { writeReports, writeSuiteReports } from "./index.ts";

const RECORDED = [
  ["etcd-quorum-loss.passed", "passed"],
  ["never-copies-the-snapshot", "failed"],
  ["kubeadm-postgres.volume-lost.passed", "passed"],
  ["two-snapshots", "failed"],
  ["etcd-transient-quorum-loss.majority-partitioned.inconclusive", "inconclusive"],
  ["hypershift-member-corrupt.broken", "broken"],
] as const;

/** etcd cannot read the directory that the restore has created. */
const STOP_WITH_LOGS = "no-chown.with-logs";
const DECISIVE_LINE = "permission denied";

const root = await mkdtemp(join(tmpdir(), "drillbook-viewers-"));
let browser: Browser | undefined;
afterAll(async () => {
  await browser?.close();
  await rm(root, { recursive: true });
});

async function reported(file: string): Promise<DrillResult> {
  const ledger = await readLedger(file);
  const result = judge(ledger);
  await writeReports({ ledger, result, runDir: join(root, result.runId) });
  return result;
}

async function recorded(name: string): Promise<DrillResult> {
  return reported(recordingFile(name));
}

/** Writes the suite of a passed, a failed and an inconclusive drill, and returns its folder's name. */
async function suite(): Promise<string> {
  const results = await Promise.all([RECORDED[0], RECORDED[1], RECORDED[4]].map(async ([name]) => recorded(name)));
  const asked = { drills: results.map(({ drillId }) => drillId), shard: null, versions: [], seeds: 1, controls: false };
  const runs = results.map((result) => runRecord(result));
  const about = { suiteId: "suite", startedAt: "2026-01-02T03:04:05.000Z", interrupted: false, request: asked };
  await writeSuiteReports(judgeSuite(about, runs), join(root, about.suiteId), []);
  return about.suiteId;
}

/** `noise` collects console messages, page errors and every request but that for the report. */
async function open(
  context: TestContext,
  folder: string,
  options: BrowserContextOptions = {},
): Promise<{ page: Page; noise: readonly string[] }> {
  browser ??= await chromium.launch({ executablePath: await programOrSkip(context, "chromium", "chromium") });
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 }, ...options });
  context.onTestFinished(async () => page.close());
  const { href } = pathToFileURL(join(root, folder, "report.html"));
  const noise: string[] = [];
  page.on("console", (message) => noise.push(message.text()));
  page.on("pageerror", (error) => noise.push(error.message));
  page.on("request", (request) => request.url().split("#")[0] === href || noise.push(request.url()));
  await page.goto(href);
  return { page, noise };
}

/** Checks print, dark mode and a phone's width. Leaves everything unfolded. */
async function expectReadable(page: Page): Promise<void> {
  const pdf = await page.pdf({ format: "Letter", margin: { top: "1cm", right: "1cm", bottom: "1cm", left: "1cm" } });
  expect(pdf.toString("latin1").match(/\/Type \/Page\b/g)?.length).toBeLessThan(6);

  await page.emulateMedia({ colorScheme: "dark" });
  const rgb = async (property: string): Promise<number[]> =>
    page.evaluate(`getComputedStyle(document.body).${property}.match(/\\d+/g).map(Number)`);
  expect(Math.max(...(await rgb("backgroundColor")))).toBeLessThan(50);
  expect(Math.min(...(await rgb("color")))).toBeGreaterThan(200);

  await page.setViewportSize({ width: 400, height: 800 });
  await page.evaluate(`document.querySelectorAll("details").forEach((locator) => (locator.open = true))`);
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(400);
}

/** The distinct horizontal extents of the scale and of all rows. */
async function timeAxes(page: Page): Promise<ReadonlySet<string>> {
  const boxes = await Promise.all(
    (await page.locator(".scale, svg").all()).map(async (locator) => locator.boundingBox()),
  );
  return new Set(boxes.map((box) => `${box?.x} ${box?.width}`));
}

test.for(RECORDED)("opens %s offline, in print, in dark mode and on a phone", async ([name, outcome], context) => {
  const { page, noise } = await open(context, (await recorded(name)).runId);
  expect(await page.locator(".outcome").textContent()).toBe(outcome);
  expect(await page.locator(".finding.passed:visible").count()).toBe(0);
  expect((await timeAxes(page)).size).toBe(1);
  await expectReadable(page);
  expect((await timeAxes(page)).size).toBe(1);
  expect(noise).toEqual([]);
});

test.for([
  ["never-copies-the-snapshot", ["72 | etcdutl snapshot restore", "snapshot.db: no such file or directory"]],
  ["one-into-live", ["^ restored only", "8 | etcdutl snapshot restore"]],
  ["other-token", ["n3 logged: cluster ID mismatch"]],
] as const)("shows the cause of %s without scrolling", async ([name, texts], context) => {
  const { page } = await open(context, (await recorded(name)).runId);
  for (const text of texts) {
    const box = await page.locator("#failure").getByText(text).last().boundingBox();
    expect(box === null ? Infinity : box.y + box.height).toBeLessThan(720);
  }
});

test.for([true, false])(
  "leads from a failure to etcd's decisive log line (scripts: %s)",
  async (javaScriptEnabled, context) => {
    const { page, noise } = await open(context, (await recorded(STOP_WITH_LOGS)).runId, { javaScriptEnabled });

    const panel = page.locator(".panel:visible");
    expect(await panel.innerText()).toMatch(/exit 1[^]*systemctl start etcd[^]*no answer/);
    expect(await panel.locator(".log").innerText()).toContain(DECISIVE_LINE);

    await page.locator("#failure").getByRole("link", { name: "log of etcd-2" }).click();
    const line = page.locator("#logs li:target");
    expect(await line.innerText()).toContain(DECISIVE_LINE);
    expect((await line.boundingBox())?.y).toSatisfy((y: number) => y >= 0 && y < 720);

    expect(await page.getByRole("search").isVisible()).toBe(javaScriptEnabled);
    expect(noise).toEqual([]);
  },
);

test("filters the log by machine, level and text, until a link needs a hidden line", async (context) => {
  const { page } = await open(context, (await recorded(STOP_WITH_LOGS)).runId);
  const shown = async (column: number): Promise<readonly string[]> => {
    const cells = await page.locator(`#logs li:visible > :nth-child(${column})`).allTextContents();
    return [...new Set(cells.map((cell) => cell.split(" ")[0] ?? ""))].toSorted();
  };
  expect(await shown(2)).toEqual(["etcd-1", "etcd-2", "etcd-3"]);

  await page.getByLabel("Machine").selectOption("etcd-1");
  expect(await shown(2)).toEqual(["etcd-1"]);

  await page.getByLabel("Level").selectOption("warnings and errors");
  expect(await shown(3)).toContain("warning");
  expect(await shown(3)).not.toContain("info");

  await page.getByLabel("Level").selectOption("all");
  await page.getByLabel("Text").fill("READY to serve");
  expect(await shown(4)).toEqual(["ready"]);

  await page.getByRole("link", { name: "log of etcd-2" }).click();
  expect(await page.locator("#logs li:target").isVisible()).toBe(true);
});

test.for(["#failure", "#timeline", "#runbook", "nav"])(
  "selects a step in %s with the keyboard, and opens its URL",
  async (part, context) => {
    const { runId } = await recorded(STOP_WITH_LOGS);
    const { page } = await open(context, runId);
    const failingStep = await page.locator(".panel:visible").getAttribute("id");
    await page.locator("#runbook-title").click();

    const link = page.locator(`${part} a[href^="#step-"]:not([tabindex], [href="#${failingStep}"])`).first();
    const fragment = await link.getAttribute("href");
    await link.press("Enter");
    await page.locator(`nav [aria-current][href="${fragment}"]`).waitFor();

    const { page: pageWithoutScripts } = await open(context, runId, { javaScriptEnabled: false });
    await pageWithoutScripts.goto("about:blank");
    await pageWithoutScripts.goto(page.url());
    expect(`#${await pageWithoutScripts.locator(".panel:visible").getAttribute("id")}`).toBe(fragment);
  },
);

test.for([
  [STOP_WITH_LOGS, "light"],
  [STOP_WITH_LOGS, "dark"],
  ["kubeadm-postgres.volume-lost.passed", "light"],
  ["kubeadm-postgres.volume-lost.passed", "dark"],
] as const)("has no serious accessibility violation in %s in %s mode", async ([name, colorScheme], context) => {
  const { page } = await open(context, (await recorded(name)).runId, { colorScheme });
  await page.evaluate(`document.querySelectorAll("details").forEach((details) => (details.open = true))`);

  await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>(`axe.run({ resultTypes: ["violations"] })`);

  const serious = violations.filter(({ impact }) => impact === "serious" || impact === "critical");
  expect(serious.map(({ id, nodes }) => `${id}: ${nodes[0]?.html} ${nodes[0]?.failureSummary}`)).toEqual([]);
});

test("runs no script from hostile output, even if it were not escaped", async (context) => {
  const attack = `</script><script>wasAttacked = true</script><img src=x onerror="wasAttacked = true">`;
  const text = [...HOSTILE_STRINGS, attack].join(" ");
  const original = await readLedger(recordingFile(STOP_WITH_LOGS));
  const withOutput = mapEntries(original, "step", (step) => ({ ...step, outputTail: text }));
  const ledger = mapEntries(withOutput, "log-excerpt", (excerpt) => ({
    ...excerpt,
    lines: excerpt.lines.slice(-3).map((line) => ({ ...line, text })),
  }));
  await writeReports({ ledger, result: judge(ledger), runDir: join(root, "hostile") });

  const { page, noise } = await open(context, "hostile");
  await page.getByLabel("Text").fill(attack);
  expect(await page.locator("#logs li:visible").count()).toBeGreaterThan(0);
  expect(noise).toEqual([]);

  const file = join(root, "hostile/report.html");
  await writeFile(file, (await readFile(file, "utf8")).replace("<main>", `<main>${attack}`));
  await page.reload();
  expect(await page.evaluate("typeof wasAttacked")).toBe("undefined");
  expect(noise.join()).toContain("Content Security Policy");
});

test("keeps the report of 100,000 operations under 2 MB", async (context) => {
  const file = join(root, "long.ndjson");
  await writeFile(file, Array.from(longLedger(100_000), (line) => `${JSON.stringify(line)}\n`).join(""));
  const { runId } = await reported(file);
  const { size } = await stat(join(root, runId, "report.html"));
  expect(size).toBeLessThan(2_000_000);

  const { page, noise } = await open(context, runId);
  const loadMs = await page.evaluate<number>(`performance.getEntriesByType("navigation")[0].duration`);
  await context.annotate(`${size} bytes, loaded in ${Math.round(loadMs)} ms`);
  await expectReadable(page);
  expect(noise).toEqual([]);
});

test("opens a history of 60 nights offline, in print, in dark mode and on a phone", async (context) => {
  await mkdir(join(root, "history"));
  const answer = answerOf(sixtyNights(), [], { now: new Date("2026-11-30"), maxAgeMs: DEFAULT_MAX_AGE_MS });
  await writeFile(join(root, "history/report.html"), renderHistoryPage(answer));
  const { page, noise } = await open(context, "history");

  const pdf = await page.pdf({ format: "A4" });
  expect(pdf.toString("latin1").match(/\/Type \/Page\b/g)).toHaveLength(1);

  await page.clock.setFixedTime("2026-12-05");
  await page.reload();
  expect(await page.locator("#outdated").isVisible()).toBe(true);
  expect(await page.locator(".answer .chip.passed").count()).toBe(0);

  await expectReadable(page);
  expect(noise).toEqual([]);
});

test("opens a suite at its failure, which links to the run", async (context) => {
  const { page, noise } = await open(context, await suite());
  expect(await page.locator(".chip:visible").allTextContents()).toEqual(["failed", "inconclusive"]);
  await expectReadable(page);
  expect(noise).toEqual([]);
  await page.getByRole("link").first().click();
  expect(await page.locator("#failure").textContent()).toContain("no such file or directory");
});

test("writes JUnit XML that Allure reads, for a run and for a suite", async (context) => {
  await programOrSkip(context, "java", "default-jre-headless");
  const { findings, runId } = await recorded("never-copies-the-snapshot");
  const site = join(root, "site");

  // Allure does not descend into allure-results/, so junit.xml is all that it reads.
  const folders = [join(root, runId), join(root, await suite())];
  await execa({ preferLocal: true, env: { ALLURE_NO_ANALYTICS: "true" } })`allure generate -o ${site} ${folders}`;
  const read = async (file: string): Promise<unknown> => JSON.parse(await readFile(join(site, file), "utf8"));
  const cases = (await read("widgets/status-chart.json")) as readonly Record<"uid" | "name" | "status", string>[];
  expect(Object.fromEntries(cases.map(({ name, status }) => [name, status]))).toEqual({
    verdict: "failed",
    ...Object.fromEntries(findings.map(({ checkId, outcome }) => [checkId, outcome.replace("inconclusive", "broken")])),
    "etcd-quorum-loss": "passed",
    "etcd-quorum-loss-snapshot-restore.live-member": "failed",
    "etcd-transient-quorum-loss.majority-partitioned": "broken",
  });

  expect(await read(`data/test-cases/${cases.find(({ name }) => name === "verdict")?.uid}.json`)).toMatchObject({
    statusMessage: expect.stringContaining("Stopped at line 72"),
    statusTrace: expect.stringMatching(/never-copies-the-snapshot\.md:72.*no such file or directory/s),
  });
});
