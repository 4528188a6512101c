import { existsSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { fakeMachine } from "../../../fixtures/fakes/tools/fake-machine.ts";
import { kindNodeImage } from "./kind-versions.ts";
import { installedPrograms, resolvePrograms } from "./resolve.ts";
import { validateVersion } from "./validate-version.ts";

const REFUSAL = "is not a version of";

test.for(["3.5.21", "3.6.0-rc.1", "1.36", "2025.08.13.08.35.41"])("accepts the version %s", (version) => {
  expect(() => validateVersion("etcd", version)).not.toThrow();
});

describe.for([
  "3.6.14/../../../../../other/raw/main/a",
  "3.6.14-rc.1%2f..%2fother",
  String.raw`3.6.14\..\other`,
  "3.6.14?file=other",
  "3.6.14@sha256:0123",
  "3.6.14\n)\nreplace example.com/a => example.com/b v1.0.0",
  "3.6.14 --index-url=https://example.com",
])("the version %j", (version) => {
  test.for(["etcd", "aws"])("is refused before %s is downloaded or built", async (program) => {
    using machine = fakeMachine();

    const resolving = resolvePrograms([program], { progress() {}, machine, versions: { [program]: version } });

    await expect(resolving).rejects.toThrow(REFUSAL);
    expect(existsSync(machine.cacheDir)).toBe(false);
  });

  test("is refused before the cache is searched", async () => {
    await expect(installedPrograms("etcd", version)).rejects.toThrow(REFUSAL);
  });

  test("is refused as the tag of a node image", () => {
    expect(() => kindNodeImage(version)).toThrow(REFUSAL);
  });
});

test("refuses a path as a second version of a program", async () => {
  using machine = fakeMachine();

  await expect(resolvePrograms(["etcd@3.6.14/../other"], { progress() {}, machine })).rejects.toThrow(REFUSAL);
});
