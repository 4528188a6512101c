/** `npm run generate-samples`: makes the README's picture and sample output, and reports/sample/, from real runs. */
import { cpSync, globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { chromium } from "playwright-core";
import { parseScriptOptions } from "./script-options.ts";

const ROOT = dirname(import.meta.dirname);
const MAX_PICTURE_BYTES = 150_000;
const USAGE = `Usage: npm run generate-samples -- [--start] [--kubeadm RUN]
  --start        run \`npm start\`, for its output and reports/sample/
  --kubeadm RUN  the failed run of the kubeadm tutorial, for its verdict and the picture; needs chromium`;

const { kubeadm, start } = parseScriptOptions(USAGE, { kubeadm: "" }, ["start"]);
if (!start && kubeadm === "") throw new Error(USAGE);

using scratch = mkdtempDisposableSync(join(tmpdir(), "drillbook-sample-"));

if (start) {
  const output = await outputOf("scripts/start.ts");
  showInReadme("start", /^PASSED[^]*report\.html$/m, output.replaceAll(`${scratch.path}/`, ""));

  const [run = ""] = globSync(join(scratch.path, "reports/*etcd-quorum-loss*"));
  for (const file of ["junit.xml", "report.html", "result.json", "summary.md"]) {
    cpSync(join(run, file), join(ROOT, "reports/sample", file));
  }
}

if (kubeadm !== "") {
  // Write the report again, in a copy, so that it looks as today's do.
  cpSync(resolve(kubeadm), join(scratch.path, "run"), { recursive: true });
  showInReadme("kubeadm", /^FAILED[^]*?^ +help: .*/m, await outputOf("harness/cli/main.ts", "report", "run"));

  const { stdout: executablePath } = await execa("which", ["chromium"]);
  await using browser = await chromium.launch({ executablePath });
  const page = await browser.newPage({ viewport: { width: 1100, height: 682 } });
  await page.goto(pathToFileURL(join(scratch.path, "run/report.html")).href);

  const picture = await page.screenshot();
  if (picture.length > MAX_PICTURE_BYTES) throw new Error(`The picture is too large: ${picture.length} bytes.`);

  writeFileSync(join(ROOT, "docs/report.png"), picture);
}

async function outputOf(script: string, ...args: string[]): Promise<string> {
  // `report` exits with 1 for a failed run. `showInReadme` checks the verdict.
  const options = { cwd: scratch.path, env: { NO_COLOR: "1" }, all: true, reject: false } as const;
  return (await execa(process.execPath, [join(ROOT, script), ...args], options)).all;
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
