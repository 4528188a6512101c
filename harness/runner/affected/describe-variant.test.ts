/** Tests which changes to a drill or its plan need a reviewer's consent. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { z } from "zod";
import { findDifferences, type DrillDescription } from "../../analysis/compare/index.ts";
import { DEFINITION_SCHEMA } from "../../drill/phases/define-drill.ts";
import type { Drill, DrillDefinition } from "../../drill/phases/drill.ts";
import * as publicApi from "../../index.ts";
import { parsePlan, planJsonSchema, type PlanFile } from "../../runbook/plan/plan-file.ts";
import { describeVariant } from "./describe-variant.ts";
import { Flattener } from "./flatten.ts";
import { recordCalls } from "./record-calls.ts";

const { defineDrill, etcd, kind, loseData } = recordCalls(publicApi) as typeof publicApi;

interface Version {
  readonly drill?: Drill;
  readonly plan?: object;
  readonly blocks?: readonly string[];
}

const BLOCKS = ["scp backup.db n2:", "systemctl start etcd\nsync"];
const COPY = { block: "scp", on: "n1" };
const START = { block: "systemctl", on: "each member" };
const SYNC = { command: "sync", mayFail: true };
const SNAPSHOT = { snapshot: "/backup.db", on: "n1" };
const PLAN = { runbook: "r.md", before: [SNAPSHOT], steps: [COPY, START, SYNC] };

function drillWith(fields: Partial<DrillDefinition>): Drill {
  return { id: "a", ...defineDrill({ title: "A", cluster: etcd(), fault: loseData({ targets: "all" }), ...fields }) };
}
const DRILL = drillWith({});

async function describeVersion({ blocks = BLOCKS, drill = DRILL, plan }: Version): Promise<DrillDescription> {
  const text = blocks.map((block) => `\`\`\`sh\n${block}\n\`\`\`\n`).join("\n");
  const source = { ...parsePlan("r.plan.yaml", null), plan: { ...PLAN, ...plan } as PlanFile, file: "r.md", text };
  const flattener = new Flattener({ digested: [], undigested: [] }, []);
  return { asWritten: await describeVariant(drill, { ...source, scripts: {} }, flattener), files: {} };
}

async function changedSubjects(base: Version, head: Version): Promise<readonly string[]> {
  return findDifferences(await describeVersion(base), await describeVersion(head)).map(({ subject }) => subject);
}

type Path = readonly (string | number)[];

interface Schema {
  readonly type?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | false;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
}

/** Lists the path of every value that a JSON Schema allows, with one item for each list or record. */
function pathsIn({ additionalProperties, anyOf, items, oneOf, properties = {} }: Schema): readonly Path[] {
  const children: [string | number, Schema][] = Object.entries(properties);
  if (items) children.push([0, items]);
  if (additionalProperties) children.push(["key", additionalProperties]);

  const paths = [
    ...children.flatMap(([key, child]) => pathsIn(child).map((path) => [key, ...path])),
    ...(anyOf ?? oneOf ?? []).flatMap(pathsIn),
  ];
  return paths.length === 0 ? [[]] : paths;
}

function withValue<T>(parent: T, [key, ...rest]: Path, value: unknown): T {
  if (key === undefined) return value as T;

  const copy = Object.assign(typeof key === "number" ? [] : {}, parent) as Record<string, unknown>;
  copy[key] = withValue(copy[key], rest, value);
  return copy as T;
}

/** A duration is a valid text for the objectives, too. The second one is longer. */
const twoValues = fc.integer({ min: 1, max: 999 }).map((seconds) => [`${seconds}s`, `${seconds + 1}s`] as const);

async function expectReported(versionWith: (value: string) => Version, isHarmless: boolean): Promise<void> {
  const property = fc.asyncProperty(twoValues, async ([before, after]) => {
    const subjects = await changedSubjects(versionWith(before), versionWith(after));
    expect(subjects.length === 0).toBe(isHarmless);
  });
  await fc.assert(property, { numRuns: 3 });
}

const drillPaths = pathsIn(z.toJSONSchema(DEFINITION_SCHEMA, { unrepresentable: "any" }) as Schema);

test.for(drillPaths.map((path) => ({ name: path.join("."), path })))(
  "reports a change of the drill's $name, unless it is the title",
  async ({ name, path }) => {
    const resolvedPath = name === "cluster" ? ["platform"] : path;
    await expectReported((value) => ({ drill: withValue(DRILL, resolvedPath, value) }), name === "title");
  },
);

const HARMLESS_IN_PLAN = /^(?:reviewed\.key|runbook\.(?:url|sha256))$/;
const QUOTES = /^\w+\.0\.(?:block|command|text)$/;
/** Other tests cover the quotes, whose meaning depends on the runbook. */
const planPaths = pathsIn(planJsonSchema()).filter((path) => !QUOTES.test(path.join(".")));

test.for(planPaths.map((path) => ({ name: path.join("."), path })))(
  "reports a change of the plan's $name, unless it is listed as harmless",
  async ({ name, path }) => {
    const plan = path[0] === "runbook" ? {} : PLAN;
    await expectReported((value) => ({ plan: withValue(plan, path, value) }), HARMLESS_IN_PLAN.test(name));
  },
);

