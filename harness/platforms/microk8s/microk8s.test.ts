import { join } from "node:path";
import { expect, test } from "vitest";
import { withSmallDisk, withSnapFiles } from "../../sandbox/cluster/index.ts";
import { withBucket } from "../bucket/bucket.ts";
import { microk8s } from "./microk8s.ts";

/** Only a run reads the files, so any will do. */
const FILES = { snap: "node.ts", base: "dqlite.ts" };

test("takes the snap and its base from paths relative to the caller, and needs none of the model's programs", () => {
  const { programs, snap } = microk8s(FILES);

  expect(snap).toEqual({
    name: "microk8s",
    snap: join(import.meta.dirname, FILES.snap),
    base: join(import.meta.dirname, FILES.base),
  });
  expect(Object.keys(programs)).toEqual(["snap", "snapctl"]);
});

test.for([
  { options: { ...FILES, snap: "missing" }, message: /snap.*no such file/ },
  { options: { snap: FILES.snap }, message: /pass both snap and base/ },
  { options: { ...FILES, workloadKind: "keys" }, message: /Remove workloadKind/ },
] as const)("refuses $options", ({ message, options }) => {
  expect(() => microk8s(options)).toThrow(message);
});

test("keeps the members and the disk of a platform that gets its snap from --with", () => {
  const model = withSmallDisk(microk8s({ members: 1 }));
  const real = withSnapFiles(model, { snap: "/a.snap", base: "/b.snap" });

  expect(real).toMatchObject({ name: "microk8s-snap", members: ["n1"], member: model.member });
  expect(withSnapFiles(real, { snap: "/c.snap", base: "/b.snap" }).snap?.snap).toBe("/c.snap");
});

test.for([
  { what: "without a base", platform: microk8s(), files: { snap: "/a.snap" }, message: /Pass both/ },
  {
    what: "without Kubernetes",
    platform: microk8s({ workloadKind: "keys" }),
    files: FILES,
    message: /cannot run a snap/,
  },
  { what: "on a modified platform", platform: withBucket(microk8s()), files: FILES, message: /drill's own setup/ },
])("refuses --with snap= $what", ({ files, message, platform }) => {
  expect(() => withSnapFiles(platform, files)).toThrow(message);
});
