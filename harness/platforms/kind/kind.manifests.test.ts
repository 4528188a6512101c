import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { kind } from "./kind.ts";

function podImagesOf(manifest: string): readonly string[] | undefined {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-test-"));
  const file = join(folder.path, "app.yaml");
  writeFileSync(file, manifest);
  return kind({ manifests: [file], images: ["tool:1"] }).kind?.podImages;
}

test("lists each image of the option and of all containers once", () => {
  const manifest = `
spec: { template: { spec: { initContainers: [{ image: "init:2" }], containers: [{ image: "tool:1" }] } } }
---
spec: { containers: [{ image: web }, { image: "db@sha256:00", imagePullPolicy: Always }] }
---
data: { image: logo.png }`;

  expect(podImagesOf(manifest)).toEqual(["tool:1", "init:2", "web", "db@sha256:00"]);
});

test("rejects a manifest that is not valid YAML, without quoting it", () => {
  expect(() => podImagesOf("password: [hunter2")).toThrow(/^(?!.*hunter2).*at line 1/s);
});