test("reports any option of any call, even if the result does not show it", async () => {
  const { future } = recordCalls({ future: () => ({ setup() {} }) }) as { future(options: object): never };
  const usingOption = (name: string, value: string): Version => ({
    drill: { ...DRILL, platform: future({ [name]: value }) },
  });

  await fc.assert(
    fc.asyncProperty(fc.stringMatching(/^[a-z]{1,9}$/), twoValues, async (name, [before, after]) => {
      expect(await changedSubjects(usingOption(name, before), usingOption(name, after))).toEqual([`cluster.${name}`]);
    }),
  );
});

test.for<[string, Partial<DrillDefinition>, Partial<DrillDefinition>]>([
  ["cluster.auth", { cluster: etcd({ auth: true }) }, {}],
  ["cluster.version", { cluster: etcd({ version: "3.6.14" }) }, { cluster: etcd({ version: "3.5.21" }) }],
  ["cluster.data.snapshot", { cluster: etcd({ data: { snapshot: import.meta.filename } }) }, {}],
  ["cluster.authorityKey", {}, { cluster: etcd({ authorityKey: "with-members" }) }],
  ["cluster.encryptSecrets", { cluster: kind({ encryptSecrets: true }) }, { cluster: kind({ encryptSecrets: false }) }],
  ["cluster.workers", { cluster: kind({ workers: 1 }) }, { cluster: kind({ workers: 0 }) }],
  ["allowOutside", {}, { allowOutside: true }],
  ["fault.targets", {}, { fault: loseData({ targets: "one" }) }],
])("reports a change of %s", async ([subject, base, head]) => {
  expect(await changedSubjects({ drill: drillWith(base) }, { drill: drillWith(head) })).toContain(subject);
});

test.for<[string, Version, Version]>([
  ["an objective", { drill: drillWith({ objectives: { rto: "1h", rpo: null } }) }, {}],
  ["the plan's objective", { plan: { promises: { rto: "1h" } } }, {}],
  ["mayChange", { drill: drillWith({ mayChange: ["a", "b"] }) }, { drill: drillWith({ mayChange: ["b"] }) }],
  ["a promise", { plan: { promises: { revisions: "may-go-back", deletes: ["/a"] } } }, {}],
  ["a skipped section", { plan: { skip: { Old: "unused" } } }, {}],
  ["mayFail", {}, { plan: { steps: [COPY, START] } }],
  ["a skipped block", { plan: { steps: [{ block: "scp", skip: "slow" }, START, SYNC] } }, {}],
])("reports %s only if it becomes more lenient", async ([, lenient, strict]) => {
  expect(await changedSubjects(lenient, strict)).toEqual([]);
  expect(await changedSubjects(strict, lenient)).not.toEqual([]);
});

const [COPY_BLOCK = "", START_BLOCK = ""] = BLOCKS;
const withSteps = (steps: readonly object[], blocks = BLOCKS): Version => ({ plan: { steps }, blocks });

test.for<[string, Version]>([
  ["an edited command", { blocks: ["scp -p backup.db n2:", "systemctl start etcd\nsync -f /"] }],
  ["a changed quote", withSteps([{ ...COPY, block: "backup.db" }, START, SYNC])],
  [
    "a rewritten command with its quote",
    withSteps([COPY, START, { ...SYNC, command: "flush" }], [COPY_BLOCK, "systemctl start etcd\nflush"]),
  ],
  ["a removed block", withSteps([START, SYNC], [START_BLOCK])],
  ["a new block", withSteps([{ block: "ls", on: "n2" }, COPY, START, SYNC], ["ls", ...BLOCKS])],
  ["blocks in a new order", withSteps([START, SYNC, COPY], [START_BLOCK, COPY_BLOCK])],
])("needs no consent for %s", async ([, head]) => {
  expect(await changedSubjects({}, head)).toEqual([]);
});

test.for<[string, Version]>([
  ["a removed entry whose block is still there", withSteps([START, SYNC])],
  ["a mayFail that moves to another command", withSteps([COPY, START, { ...SYNC, command: "start etcd" }])],
  ["a reason", withSteps([{ ...START, reason: "faster" }, SYNC, COPY])],
  ["a new block with mayFail", withSteps([{ block: "ls", mayFail: true }, COPY, START, SYNC], ["ls", ...BLOCKS])],
  ["a block that moves before the fault", { plan: { before: [SNAPSHOT, COPY], steps: [START, SYNC] } }],
  [
    "an edited block on another machine",
    withSteps([{ block: "rsync", on: "n2" }, START, SYNC], ["rsync backup.db n2:", START_BLOCK]),
  ],
])("reports %s", async ([, head]) => {
  expect(await changedSubjects({}, head)).not.toEqual([]);
});

test("reports a new order of the plan's own commands", async () => {
  const before = [SNAPSHOT, { run: "touch /a", on: "n1" }];

  expect(await changedSubjects({ plan: { before } }, { plan: { before: before.toReversed() } })).toHaveLength(1);
});

test.for([
  { prefix: "drill", cluster: etcd() },
  { prefix: "drillbook/start/", cluster: etcd() },
  { prefix: "/", cluster: kind() },
])("refuses the client prefix $prefix, which overlaps Drillbook's keys", ({ cluster, prefix }) => {
  expect(() => drillWith({ cluster, clientPrefixes: [prefix] })).toThrow("overlaps");
});
