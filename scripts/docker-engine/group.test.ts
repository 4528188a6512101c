/** Uses a fake cgroup tree, so that no engine has to start. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  type KernelFolders,
  killEngineProcesses,
  createDaemonsCgroup,
  enginePids,
  removeEngineCgroups,
  thawEngineCgroups,
} from "./group.ts";

let root: string;
let host: KernelFolders;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "drillbook-group-"));
  host = { cgroupFolder: join(root, "cgroup"), procFolder: join(root, "proc") };
  write("cgroup/freezer/cgroup.procs", "1\n");
});

afterEach(() => rmSync(root, { recursive: true, force: true }));

function write(path: string, text: string): string {
  const file = join(root, path);
  mkdirSync(join(file, ".."), { recursive: true });
  writeFileSync(file, text);
  return file;
}

test("lists only the pids of the engine's cgroup and its children", () => {
  expect(enginePids(host)).toEqual([]);

  writeFileSync(createDaemonsCgroup(host), "11\n12\n");
  write("cgroup/freezer/drillbook-engine/containers/c1/cgroup.procs", "13\n");
  write("cgroup/freezer/other/cgroup.procs", "14\n");
  expect(enginePids(host)).toEqual(expect.arrayContaining([11, 12, 13]));
  expect(enginePids(host)).toHaveLength(3);
});

test("thaws frozen cgroups on cgroup v1", () => {
  const ours = write("cgroup/freezer/drillbook-engine/containers/c1/freezer.state", "FROZEN\n");
  const half = write("cgroup/freezer/drillbook-engine/containers/c2/freezer.state", "FREEZING\n");
  const theirs = write("cgroup/freezer/other/freezer.state", "FROZEN\n");
  thawEngineCgroups(host);
  expect([ours, half, theirs].map((file) => readFileSync(file, "utf8"))).toEqual(["THAWED", "THAWED", "FROZEN\n"]);
});

test("thaws frozen cgroups on cgroup v2", () => {
  rmSync(join(root, "cgroup/freezer"), { recursive: true });
  write("cgroup/cgroup.controllers", "memory");
  const ours = write("cgroup/drillbook-engine/containers/c1/cgroup.freeze", "1\n");
  thawEngineCgroups(host);
  expect(readFileSync(ours, "utf8")).toBe("0");
});

test("kills the engine's processes, but not a process that reused a pid", async () => {
  const ours = execa("sleep", ["60"], { reject: false });
  const theirs = execa("sleep", ["60"], { reject: false });
  try {
    writeFileSync(createDaemonsCgroup(host), `${ours.pid}\n${theirs.pid}\n`);
    write(`proc/${ours.pid}/cgroup`, "6:freezer:/drillbook-engine/containers/c1\n5:pids:/elsewhere\n");
    write(`proc/${theirs.pid}/cgroup`, "6:freezer:/drillbook-engine-of-others/c1\n");

    // The fake cgroup still lists both pids, so the wait times out.
    expect(await killEngineProcesses(host, 300)).toEqual([ours.pid, theirs.pid]);

    theirs.kill("SIGTERM");
    expect(await ours).toMatchObject({ signal: "SIGKILL" });
    expect(await theirs).toMatchObject({ signal: "SIGTERM" });
  } finally {
    theirs.kill("SIGKILL");
    ours.kill("SIGKILL");
  }
});

test("removes the cgroup from each hierarchy, and reports those that are not empty", () => {
  const at = (path: string): string => join(root, "cgroup", path);
  for (const hierarchy of ["freezer", "memory"]) {
    mkdirSync(at(`${hierarchy}/drillbook-engine/containers/c1/deep`), { recursive: true });
  }

  mkdirSync(at("memory/other"), { recursive: true });
  // A file blocks the removal, as a process would in a real cgroup.
  write("cgroup/memory/drillbook-engine/containers/held", "");
  expect(removeEngineCgroups(host)).toEqual([at("memory/drillbook-engine")]);
  expect(existsSync(at("freezer/drillbook-engine"))).toBe(false);
  expect(existsSync(at("memory/drillbook-engine/containers/c1"))).toBe(false);
  expect(existsSync(at("memory/other"))).toBe(true);
});
