import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { blocksOf, parsePlan, resolvePlan, sectionsOf, type RunEnv } from "../index.ts";
import { completeSkeleton, type BackupChoice } from "./index.ts";

const ENV: RunEnv = {
  nodes: ["n1", "n2", "n3"],
  members: ["n1", "n2", "n3"],
  addresses: { n1: "198.18.0.1" },
  roles: { preparation: [], recovery: ["failed", "healthy"] },
};

const fence = (text: string, language = "sh"): string => `\n\n\`\`\`${language}\n${text}\n\`\`\`\n\n`;

interface Options {
  readonly plan?: string;
  readonly anchors?: readonly string[];
  readonly backup?: BackupChoice;
  readonly onlyMachine?: string;
}

function skeletonOf(text: string, { anchors, plan = "", ...options }: Options = {}) {
  const source = sourceOf(text, plan);
  const sections = anchors && sectionsOf(blocksOf(text, source.file)).filter(({ anchor }) => anchors.includes(anchor));

  const planText = completeSkeleton(source, { ...options, sections, env: ENV });
  const parsed = parsePlan(source.planFile, planText);
  const rules = resolvePlan({ ...source, ...parsed }, ENV).questions.map(({ rule }) => rule);
  return { planText, plan: parsed.plan, rules };
}

test.each(["On the failed node:", "On a fault node:", "On n2:"])("leaves the machine open after %j", (introduction) => {
  const { plan, planText } = skeletonOf(introduction + fence("sync\nrm -r /srv/kv"));

  expect(plan.steps).toEqual([{ block: "sync", on: "?" }]);
  expect(planText).toContain(`  # ${introduction}\n  #   sync\n  #   rm -r /srv/kv\n`);
});

test("lists the drill's machines, roles and variables at the top", () => {
  const { planText } = skeletonOf(fence("sync"));

  expect(planText).toMatch(/n1, n2, n3[^]*failed, healthy[^]*\$PEER_URL[^]*FAILED, HEALTHY, N1[^]*\nrunbook:/);
});

test("fills in the only machine, except for a block without commands and for tabs", () => {
  const tab = '=== "New"\n\n    ```sh\n    date\n    ```\n';
  const { plan } = skeletonOf(fence("sync") + fence("a: b", "yaml") + tab, { onlyMachine: "n1" });

  expect(plan.steps?.map(({ on }) => on)).toEqual(["n1", "?", "?"]);
});

test("asks only for the machine of output in a shell block, and for nothing once that is skipped", () => {
  const text = `${fence("uptime")}It prints:${fence("[join] done\nkubeadm join 203.0.113.5:6443", "bash")}${fence("Ready", "")}`;
  const { plan, rules } = skeletonOf(text);
  const steps = plan.steps?.map(({ block }, index) => (index === 0 ? { block, on: "n1" } : { block, skip: "output" }));

  expect(rules.filter((rule) => rule !== "unanswered-value")).toEqual(Array(3).fill("unanswered-on"));
  expect(resolvePlan(sourceOf(text, { ...plan, steps }), ENV).questions).toEqual([]);
});

test("asks for placeholders and likely examples, but not for ports, other numbers or the drill's hosts", () => {
  const commands = [
    "etcdctl member remove 8e9e05c52164694d",
    "etcdctl --endpoints 10.1.2.3:2379,198.18.0.1:2379 compact 48213",
    "scp <file> kv-2:$TARGET && ssh n1 sleep 3600",
  ];
  const { plan } = skeletonOf(fence(commands.join("\n")) + fence('{"revision":48213,"port":2379}', "json"));

  expect(plan.values).toEqual({ "8e9e05c52164694d": "?", "10.1.2.3": "?", 48213: "?", "<file>": "?", TARGET: "?" });
  expect(plan.machines).toEqual({ "kv-2": "?" });
});

test.for([
  { name: "at different depths", text: `# P\n## Disks\nTwo.\n## Fix${fence("sync")}## Notes\n### Disks\nOne.` },
  { name: "side by side", text: `# P\n## Fix${fence("sync")}## Fix${fence("date")}` },
  { name: "but for a colon", text: `# P\n## Fix:${fence("sync")}## Fix${fence("date")}` },
  { name: "inside the chosen one", text: `# P\n## Fix\n### Check${fence("sync")}## Check${fence("date")}` },
])("skips only the other sections if two headings are the same $name", ({ text }) => {
  const { plan, rules } = skeletonOf(text, { anchors: ["fix"], onlyMachine: "n1" });

  expect(plan.steps).toEqual([{ block: "sync", on: "n1" }]);
  expect(rules).toEqual([]);
});

test.for([
  { anchors: ["repair"], before: ["dump", "upload"], steps: ["load"] },
  { anchors: ["nightly", "repair"], before: ["dump"], steps: ["upload", "load"] },
])("runs $before before the fault if the user drills $anchors", ({ anchors, before, steps }) => {
  const text = `# P\n## Nightly${fence("dump")}${fence("upload")}## Repair${fence("load")}`;
  const { plan } = skeletonOf(text, { anchors, backup: 5 });

  expect(plan.before?.map(({ block }) => block)).toEqual(before);
  expect(plan.before?.[0]?.backup).toBe(true);
  expect(plan.steps?.map(({ block }) => block)).toEqual(steps);
});

test("adds new blocks in the page's order, and keeps the user's entries and comments", () => {
  const text = ["date", "sync", "id <user>", "uptime"].map((command) => fence(command)).join("");
  const { plan, planText } = skeletonOf(text, { plan: "steps:\n  # mine\n  - { block: sync, on: n2 } # too\n" });

  expect(plan.steps?.map(({ block, on }) => `${block} ${on}`)).toEqual([
    "date ?",
    "sync n2",
    "id <user> ?",
    "uptime ?",
  ]);
  expect(plan.values).toEqual({ "<user>": "?" });
  expect(planText).toContain("  # mine\n  - { block: sync, on: n2 } # too\n");
});

test("adds a new first step of the recovery to the steps, although it follows the backup", () => {
  const text = `## Nightly${fence("dump")}## Repair${fence("date")}${fence("load")}`;
  const { plan } = skeletonOf(text, { plan: "before: [{ block: dump, on: n1 }]\nsteps: [{ block: load, on: n1 }]" });

  expect(plan.steps?.map(({ block }) => block)).toEqual(["date", "load"]);
});

test("leaves a complete plan as it is, even without a value for an address", () => {
  const plan = "steps:   [ {block: ping,   on: n1} ]";

  expect(skeletonOf(fence("ping -c1 10.1.2.3"), { plan }).planText).toBe(`runbook: runbook.md\n${plan}`);
});
