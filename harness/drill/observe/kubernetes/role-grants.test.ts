import { expect, test } from "vitest";
import { grantsOf } from "./role-grants.ts";

const EVERYTHING = { apiGroups: ["*"], resources: ["*"], verbs: ["*"] };
const READ_ONLY = { ...EVERYTHING, verbs: ["get"] };

const metadataOf = (name: string) => ({ name, namespace: "", uid: name, resourceVersion: "1" });

const BINDING = {
  metadata: metadataOf("quick-fix"),
  roleRef: { name: "helper" },
  subjects: [
    { kind: "Group", name: "system:nodes" },
    { kind: "ServiceAccount", namespace: "shop", name: "default" },
  ],
};

test.for([
  { allows: "everything", rules: [EVERYTHING], isAdmin: true },
  { allows: "everything in its second rule", rules: [READ_ONLY, EVERYTHING], isAdmin: true },
  { allows: "only reading", rules: [READ_ONLY], isAdmin: false },
  { allows: "nothing", rules: null, isAdmin: false },
])("lists each subject of a role that allows $allows", ({ isAdmin, rules }) => {
  const grant = { binding: "quick-fix", role: "helper", isAdmin };

  expect(grantsOf([{ metadata: metadataOf("helper"), rules }], [BINDING])).toEqual([
    { ...grant, subject: "Group system:nodes" },
    { ...grant, subject: "ServiceAccount shop/default" },
  ]);
});
