import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { defineDrill, etcd, loseMajority } from "../../index.ts";
import type { RunbookSource } from "../../runbook/index.ts";
import { bindRunbook, drillPlan, runEnvOf } from "./bind-runbook.ts";

const TEXT = "# Backup\n```sh\netcdctl snapshot save /tmp/db\n```\n# Restore\n```sh\nsystemctl start etcd\n```\n";

test.for<readonly [string, boolean, RunbookSource["plan"]["promises"], boolean]>([
  ["a backup does not allow", false, { rpo: "1h" }, false],
  ["the plan can allow", false, { rpo: "1h", revisions: "may-go-back" }, true],
  ["the drill can allow", true, { rpo: "1h" }, true],
])("%s revisions to go back", ([, revisionMayGoBack, promises, expected]) => {
  const fields = { cluster: etcd({ members: 3 }), fault: loseMajority({ survivor: "leader" }) };
  const drill = { id: "own", ...defineDrill({ title: "own", ...fields, membership: { revisionMayGoBack } }) };
  const before = [{ block: "save", on: "n1", backup: true }];
  const steps = [{ block: "start", on: "n1" }];
  const source = sourceOf(TEXT, { before, steps, promises });
  const env = runEnvOf(drill);
  const bound = bindRunbook(drill, source, drillPlan(drill, source, env), env).drill;
  expect([bound.recoveryPoint.kind, bound.membership.revisionMayGoBack]).toEqual(["backup", expected]);
});

test("asks which entry takes the backup if the drill needs one and none is marked", () => {
  const definition = defineDrill({
    title: "own",
    cluster: etcd(),
    fault: loseMajority({ survivor: "leader" }),
    recoveryPoint: { kind: "backup", description: "the nightly backup" },
    objectives: { rpo: "1h" },
  });
  const drill = { id: "own", ...definition };
  const source = sourceOf(TEXT, { before: [{ block: "save", on: "n1" }], steps: [{ block: "start", on: "n1" }] });

  const { questions } = drillPlan(drill, source, runEnvOf(drill));

  expect(questions).toContainEqual(expect.objectContaining({ path: ["before"], rule: "unmarked-backup" }));
});

function bindWithConditionalBackup(method: string, recovery = "systemctl start etcd") {
  const definition = defineDrill({
    title: "own",
    cluster: etcd(),
    fault: loseMajority({ survivor: "leader" }),
    choices: { method: ["restore", "repair"] },
    variant: { method },
    objectives: { rpo: "0s" },
  });
  const drill = { id: "own", ...definition };
  const source = sourceOf(TEXT.replace("systemctl start etcd", recovery), {
    variables: ["ETCDCTL_*"],
    before: [{ block: "save", on: "n1", backup: true, if: "method:restore" }],
    steps: [{ block: recovery, on: "n1" }],
  });

  const env = runEnvOf(drill);
  const plan = drillPlan(drill, source, env);
  const { recoveryPoint } = bindRunbook(drill, source, plan, env).drill;
  return { hasBackup: recoveryPoint.kind === "backup", rules: plan.questions.map(({ rule }) => rule) };
}

test("counts a backup only in the variants that take it", () => {
  expect(bindWithConditionalBackup("restore")).toEqual({ hasBackup: true, rules: ["no-loss-allowed"] });
  expect(bindWithConditionalBackup("repair")).toEqual({ hasBackup: false, rules: [] });
});

test("asks for a snapshot that only another variant saves", () => {
  const { rules } = bindWithConditionalBackup("repair", "etcdutl snapshot restore /tmp/db");

  expect(rules).toContain("unsaved-snapshot");
});
