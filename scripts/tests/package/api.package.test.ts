/** Follows the how-to pages in an empty folder, with the packed package. */
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test, type TestContext } from "vitest";
import {
  installPackage,
  isUndecided,
  project,
  ROOT,
  shell,
  writeHangDrill,
} from "../../../fixtures/helpers/live/user-project.ts";
import { blocksOf } from "../../../harness/runbook/index.ts";

/** The pages' code blocks that name their file in a comment. */
const FILES = new Map(
  ["add-a-platform", "add-a-fault", "run-from-code"]
    .flatMap((page) => blocksOf(readFileSync(join(ROOT, `docs/how-to/${page}.md`), "utf8"), page))
    .filter(({ kind }) => kind === "code")
    .flatMap(({ text }) => {
      const [, path] = /^(?:\/\/|#|<!--) (drills\/[\w./-]+|[\w.]+\.ts$)/m.exec(text) ?? [];
      return path === undefined ? [] : [[path, `${text}\n`] as const];
    }),
);

function write(path: string, text: string): void {
  mkdirSync(dirname(join(project, path)), { recursive: true });
  writeFileSync(join(project, path), text, { mode: 0o755 });
}

/** An import of Drillbook needs Node 24, and the `node` on the PATH may be older. */
const NODE_24 = process.execPath;

const DRILLBOOK = "npx --no-install drillbook";

async function run(context: TestContext, command: string): ReturnType<typeof shell> {
  const result = await shell(command);
  if (isUndecided(result.all)) context.skip(result.all.slice(-1000));
  return result;
}

const ending = (exitCode: number, text: RegExp): object => ({ exitCode, all: expect.stringMatching(text) });

beforeAll(async () => {
  await installPackage();
  rmSync(join(project, "drills/restore"), { recursive: true });
  for (const [path, text] of FILES) write(path, text);
  await shell("npm pkg set type=module");
  for (const drill of ["onekube", "config-lost"]) {
    await shell(`${DRILLBOOK} read drills/${drill}/runbook.md --accept`);
  }

  for (const name of ["vitest", ".bin/allure", "@types"]) {
    symlinkSync(join(ROOT, "node_modules", name), join(project, "node_modules", name));
  }
});

afterAll(() => rmSync(project, { recursive: true, force: true }));

test("keeps the examples short, and type-checks them", async () => {
  const lineCount = (path: string): number => FILES.get(path)?.split("\n").length ?? Infinity;
  expect(lineCount("drills/onekube/platform.ts") + lineCount("drills/onekube/onekube")).toBeLessThan(150);
  expect(lineCount("drills/config-lost/fault.ts")).toBeLessThan(30);

  const flags = "--noEmit --strict --module nodenext --allowImportingTsExtensions --types node --skipLibCheck";
  expect(await shell(`${ROOT}/node_modules/.bin/tsc ${flags} *.ts drills/*/*.ts`)).toEqual({ exitCode: 0, all: "" });
});

test("recovers a custom platform from a loss of quorum", async (context) => {
  expect(await run(context, `${DRILLBOOK} run onekube`)).toEqual(ending(0, /^PASSED .* with no data loss/m));
});

test("fails a custom platform with an empty runbook", async (context) => {
  write("empty.md", "```sh\ntrue\n```\n");
  write("empty.plan.yaml", "runbook: empty.md\nsteps: [{ block: true, on: survivor }]");
  expect(await run(context, `${DRILLBOOK} run onekube --runbook empty.md`)).toEqual(
    ending(1, /^FAILED [^]*not recovered after/m),
  );
});

test("runs a custom fault and check through runDrill, and writes an Allure report", async (context) => {
  expect(await run(context, `${NODE_24} nightly.ts`)).toEqual(ending(0, /^PASSED [^]*censored: false/));
  if ((await shell("java -version")).exitCode !== 0) context.skip("Allure needs Java");
  expect(await run(context, `${DRILLBOOK} report --allure reports/*config-lost*`)).toEqual(ending(0, /allure-report/));
});

test("passes a drill in Vitest, and fails a runbook that breaks a custom check", async (context) => {
  for (const [path, text] of FILES) {
    if (path.includes("config-lost")) {
      write(path.replace("config-lost", "careless"), text.replace("systemctl start", "chmod 666 /etc/etcd/*.yml\n$&"));
    }
  }

  await shell(`${DRILLBOOK} read drills/careless/runbook.md --accept`);
  const { all } = await shell(`NO_COLOR=1 ${NODE_24} node_modules/vitest/vitest.mjs run config-lost careless`);
  if (isUndecided(all)) context.skip(all.slice(-1000));
  expect(all).toMatch(/^Verdict: FAILED .*careless[^]*[Yy]our check "the settings are not wor/m);
  expect(all).toMatch(/Tests +1 failed \| 1 passed/);
});

test("passes when a MicroK8s member hangs and resumes", { timeout: 900_000 }, async (context) => {
  writeHangDrill("microk8s()");

  expect(await run(context, `${DRILLBOOK} run hang`)).toEqual(ending(0, /^PASSED /m));
});
