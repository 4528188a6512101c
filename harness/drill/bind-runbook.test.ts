import { expect, test } from "vitest";
import { defineDrill, etcd, loseMajority } from "../index.ts";
import type { RunbookSource } from "../runbook/index.ts";
import { bindRunbook, drillPlan, runEnvOf } from "./bind-runbook.ts";

const TEXT = "# Backup\n```sh\netcdctl snapshot save /tmp/db\n```\n# Restore\n```sh\nsystemctl start etcd\n```\n";

test.for<readonly [string, boolean, RunbookSource["binding"]["promises"], boolean]>([
  ["a backup does not allow", false, { rpo: "1h" }, false],
  ["the binding can allow", false, { rpo: "1h", revisions: "may-go-back" }, true],
  ["the drill can allow", true, { rpo: "1h" }, true],
])("%s revisions to go back", ([, revisionMayGoBack, promises, expected]) => {
  const fields = { cluster: etcd({ members: 3 }), fault: loseMajority({ survivor: "leader" }) };
  const drill = { id: "own", ...defineDrill({ title: "own", ...fields, membership: { revisionMayGoBack } }) };
  const binding = { before: "Backup", on: "n1", ...(promises && { promises }) };
  const source = { file: "runbook.md", text: TEXT, binding, bindingFile: "runbook.drill.yaml", scripts: {} };
  const env = runEnvOf(drill, false);
  const bound = bindRunbook(drill, source, drillPlan(drill, source, env), env).drill;
  expect([bound.recoveryPoint.kind, bound.membership.revisionMayGoBack]).toEqual(["backup", expected]);
});
