import { once } from "node:events";
import { execa } from "execa";
import { expect, onTestFinished, test as baseTest } from "vitest";
import { manualClock } from "../../../../fixtures/fakes/in-memory/manual-clock.ts";
import { readProc } from "../process/labelled-processes.ts";
import { NewProcesses } from "./new-processes.ts";

const test = baseTest.runIf(process.platform === "linux");

test.for([
  { place: "on the node", containerId: readProc("self", "cgroup"), isFound: true },
  { place: "elsewhere", containerId: "another-container", isFound: false },
])("finds a program that a new shell execs $place: $isFound", async ({ containerId, isFound }) => {
  const processes = new NewProcesses({ containerId, pid: process.pid }, manualClock());
  processes.running("cat");

  const shell = execa("bash", ["--norc", "-c", "read -r; exec cat"]);
  onTestFinished(() => void shell.stdin.end());
  expect(processes.running("cat")).not.toContain(shell.pid);

  shell.stdin.write("for the shell\nfor cat\n");
  await once(shell.stdout, "data");
  expect(processes.running("cat").includes(shell.pid ?? 0)).toBe(isFound);
});

test("finds a program that ran before the node got its new container", () => {
  const node = { containerId: "deleted-container", pid: process.pid };
  const program = readProc("self", "comm").trim();
  const processes = new NewProcesses(node, manualClock());
  expect(processes.running(program)).toEqual([]);

  node.containerId = readProc("self", "cgroup");

  expect(processes.running(program)).toContain(process.pid);
});
