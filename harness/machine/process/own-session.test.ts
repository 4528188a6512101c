import { spawn } from "node:child_process";
import { once } from "node:events";
import { beforeEach, describe, expect, test } from "vitest";
import { skipWithoutMachines } from "../../../fixtures/live/hosts.ts";
import { processGroupOf } from "./labelled-processes.ts";
import { inNewSession, waitForSetsid } from "./own-session.ts";

beforeEach(skipWithoutMachines);

describe("a program in a session of its own", () => {
  test("leads its group, and its group can be signalled, as soon as that was awaited", async () => {
    const child = spawn(...inNewSession("sleep", ["60"]), { stdio: "ignore" });
    const ended = once(child, "exit");
    await waitForSetsid(child.pid ?? 0);
    expect(processGroupOf(child.pid ?? 0)).toBe(child.pid);
    expect(process.kill(-(child.pid ?? 0), "SIGKILL")).toBe(true);
    expect(await ended).toEqual([null, "SIGKILL"]);
  });

  test("ends with the program's own exit code", async () => {
    const child = spawn(...inNewSession("sh", ["-c", "exit 7"]), { stdio: "ignore" });
    expect(await once(child, "exit")).toEqual([7, null]);
  });

  test("one that has ended is not waited for", async () => {
    const child = spawn(...inNewSession("true", []), { stdio: "ignore" });
    await once(child, "exit");
    await waitForSetsid(child.pid ?? 0);
    expect(processGroupOf(child.pid ?? 0)).toBeNull();
  });

  // What `spawn` waits for is the child until it has become a program: that must not be in a session that is new and far back.
  test("begins its session after `spawn`, not before", () => {
    const child = spawn(...inNewSession("true", []), { stdio: "ignore" });
    expect(child.spawnfile).toMatch(/\/setsid$/);
  });
});
