/** Tests which changes to a drill or its plan count as weakening its criteria. */
import { expect, test } from "vitest";
import { etcd, kill, kind, loseData } from "../../index.ts";
import { criteriaOf, findWeakenings, type Criteria } from "../../analysis/judge/index.ts";
import { parsePlan } from "../../runbook/index.ts";
import { bindCode } from "./bind-code.ts";
import { bindRunbook, drillPlan, runEnvOf } from "./bind-runbook.ts";
import { defineDrill } from "./define-drill.ts";
import type { DrillDefinition } from "./drill.ts";
import { settingsOf } from "./settings.ts";
import { buildSpec, toRunbookRecord } from "./spec.ts";

const RUNBOOK = "# Start\n```sh\nsystemctl start etcd\nsync\n```\n# Tidy up\n```sh\nrm /tmp/old\n```\n";

interface Version {
  readonly drill?: Partial<DrillDefinition>;
  /** Further fields of the plan, and of its entry for `sync`. */
  readonly plan?: string;
  readonly entry?: string;
  readonly text?: string;
}

function criteriaOfVersion({ drill: fields, entry = "", plan = "", text = RUNBOOK }: Version): Criteria {
  const declared = {
    id: "start",
    ...defineDrill({ title: "Start", cluster: etcd(), fault: loseData({ targets: "one" }), ...fields }),
  };
  const steps = `steps: [{ block: systemctl, on: failed }, { command: sync, ${entry} }]`;
  const planText = ["runbook: r.md", steps, "skip: { Tidy up: later }", plan].join("\n");
  const source = { ...parsePlan("r.plan.yaml", planText), file: "r.md", text, scripts: {} };

  const env = runEnvOf(declared);
  const { drill, runbook } = bindCode(bindRunbook(declared, source, drillPlan(declared, source, env), env), [], env);
  const spec = buildSpec(drill, { settings: settingsOf(drill), control: { kind: "none" }, runbookKind: "as-written" });
  return criteriaOf({ spec, fault: drill.fault, system: drill.platform.name, runbook: toRunbookRecord(runbook) });
}

function weakenings(base: Version, head: Version): string {
  return findWeakenings(criteriaOfVersion(base), criteriaOfVersion(head)).join("\n");
}

function generating(gigabytes: number): Version {
  return { drill: { cluster: etcd({ data: { gigabytes } }) } };
}

const APPLICATION = { name: "orders", write: async () => {}, readAll: async () => [] };
const EXPECTED = {
  kind: "failed",
  findings: ["converged"],
  reason: "a",
  docsHeading: "b",
  corrected: { runbook: "c" },
} as const;

test.for<[string, Version, Version]>([
  ["New or changed command with mayFail: sync", {}, { entry: "mayFail: true" }],
  ["expected to fail: sync", {}, { entry: "expect: failure" }],
  ["is skipped: sync", {}, { entry: "skip: slow" }],
  ["is skipped: reboot", {}, { text: RUNBOOK.replace("rm ", "reboot\nrm ") }],
  ["from the plan, not the runbook: echo", {}, { entry: "run: echo" }],
  ["from the plan, not the runbook: touch /a", {}, { plan: "before: [{ run: touch /a, on: n1 }]" }],
  ['"etcd-typo" with "etcd"', {}, { plan: "values: { etcd-typo: etcd }", text: RUNBOOK.replace("etcd", "etcd-typo") }],
  ['"kv1" with "healthy"', {}, { plan: "machines: { kv1: healthy }" }],
  ["only in another variant: sync", {}, { entry: 'if: "disk:slow"' }],
  ["alert", {}, { drill: { detection: { kind: "none", reason: "quicker" } } }],
  ['"/service/" may now change', {}, { drill: { clientPrefixes: ["/service/"] } }],
  ["data was reduced from 1 GB to 100 MB", generating(1), generating(0.1)],
  ["data was reduced from 1 GB to 0 bytes", generating(1), {}],
  ["write rate", {}, { drill: { settings: { writesPerSecond: 5 } } }],
  ['side effect "*"', {}, { plan: 'promises: { settings: ["*"] }' }],
  ['side effect "pre-vote"', {}, { drill: { mayChange: ["pre-vote"] } }],
  ["revision rollback", {}, { plan: "promises: { revisions: may-go-back }" }],
  ['prefix "/cache/"', {}, { plan: "promises: { deletes: [/cache/] }" }],
  ["reduced from 3 to 2", {}, { plan: "promises: { members: 2 }" }],
  ["RPO was raised", {}, { plan: "promises: { rpo: 1h }" }],
  ["cluster ID", { plan: "promises: { cluster-id: kept }" }, {}],
  ["converged is now expected", {}, { drill: { expected: EXPECTED } }],
  ['verify check "login"', { drill: { verify: [{ name: "login", run: "true" }] } }, {}],
  ["application orders", { drill: { cluster: kind(), application: APPLICATION } }, { drill: { cluster: kind() } }],
])("reports the weakening '%s', but not the opposite change", ([sentence, strict, lenient]) => {
  expect(weakenings(strict, lenient)).toContain(sentence);
  expect(weakenings(lenient, strict)).toBe("");
});

test("reports a fault that now always hits the same member", () => {
  expect(weakenings({}, { drill: { fault: kill({ targets: { nodes: ["n2"] } }) } })).toContain("every member");
});

test("reports a verify check whose command has changed", () => {
  const checking = (run: string): Version => ({ drill: { verify: [{ name: "login", run }] } });

  expect(weakenings(checking("./login"), checking("true"))).toContain('"login" was removed or changed');
});

test("reports nothing if the plan fills in a new placeholder", () => {
  expect(weakenings({}, { plan: "values: { <unit>: etcd }", text: RUNBOOK.replace("etcd", "<unit>") })).toBe("");
});

test("reports nothing if a command that may fail moves to another line", () => {
  const base = { entry: "mayFail: true" };

  expect(weakenings(base, { ...base, text: `\n\n${RUNBOOK}` })).toBe("");
});

test.for([
  { prefix: "drill", cluster: etcd() },
  { prefix: "drillbook/start/", cluster: etcd() },
  { prefix: "/", cluster: kind() },
])("refuses the client prefix $prefix, which overlaps Drillbook's keys", ({ cluster, prefix }) => {
  expect(() => criteriaOfVersion({ drill: { cluster, clientPrefixes: [prefix] } })).toThrow("overlaps");
});
