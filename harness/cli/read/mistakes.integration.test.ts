import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { crashLoop, defineDrill, etcd, kind, loseData, loseMachines } from "../../index.ts";
import { resolvePlan } from "../../runbook/index.ts";
import { findInstalledEtcd } from "./find-etcd.ts";
import { findMistakesInMarkdown } from "./mistakes.ts";

const RUNBOOK = sourceOf(
  "```sh\netcdctl snapshot restore a.db --data-dir /var/lib/etcd\nkubectl get nodes\n```\n",
  null,
);
const ALL = { targets: "all" } as const;

test.for([
  { rule: "restore-into-live-folder", cluster: etcd(), fault: loseData(ALL), isNoted: false },
  { rule: "restore-into-live-folder", cluster: etcd(), fault: loseData({ targets: "one" }), isNoted: true },
  { rule: "restore-into-live-folder", cluster: kind(), fault: crashLoop(ALL), isNoted: true },
  { rule: "api-server-running", cluster: kind(), fault: loseData(ALL), isNoted: true },
  { rule: "api-server-running", cluster: kind(), fault: loseMachines(ALL), isNoted: false },
  { rule: "api-server-running", cluster: etcd(), fault: loseData(ALL), isNoted: false },
])("notes $rule after $fault.id on $cluster.name: $isNoted", async ({ cluster, fault, isNoted, rule }) => {
  const drill = { ...defineDrill({ title: "t", cluster, fault }), id: "d" };

  const { mistakes } = await findMistakesInMarkdown(RUNBOOK, [], drill, findInstalledEtcd);

  expect(mistakes.some((mistake) => mistake.rule === rule)).toBe(isNoted);
});

test.for([
  { targets: "one", rules: ["restored-into-live-cluster"] },
  { targets: "majority", rules: ["restore-into-live-folder", "no-member-flags", "no-revision-bump"] },
] as const)("notes $rules if the failed member is restored after $targets lost data", async ({ rules, targets }) => {
  const drill = { ...defineDrill({ title: "t", cluster: etcd(), fault: loseData({ targets }) }), id: "d" };
  const text = "```sh\netcdutl snapshot restore a.db --data-dir /var/lib/etcd\n```\n";
  const source = sourceOf(text, { steps: [{ block: "restore", on: "failed" }] });

  const { mistakes } = await findMistakesInMarkdown(
    source,
    resolvePlan(source, null).plannedCommands,
    drill,
    findInstalledEtcd,
  );

  expect(mistakes.map(({ rule }) => rule)).toEqual(rules);
});

test("accepts a restore with etcdctl if no drill gives the version of etcd", async () => {
  const { mistakes } = await findMistakesInMarkdown(RUNBOOK, [], null, findInstalledEtcd);

  expect(mistakes.map(({ rule }) => rule)).not.toContain("unknown-command");
});
