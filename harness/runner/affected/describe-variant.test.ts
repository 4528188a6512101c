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
  /** A paragraph after the blocks. */
  readonly prose?: string;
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

function describeVersion({ blocks = BLOCKS, drill = DRILL, plan, prose = "" }: Version): DrillDescription {
  const text = blocks.map((block) => `\`\`\`sh\n${block}\n\`\`\`\n`).join("\n") + `\n${prose}`;
  const source = { ...parsePlan("r.plan.yaml", null), plan: { ...PLAN, ...plan } as PlanFile, file: "r.md", text };
  return { asWritten: describeVariant(drill, { ...source, scripts: {} }, new Flattener([])), files: {} };
}

function changedSubjects(base: Version, head: Version): readonly string[] {
  return findDifferences(describeVersion(base), describeVersion(head)).map(({ subject }) => subject);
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

function expectReported(versionWith: (value: string) => Version, isHarmless: boolean): void {
  const property = fc.property(twoValues, ([before, after]) => {
    const subjects = changedSubjects(versionWith(before), versionWith(after));
    expect(subjects.length === 0).toBe(isHarmless);
  });
  fc.assert(property, { numRuns: 3 });
}

const drillPaths = pathsIn(z.toJSONSchema(DEFINITION_SCHEMA, { unrepresentable: "any" }) as Schema);

test.for(drillPaths.map((path) => ({ name: path.join("."), path })))(
  "reports a change of the drill's $name",
  ({ name, path }) => {
    const resolvedPath = name === "cluster" ? ["platform"] : path;
    expectReported((value) => ({ drill: withValue(DRILL, resolvedPath, value) }), false);
  },
);

const HARMLESS_IN_PLAN = /^(?:reviewed\.key|runbook\.(?:url|sha256))$/;
const QUOTES = /^\w+\.0\.(?:block|command|text)$/;
/** Other tests cover the quotes, whose meaning depends on the runbook. */
const planPaths = pathsIn(planJsonSchema()).filter((path) => !QUOTES.test(path.join(".")));

test.for(planPaths.map((path) => ({ name: path.join("."), path })))(
  "reports a change of the plan's $name, unless it is listed as harmless",
  ({ name, path }) => {
    const plan = path[0] === "runbook" ? {} : PLAN;
    expectReported((value) => ({ plan: withValue(plan, path, value) }), HARMLESS_IN_PLAN.test(name));
  },
);

test("reports any option of any call, even if the result does not show it", () => {
  const { future } = recordCalls({ future: () => ({ setup() {} }) }) as { future(options: object): never };
  const usingOption = (name: string, value: string): Version => ({
    drill: { ...DRILL, platform: future({ [name]: value }) },
  });

  fc.assert(
    fc.property(fc.stringMatching(/^[a-z]{1,9}$/), twoValues, (name, [before, after]) => {
      expect(changedSubjects(usingOption(name, before), usingOption(name, after))).toEqual([`cluster.${name}`]);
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
])("reports a change of %s", ([subject, base, head]) => {
  expect(changedSubjects({ drill: drillWith(base) }, { drill: drillWith(head) })).toContain(subject);
});

test.for<[string, Version, Version]>([
  ["the plan's objective", { plan: { promises: { rto: "1h" } } }, {}],
  ["a promise", { plan: { promises: { revisions: "may-go-back", deletes: ["/a"] } } }, {}],
  ["a skipped section", { plan: { skip: { Old: "unused" } } }, {}],
  ["mayFail", {}, { plan: { steps: [COPY, START] } }],
  ["a skipped block", { plan: { steps: [{ block: "scp", skip: "slow" }, START, SYNC] } }, {}],
])("reports %s only if it becomes more lenient", ([, lenient, strict]) => {
  expect(changedSubjects(lenient, strict)).toEqual([]);
  expect(changedSubjects(strict, lenient)).not.toEqual([]);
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
  ["a removed command", withSteps([COPY, START], [COPY_BLOCK, "systemctl start etcd"])],
  [
    "a block that is split",
    withSteps([COPY, START, { block: "sync", on: "each member" }], [COPY_BLOCK, "systemctl start etcd", "sync"]),
  ],
  [
    "a command that moves to another recovery block",
    { blocks: [`${COPY_BLOCK}\nsystemctl start etcd`, "systemctl status\nsync"] },
  ],
])("needs no consent for %s", ([, head]) => {
  expect(changedSubjects({}, head)).toEqual([]);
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
  ["a second run on another machine", withSteps([COPY, { ...COPY, on: "n2" }, START, SYNC])],
  [
    "a second run of an edited block",
    withSteps([COPY, { ...COPY, on: "n2" }, START, SYNC], ["scp -p backup.db n2:", START_BLOCK]),
  ],
  ["a recovery block that also runs before the fault", { plan: { before: [SNAPSHOT, COPY] } }],
  [
    "a new block before the fault",
    { plan: { before: [SNAPSHOT, { block: "ls", on: "n1" }] }, blocks: ["ls", ...BLOCKS] },
  ],
  [
    "a new command with a mayFail of its own",
    withSteps([COPY, START, SYNC, { command: "ls", mayFail: true }], [COPY_BLOCK, `${START_BLOCK}\nls`]),
  ],
  [
    "a mayFail that moves to an edited command",
    withSteps([COPY, START, { ...SYNC, command: "start" }], [COPY_BLOCK, "systemctl start -q etcd"]),
  ],
  ["a block that stays in the previous shell", withSteps([COPY, { ...START, on: "same shell" }, SYNC])],
])("reports %s", ([, head]) => {
  expect(changedSubjects({}, head)).not.toEqual([]);
});

const BACKUP = { block: "tar", on: "n1" };

test.for([
  { where: "a new block", blocks: ["tar c /etc", "scp a n2:", "ls"], before: [BACKUP, COPY] },
  { where: "an existing block", blocks: ["tar c /etc\nscp a n2:", "ls"], before: [BACKUP] },
])("reports a recovery command that moves to $where before the fault", ({ before, blocks }) => {
  const steps = [{ block: "ls", on: "n1" }];
  const base = describeVersion({ blocks: ["tar c /etc", "ls\nscp a n2:"], plan: { before: [BACKUP], steps } });

  expect(findDifferences(base, describeVersion({ blocks, plan: { before, steps } }))).toEqual([
    { subject: 'step "scp a n2:": runs', before: "after the fault", after: "before the fault" },
  ]);
});

test("needs no consent for a new command that takes the options of its block", () => {
  const base = { blocks: ["tar c /etc", COPY_BLOCK], plan: { before: [BACKUP], steps: [{ ...COPY, mayFail: true }] } };
  const plan = { before: [{ ...BACKUP, block: "tar c" }], steps: base.plan.steps };

  expect(changedSubjects(base, { blocks: ["sync\ntar c /etc", `${COPY_BLOCK}\nls`], plan })).toEqual([]);
});

test("reports a command that takes its block's mayFail after its own entry is removed", () => {
  const lenientBlock = { ...START, mayFail: true };
  const base = withSteps([COPY, lenientBlock, { ...SYNC, mayFail: false }]);

  expect(changedSubjects(base, withSteps([COPY, lenientBlock]))).toEqual(['step "sync": mayFail']);
});

test("reports a command that leaves a nested shell", () => {
  const blocks = ["ssh n2\nsync"];
  const login = { block: "ssh", on: "n1" };
  const head = withSteps([login, { command: "sync", on: "n1" }], blocks);

  expect(changedSubjects(withSteps([login], blocks), head)).toEqual(['step "sync": on']);
});

test.for([
  { change: "reworded", prose: "Now drain the node.", count: 1 },
  { change: "deleted", prose: "", count: 0 },
])("decides about the removed entry of a step in prose that is $change", ({ count, prose }) => {
  const drain = { text: "drain the node", run: "true", on: "n1" };
  const base = { prose: "Then drain the node.", plan: { steps: [COPY, START, SYNC, drain] } };

  expect(changedSubjects(base, { prose })).toHaveLength(count);
});

test("reports a new order of two runs of one block", () => {
  const secondCopy = { ...COPY, on: "n2" };

  expect(changedSubjects(withSteps([COPY, secondCopy]), withSteps([secondCopy, COPY]))).toHaveLength(1);
});

test("reports a new order of the plan's own commands", () => {
  const before = [SNAPSHOT, { run: "touch /a", on: "n1" }];

  expect(changedSubjects({ plan: { before } }, { plan: { before: before.toReversed() } })).toHaveLength(1);
});

test.for([
  { prefix: "drill", cluster: etcd() },
  { prefix: "drillbook/start/", cluster: etcd() },
  { prefix: "/", cluster: kind() },
])("refuses the client prefix $prefix, which overlaps Drillbook's keys", ({ cluster, prefix }) => {
  expect(() => drillWith({ cluster, clientPrefixes: [prefix] })).toThrow("overlaps");
});

test.for([
  ["as it is", "sync --all", ['step "sync --all"']],
  ["with an edit", "sudo sync --all", ['step "sync --all"']],
  ["unless the section gets an unrelated one", "date", []],
] as const)("reports a command that moves into a skipped section, %s", ([, addedCommand, subjects]) => {
  const plan = { steps: [COPY, START], skip: { Upkeep: "not drilled" } };
  const upkeepWith = (command: string): string => `## Upkeep\n\n\`\`\`sh\nuptime\n${command}\n\`\`\`\n`;
  const base = { plan, blocks: ["scp backup.db n2:", "systemctl start etcd\nsync --all"], prose: upkeepWith("") };
  const head = { plan, blocks: ["scp backup.db n2:", "systemctl start etcd"], prose: upkeepWith(addedCommand) };

  expect(changedSubjects(base, head)).toEqual(subjects);
});
