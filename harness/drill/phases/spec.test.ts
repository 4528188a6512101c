import { expect, test } from "vitest";
import { defineDrill, etcd, hypershift, loseData } from "../../index.ts";
import { settingsOf } from "./settings.ts";
import { buildSpec } from "./spec.ts";

test.for([
  { runsAs: "a systemd service", cluster: etcd(), services: ["etcd"] },
  { runsAs: "a StatefulSet with a headless Service", cluster: hypershift(), services: undefined },
])("lists only systemd's services if a member runs as $runsAs", ({ cluster, services }) => {
  const drill = {
    id: "lost",
    ...defineDrill({ title: "A member loses its data", cluster, fault: loseData({ targets: "one" }) }),
  };

  const spec = buildSpec(drill, { settings: settingsOf(drill), control: { kind: "none" }, runbookKind: "as-written" });

  expect(spec.memberServices).toEqual(services);
});

test.for([
  { kind: "nothing", mayGoBack: true },
  { kind: "backup", mayGoBack: false },
  { kind: "survivor-commit", mayGoBack: false },
] as const)("allows a revision rollback only if no data has to survive: $kind", ({ kind, mayGoBack }) => {
  const fields = { title: "All data is lost", cluster: etcd(), fault: loseData({ targets: "all" }) };
  const drill = { id: "lost", ...defineDrill(fields), recoveryPoint: { kind, description: "any" } };

  const spec = buildSpec(drill, { settings: settingsOf(drill), control: { kind: "none" }, runbookKind: "as-written" });

  expect(spec.checks).toContainEqual({ id: "revision-monotonic", mayGoBack });
});
