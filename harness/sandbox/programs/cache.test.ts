import { mkdtempDisposableSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { fakeMachine } from "../../../fixtures/fakes/tools/fake-machine.ts";
import { readCachedMetadata, stampProgram, trySaveProgramMetadata } from "./cache.ts";

test("keeps a cached wrapper script valid when only its mtime changes", async () => {
  using machine = fakeMachine();
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-cache-"));
  const wrapper = join(folder.path, "sudo");
  const metadata = join(folder.path, "programs.json");
  writeFileSync(wrapper, "#!/bin/sh\n");
  const pkg = { version: "1", libraries: [], binary: "/bin/true" };
  trySaveProgramMetadata(metadata, [
    await stampProgram({ name: "sudo", versionArguments: [] }, wrapper, machine, { pkg }),
  ]);
  utimesSync(wrapper, 1, 1);
  expect(await readCachedMetadata(metadata, { sudo: wrapper })).toHaveLength(1);
});
