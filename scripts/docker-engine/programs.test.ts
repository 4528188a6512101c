import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { fakeMachine, type FakeMachine } from "../../fixtures/fakes/tools/fake-machine.ts";
import type { KernelFolders } from "./group.ts";
import { privateProgramsFolder, whyEngineUnavailable } from "./programs.ts";

/** A host with fakes of everything that a private engine needs. */
function ableMachine(): { machine: FakeMachine; kernel: KernelFolders } {
  const machine = fakeMachine();
  for (const name of ["ip", "unshare", "mount", "apt-get", "dpkg", "dpkg-deb"]) machine.addProgram(name, "exit 1");
  mkdirSync(machine.aptDir, { recursive: true });
  writeFileSync(join(machine.aptDir, "sources.list"), "deb http://mirror.invalid/debian bookworm main\n");
  const cgroupFolder = join(machine.cacheDir, "../cgroup");
  mkdirSync(join(cgroupFolder, "freezer"), { recursive: true });
  writeFileSync(join(cgroupFolder, "freezer/cgroup.procs"), "");
  return { machine, kernel: { cgroupFolder, procFolder: "/proc" } };
}

test("accepts Debian with root and either cgroup version", () => {
  const { machine, kernel } = ableMachine();
  using _machine = machine;
  expect(whyEngineUnavailable(machine, kernel, 0)).toBeUndefined();

  rmSync(join(kernel.cgroupFolder, "freezer"), { recursive: true });
  writeFileSync(join(kernel.cgroupFolder, "cgroup.controllers"), "");
  expect(whyEngineUnavailable(machine, kernel, 0)).toBeUndefined();
});

test("names each unmet prerequisite and its remedy", () => {
  const { machine, kernel } = ableMachine();
  using _machine = machine;
  expect(whyEngineUnavailable(machine, kernel, 1000)).toContain("not root");
  expect(whyEngineUnavailable(machine, { ...kernel, cgroupFolder: "/nowhere" }, 0)).toContain("no control groups");

  rmSync(machine.aptDir, { recursive: true });
  expect(whyEngineUnavailable(machine, kernel, 0)).toContain("names no mirror of Debian");

  // Nothing is downloaded then.
  mkdirSync(privateProgramsFolder(machine), { recursive: true });
  expect(whyEngineUnavailable(machine, kernel, 0)).toBeUndefined();

  rmSync(join(machine.searchPath[0] ?? "", "ip"));
  expect(whyEngineUnavailable(machine, kernel, 0)).toBe(
    "no ip on PATH. To have them: apt-get install iproute2 util-linux mount",
  );
});
