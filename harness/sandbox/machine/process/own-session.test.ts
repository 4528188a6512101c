// Not execa: the function under test returns arguments for `spawn`.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { beforeEach, describe, expect, test } from "vitest";
import { skipWithoutMachines } from "../../../../fixtures/helpers/live/hosts.ts";
import { processGroupOf } from "./labelled-processes.ts";
import { inNewSession } from "./own-session.ts";

beforeEach(skipWithoutMachines);

describe("inNewSession", () => {
  test("makes the program a group leader", async () => {
    const child = spawn(...inNewSession("sh", ["-c", "echo; exec sleep 60"]));
    const ended = once(child, "exit");
    await once(child.stdout, "data");
    expect(processGroupOf(child.pid ?? 0)).toBe(child.pid);
    expect(process.kill(-(child.pid ?? 0), "SIGKILL")).toBe(true);
    expect(await ended).toEqual([null, "SIGKILL"]);
  });

  test("passes on the program's exit code", async () => {
    const child = spawn(...inNewSession("sh", ["-c", "exit 7"]), { stdio: "ignore" });
    expect(await once(child, "exit")).toEqual([7, null]);
  });

  // `spawn` blocks until the child calls exec, and a child in a new session is scheduled late on a busy host.
  test("leaves the new session to setsid(1)", () => {
    const child = spawn(...inNewSession("true", []), { stdio: "ignore" });
    expect(child.spawnfile).toMatch(/\/setsid$/);
  });
});
