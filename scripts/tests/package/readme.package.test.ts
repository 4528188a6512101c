/** Follows the README and the tutorials in an empty folder, with the packed package. */
import { globSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  commandToFillInPlan,
  examplesOf,
  installPackage,
  isUndecided,
  project,
  ROOT,
  sampleLinesOf,
  shell,
} from "../../../fixtures/helpers/live/user-project.ts";
import { STARTER_DRILLS } from "../../../harness/runner/load/catalogue.ts";
import { PUBLIC_MODULES } from "../../build/public-modules.ts";
import { GENERATED_PAGES } from "../../generate-docs.ts";
import { deadLinks } from "../../generate-docs/links.ts";

const TUTORIAL = "docs/tutorials/etcd.md";
const [, init, accept = "", run = "", breakAndRun = "", ...untested] = examplesOf(TUTORIAL, "sh");
const [drill = ""] = examplesOf(TUTORIAL, "ts");
const drillFile = join(project, "drills/restore/drill.ts");
const tsc = `${ROOT}/node_modules/.bin/tsc --noEmit --strict --module nodenext`;

let installed: Awaited<ReturnType<typeof shell>>;
beforeAll(async () => void (installed = await installPackage()));
afterAll(() => rmSync(project, { recursive: true, force: true }));

test("uses only the tested commands of CI and the tutorial in the README", () => {
  const commands = examplesOf("README.md", "sh").flatMap((block) => block.replaceAll(/ +#.*/g, "").split("\n"));
  // Without its flags, `init` asks for them. first-run.slow.test.ts answers in a terminal.
  const initWithoutFlags = init
    ?.split("\n")
    .at(-1)
    ?.replace(/ --platform .*/, "");

  expect(commands).toEqual(["npm ci", "npm start", "npm test", initWithoutFlags, run]);
  expect(untested).toEqual([]);
});

test("gives a command in the README for each drill that CI runs, and for no other", () => {
  const commands = readFileSync(join(ROOT, "README.md"), "utf8").matchAll(/`npm run drill -- run (\S+)`/g);

  expect([...commands].map(([, drillId]) => drillId)).toEqual(Object.values(STARTER_DRILLS));
});

test("has no dead links in the package", () => {
  expect(deadLinks(join(project, "node_modules/drillbook"))).toEqual([]);
});

test("writes the tutorial's drill and plan with init, and confirms the plan with read", async () => {
  expect(installed).toEqual({ exitCode: 0, all: expect.stringContaining("You have not confirmed the plan yet") });
  expect(readFileSync(drillFile, "utf8").trim()).toBe(drill);

  const [entry = ""] = examplesOf(TUTORIAL, "yaml");
  const skeleton = await shell(
    "cp restore.md new.md; npx --no-install drillbook read new.md --write || cat new.plan.yaml",
  );
  for (const line of entry.split("\n")) expect(skeleton.all).toContain(line);

  expect((await shell("npx --no-install drillbook read restore.md")).exitCode).toBe(3);
  expect(await shell(accept)).toMatchObject({ exitCode: 0 });
});

test.for([
  ["objectives:", "objective:", "Did you mean objectives?"],
  ["loseMajority }", "loseMajorty as loseMajority }", "Did you mean loseMajority?"],
  ["loseMajority }", "loseMajority, defineFault }", 'import defineFault from "drillbook/extend" instead'],
  ["members: 3", 'flags: ["--election-timout=1500"]', "--election-timeout"],
] as const)("a mistake in place of %s is refused", async ([right, wrong, hint], { onTestFinished }) => {
  writeFileSync(drillFile, drill.replace(right, wrong));
  onTestFinished(() => writeFileSync(drillFile, drill));
  expect(await shell(run)).toEqual({ exitCode: 2, all: expect.stringContaining(hint) });
});

test("type-checks the drill without other packages, and rejects a wrong option", async () => {
  writeFileSync(drillFile, drill.replace('"leader"', '"leeder"'));
  expect((await shell(`${tsc} ${drillFile}`)).all).toMatch(/^.*Did you mean '"leader"'\?$/);
  writeFileSync(drillFile, drill);
});

test("passes the tutorial's drill", async (context) => {
  const { all, exitCode } = await shell(run);
  if (isUndecided(all)) context.skip(all.slice(-1000));
  expect({ all, exitCode }).toEqual({ all: expect.stringMatching(/^PASSED /m), exitCode: 0 });
  expect(all).toContain("9 of 9 commands ran as written (1 in parallel).");
});

test("fails without chown, and names the fix", async (context) => {
  const { all, exitCode } = await shell(breakAndRun);
  if (isUndecided(all)) context.skip(all.slice(-1000));
  for (const line of sampleLinesOf(TUTORIAL)) expect(all).toContain(line);
  expect(exitCode).toBe(1);
});

test("follows the kubeadm tutorial up to where it needs Docker", async () => {
  const tutorial = "docs/tutorials/kubeadm.md";
  const [create, confirm] = examplesOf(tutorial, "sh");
  const prepare = [create, commandToFillInPlan(tutorial, "etcd-restore.plan.yaml"), confirm].join("\n");

  expect(await shell(prepare)).toEqual({
    exitCode: 0,
    all: expect.stringMatching(/Platform: kind[^]*no-revision-bump/),
  });
});

test("type-checks every TypeScript example", async () => {
  const folder = join(project, "examples");
  const generated = Object.keys(GENERATED_PAGES);
  for (const page of globSync(["*.md", "docs/**/*.md"], { cwd: ROOT, exclude: generated })) {
    for (const [index, example] of examplesOf(page, "ts").entries()) {
      // An example that others import names its file in its first line.
      const file = join(folder, page, /^\/\/ (\S+\.ts)\n/.exec(example)?.[1] ?? `${index + 1}.ts`);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, example);
    }
  }

  await writeApiExamples(folder);

  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  for (const name of ["vitest", "@types"]) {
    symlinkSync(join(ROOT, "node_modules", name), join(project, "node_modules", name));
  }

  const flags = "--allowImportingTsExtensions --types node --skipLibCheck";
  expect(await shell(`${tsc} ${flags} $(find examples -name '*.ts')`)).toEqual({ exitCode: 0, all: "" });
});

/** Writes each `@example` of the API reference as a module that imports all public values. */
async function writeApiExamples(folder: string): Promise<void> {
  const imports: string[] = [];
  for (const { file, specifier } of PUBLIC_MODULES) {
    const names = Object.keys((await import(join(ROOT, file))) as object);
    imports.push(`import { ${names.join(", ")} } from "${specifier}";`);
  }

  const [, ...textsAfterTag] = readFileSync(join(ROOT, "docs/reference/api.md"), "utf8").split("@example");
  expect(textsAfterTag).not.toEqual([]);

  for (const [index, text] of textsAfterTag.entries()) {
    const [example = ""] = text.split("*/");
    writeFileSync(join(folder, `api-${index + 1}.ts`), imports.join("\n") + example.replaceAll(/^ \* ?/gm, ""));
  }
}
