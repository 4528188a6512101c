/** Every runbook of the catalogue is there and can be read, its commands are bash, what it says of its steps is so, and its failure has a story. */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { runbookAt } from "../fixtures/in-memory/runbook.ts";
import { listScenariosIn } from "../harness/runner/catalogue.ts";
import { loadScenario } from "../harness/runner/load-scenario.ts";
import { bindRunbook, drillName, drillWithRunbook, drillPlan, runEnvOf, type Drill } from "../harness/drill/index.ts";
import { formOf, NotCachedError, readSource, stepsOf, type RunbookSource, topicOf } from "../harness/runbook/index.ts";

/** The runbooks that each scenario's drills are about, and the corrected ones, by the scenario's folder. */
const declared = new Map<string, ReadonlySet<string>>();
/** What drills are expected to fail, each with its name. */
const stories: (readonly [drill: string, story: string])[] = [];
/** The drills that restore a backup, each with its runbook. */
const backups: (readonly [name: string, drill: Drill, file: string])[] = [];
/** The steps at which runbooks are expected to stop, each with its drill and the drill's runbook. */
const stops: (readonly [name: string, step: string, file: string, drill: Drill])[] = [];
const fitted: (readonly [name: string, drill: Drill, file: string])[] = [];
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
        fitted.push([`${drillName(drill)}, ${kind}`, followed, join(dirname(entry.file), followed.runbook)]);
      }
    }
    if (recoveryPoint.kind === "backup" && drill.backup === undefined) backups.push([drillName(drill), drill, file]);
    if (expected.kind === "passed") continue;
    add(expected.corrected.runbook);
    stories.push([drillName(drill), expected.docsHeading]);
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
const ACTING =
  /(systemctl|snap|microk8s) (re)?(start|stop|kill)|member (add|remove|update|promote)|move-leader|sed -i|>\/etc\/|\b(rm|mv|cp|put|del)\b/;

test.each([...declared])("the runbooks in %s are those that its drills declare", (folder, own) => {
  const there = readdirSync(folder).filter((name) => name.endsWith(".md"));
  const files = [...own].flatMap((name) => cachedSource(join(folder, name))?.file ?? []);
  expect(there.toSorted()).toEqual([...new Set(files.filter((file) => !URL.canParse(file)))].toSorted());
});

test.for(fitted)("%s: its runbook leaves nothing open", ([, drill, file], { skip }) => {
  const source = cachedSource(file) ?? skip(NOT_DOWNLOADED);
  const { questions, unreviewed } = drillPlan(drill, source, runEnvOf(drill, false));
  expect([...questions, ...unreviewed]).toEqual([]);
});

test.each(stories)("the expected failure of %s has its story: %s", (_drill, docsHeading) => {
  const findings = readFileSync(new URL("../docs/explanation/findings.md", import.meta.url), "utf8");
  expect(findings.split("\n")).toContain(`### ${docsHeading}`);
});

test.for(stops)(
  "%s is expected to stop at %s, a step of its runbook in its reading",
  ([, id, file, drill], { skip }) => {
    const [source, site, variant] = [
      cachedSource(file) ?? skip(NOT_DOWNLOADED),
      runEnvOf(drill, false),
      drill.variant ?? {},
    ];
    const steps = stepsOf(bindRunbook(drill, source, drillPlan(drill, source, site), site).runbook, "recovery");
    const step = steps.find((one) => one.id === id);
    expect(step).toBeDefined();
    const { onlyIf } = step ?? { onlyIf: null };
    expect(onlyIf === null || onlyIf.values.includes(variant[onlyIf.choice] ?? "")).toBe(true);
  },
);

test.for(backups)("the backup of %s is a step of its runbook's preparation", ([, drill, file], { skip }) => {
  const [source, env] = [cachedSource(file) ?? skip(NOT_DOWNLOADED), runEnvOf(drill, false)];
  const bound = bindRunbook(drill, source, drillPlan(drill, source, env), env);
  expect(stepsOf(bound.runbook, "preparation")).toContainEqual(expect.objectContaining({ backup: true }));
});

test.for(backups)("%s asks for a backup if the runbook takes none", ([, drill]) => {
  const source = readSource(fileURLToPath(new URL("etcd/quorum-loss/runbook.md", import.meta.url)), basename);
  const { questions } = drillPlan(drill, source, runEnvOf(drill, false));
  expect(questions.map(topicOf)).toContain("backup");
});

describe.each(runbooks)("%s", (file) => {
  const { steps } = runbookAt(file);

  test("a step that says it only looks does not act", () => {
    expect(steps.filter((step) => !step.mutates && ACTING.test(step.text)).map((step) => step.id)).toEqual([]);
  });

  test("no command on a node gives etcdctl its endpoints twice, which it refuses", () => {
    expect(
      steps.filter(({ text }) => text.includes("--endpoints") && !/\bexec |_in_pod /.test(text)).map((step) => step.id),
    ).toEqual([]);
  });

  test("its steps are bash", () => {
    const text = steps.map((step) => step.text).join("\n");
    expect(() => execFileSync("bash", ["-n"], { input: text, stdio: ["pipe", "ignore", "pipe"] })).not.toThrow();
  });
});
