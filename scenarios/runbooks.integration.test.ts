/** Static checks of the built-in runbooks against their drills, their plans and the docs. */
import { execaSync } from "execa";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { runbookAt } from "../fixtures/fakes/in-memory/runbook.ts";
import { listScenariosIn } from "../harness/runner/load/catalogue.ts";
import { loadScenario } from "../harness/runner/load/load-scenario.ts";
import {
  bindRunbook,
  drillName,
  drillWithRunbook,
  drillPlan,
  runEnvOf,
  type Drill,
} from "../harness/drill/phases/index.ts";
import { formOf, NotCachedError, readSource, stepsOf, type RunbookSource } from "../harness/runbook/index.ts";

/** The runbooks that each scenario's drills are about, and the corrected ones, by the scenario's folder. */
const declared = new Map<string, ReadonlySet<string>>();
/** The drills that are expected to fail, each with its heading in findings.md. */
const expectedFailures: (readonly [drill: string, story: string])[] = [];
/** The drills that restore a backup, each with its runbook. */
const backups: (readonly [name: string, drill: Drill, file: string])[] = [];
/** The steps at which runbooks are expected to stop, each with its drill and the drill's runbook. */
const stops: (readonly [name: string, step: string, file: string, drill: Drill])[] = [];
const drillsWithPlans: (readonly [name: string, drill: Drill, file: string])[] = [];
for (const entry of listScenariosIn()) {
  const own = new Set<string>();
  for (const drill of await loadScenario(entry)) {
    const { expected, recoveryPoint, runbook } = drill;
    const file = join(dirname(entry.file), runbook ?? "");

    const add = (path: string | null): void => {
      if (path === null || isCode(path)) return;

      // A runbook of another scenario is that one's.
      const folder = dirname(entry.file);
      if (dirname(join(folder, path)) === folder) own.add(basename(path));
    };

    const isCode = (path: string): boolean => formOf(join(dirname(entry.file), path)) !== null;
    add(runbook);

    for (const kind of ["as-written", "corrected"] as const) {
      const followed = drillWithRunbook(drill, kind);
      if (followed.runbook !== null && !isCode(followed.runbook) && (kind === "as-written" || followed !== drill)) {
        drillsWithPlans.push([`${drillName(drill)}, ${kind}`, followed, join(dirname(entry.file), followed.runbook)]);
      }
    }

    if (recoveryPoint.kind === "backup" && drill.backup === undefined) backups.push([drillName(drill), drill, file]);
    if (expected.kind === "passed") continue;

    add(expected.corrected.runbook);
    expectedFailures.push([drillName(drill), expected.docsHeading]);
    for (const step of expected.stopsAt ?? []) stops.push([drillName(drill), step, file, drill]);
  }

  declared.set(dirname(entry.file), own);
}
const runbooks = [...declared]
  .flatMap(([folder, own]) => [...own].map((runbook) => join(folder, runbook)))
  .filter((file) => file.endsWith(".md") && existsSync(file));

const NOT_DOWNLOADED = "the vendor's runbook is not in the cache; `drillbook read` of its plan downloads it";

/** Null for a runbook on the web that was not downloaded. */
function cachedSource(file: string): RunbookSource | null {
  try {
    return readSource(file, basename);
  } catch (error) {
    if (error instanceof NotCachedError) return null;

    throw error;
  }
}

/** Commands that change a member, its files, or the cluster. */
const MUTATING_COMMANDS = [
  /(systemctl|snap|microk8s) (re)?(start|stop|kill)/,
  /member (add|remove|update|promote)|move-leader/,
  /sed -i|>\/etc\//,
  /\b(rm|mv|cp|put|del)\b/,
];
const isMutating = (text: string): boolean => MUTATING_COMMANDS.some((pattern) => pattern.test(text));

test.each([...declared])("declares every runbook in %s", (folder, own) => {
  const markdownFiles = readdirSync(folder).filter((name) => name.endsWith(".md"));
  const files = [...own].flatMap((name) => cachedSource(join(folder, name))?.file ?? []);
  expect(markdownFiles.toSorted()).toEqual([...new Set(files.filter((file) => !URL.canParse(file)))].toSorted());
});

test.for(drillsWithPlans)("has no open question for %s", ([, drill, file], { skip }) => {
  const source = cachedSource(file) ?? skip(NOT_DOWNLOADED);
  const { questions, unreviewed } = drillPlan(drill, source, runEnvOf(drill));
  expect([...questions, ...unreviewed]).toEqual([]);
});

test.each(expectedFailures)("documents the expected failure of %s under %s", (_drill, docsHeading) => {
  const findings = readFileSync(new URL("../docs/explanation/findings.md", import.meta.url), "utf8");
  expect(findings).toContain(`- [${docsHeading}](`);
});

test.for(stops)("finds the step at which %s is expected to stop: %s", ([, id, file, drill], { skip }) => {
  const source = cachedSource(file) ?? skip(NOT_DOWNLOADED);
  const env = runEnvOf(drill);
  const variant = drill.variant ?? {};

  const steps = stepsOf(bindRunbook(drill, source, drillPlan(drill, source, env), env).runbook, "recovery");
  const step = steps.find((candidate) => candidate.id === id);
  expect(step).toBeDefined();

  const { onlyIf } = step ?? { onlyIf: null };
  expect(onlyIf === null || onlyIf.values.includes(variant[onlyIf.choice] ?? "")).toBe(true);
});

test.for(backups)("takes the backup of %s in a preparation step", ([, drill, file], { skip }) => {
  const source = cachedSource(file) ?? skip(NOT_DOWNLOADED);
  const env = runEnvOf(drill);
  const bound = bindRunbook(drill, source, drillPlan(drill, source, env), env);
  expect(stepsOf(bound.runbook, "preparation")).toContainEqual(expect.objectContaining({ backup: true }));
});

test.for(backups)("asks for a backup if the runbook of %s takes none", ([, drill]) => {
  const source = readSource(fileURLToPath(new URL("etcd/quorum-loss/runbook.md", import.meta.url)), basename);
  const { questions } = drillPlan(drill, source, runEnvOf(drill));
  expect(questions.map(({ rule }) => rule)).toContain("no-backup");
});

describe.each(runbooks)("%s", (file) => {
  const { steps } = runbookAt(file);

  test("changes nothing in a read-only step", () => {
    expect(steps.filter((step) => !step.mutates && isMutating(step.text)).map((step) => step.id)).toEqual([]);
  });

  test("never passes etcdctl its endpoints twice", () => {
    expect(
      steps.filter(({ text }) => text.includes("--endpoints") && !/\bexec |_in_pod /.test(text)).map((step) => step.id),
    ).toEqual([]);
  });

  test("has valid bash in every step", () => {
    const text = steps.map((step) => step.text).join("\n");
    expect(() => execaSync("bash", ["-n"], { input: text })).not.toThrow();
  });
});
