/** `npm run generate-samples`: makes the docs' pictures, the README's sample output, and reports/sample/. */
import { cpSync, globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { execa } from "execa";
import { chromium } from "playwright-core";
import { renderHtml } from "../harness/analysis/report/write.ts";
import { judgeRun } from "../harness/runner/results/stored-run.ts";
import { parseScriptOptions } from "./script-options.ts";

const ROOT = dirname(import.meta.dirname);
const MAX_PICTURE_BYTES = 250_000;
const PICTURE_WIDTH = 1100;
const PICTURE_MARGIN = 8;
const USAGE = `Usage: npm run generate-samples -- [--start] [--kubeadm RUN] [--database RUN] [--report RUN] [--history PAGE]
  --start         run \`npm start\`, for its output and reports/sample/
  --kubeadm RUN   the failed run of the kubeadm tutorial, for its verdict
  --database RUN  a passed run of kubeadm-postgres.volume-lost, for the tutorial's picture; needs chromium
  --report RUN    a failed run, for the picture of the report; needs chromium
  --history PAGE  a history.html, for its picture; needs chromium`;

const options = parseScriptOptions(USAGE, { database: "", history: "", kubeadm: "", report: "" }, ["start"]);
const { database, history, kubeadm, report, start } = options;
if (!Object.values(options).some(Boolean)) throw new Error(USAGE);

using scratch = mkdtempDisposableSync(join(tmpdir(), "drillbook-sample-"));

if (start) {
  const output = await outputOf("scripts/start.ts");
  showInReadme("start", /^PASSED[^]*report\.html$/m, output.replaceAll(`${scratch.path}/`, ""));

  const [run = ""] = globSync(join(scratch.path, "reports/*etcd-quorum-loss*"));
  for (const file of ["junit.xml", "result.json", "summary.md"]) {
    cpSync(join(run, file), join(ROOT, "reports/sample", file));
  }
  writeFileSync(join(ROOT, "reports/sample/report.html"), await pageOf(run));
}

if (kubeadm !== "") {
  // Write the report again, in a copy, so that it looks as today's do.
  cpSync(resolve(kubeadm), join(scratch.path, "run"), { recursive: true });
  showInReadme("kubeadm", /^FAILED[^]*?^ +help: .*/m, await outputOf("harness/cli/main.ts", "report", "run"));
}

if (database !== "") await savePicture("tutorials/database-report.png", await pageOf(database), "#timeline");
if (report !== "") await savePicture("report.png", await pageOf(report), "#steps");
if (history !== "") await savePicture("history.png", readFileSync(history, "utf8"), ".answer");

/** Renders a run's report without links, because the evidence is not published with it. */
async function pageOf(runDir: string): Promise<string> {
  const { ledger, result } = await judgeRun(runDir);
  return renderHtml(ledger, result);
}

/** Saves a picture of the page, from its top to the end of `lastElement`, below docs/. */
async function savePicture(file: string, html: string, lastElement: string): Promise<void> {
  const { stdout: executablePath } = await execa("which", ["chromium"]);
  await using browser = await chromium.launch({ executablePath, args: ["--disable-lcd-text"] });
  const page = await browser.newPage({ viewport: { width: PICTURE_WIDTH, height: 700 } });
  await page.setContent(html);

  const box = await page.locator(lastElement).boundingBox();
  if (box === null) throw new Error(`The page for ${file} does not show ${lastElement}.`);

  const clip = { x: 0, y: 0, width: PICTURE_WIDTH, height: box.y + box.height + PICTURE_MARGIN };
  const picture = await page.screenshot({ clip, fullPage: true });
  if (picture.length > MAX_PICTURE_BYTES) throw new Error(`${file} is too large: ${picture.length} bytes.`);

  writeFileSync(join(ROOT, "docs", file), picture);
}

async function outputOf(script: string, ...args: string[]): Promise<string> {
  // `report` exits with 1 for a failed run. `showInReadme` checks the verdict.
  const execaOptions = { cwd: scratch.path, env: { NO_COLOR: "1" }, all: true, reject: false } as const;
  return (await execa(process.execPath, [join(ROOT, script), ...args], execaOptions)).all;
}

/** Puts the matching part of the output into the code block below `<!-- sample:NAME -->`. */
function showInReadme(name: string, part: RegExp, output: string): void {
  const [sample] = part.exec(output) ?? [];
  const readme = readFileSync(join(ROOT, "README.md"), "utf8");
  const block = RegExp(`(?<=<!-- sample:${name} -->\n\`{3}text\n)[^]*?(?=\n\`{3})`);
  if (sample === undefined) throw new Error(`The output does not match ${part}:\n${output}`);
  if (!block.test(readme)) throw new Error(`README.md has no block for the sample "${name}".`);

  writeFileSync(
    join(ROOT, "README.md"),
    readme.replace(block, () => sample),
  );
}
