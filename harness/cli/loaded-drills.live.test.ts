/** A drill.ts runs on the host, so SECURITY.md lists the commands that load one. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { capturedTerminal } from "../../fixtures/fakes/workers/captured-terminal.ts";
import { defineCommands, runCommandLine } from "./command-line.ts";

/** Any other command gets the folder of a drill for each argument that it requires. */
const ARGUMENTS: Readonly<Record<string, readonly string[]>> = {
  capture: ["--print"],
  init: ["restore.md"],
  read: ["restore.md"],
  run: ["own"],
  list: ["own"],
  compare: ["own", "--base=HEAD"],
  rto: ["own", "--objective=1m"],
  merge: ["drills/own", "--out=merged"],
  clean: ["--reports-older-than=1d"],
  complete: ["bash"],
};

const RUNBOOK_BY_DRILL = { another: "../../old/restore.md", restore: "../../other.md", own: "../../restore.md" };

/** Runs a command in a project whose drills leave a mark and then fail to load, so that no cluster starts. */
async function drillsLoadedBy(argv: readonly string[]): Promise<string[]> {
  using terminal = capturedTerminal();
  const at = (path: string): string => join(terminal.cwd, path);
  writeFileSync(at("drillbook.config.json"), '{ "builtIn": false }');
  writeFileSync(at("restore.md"), "# Restore");
  for (const [name, runbook] of Object.entries(RUNBOOK_BY_DRILL)) {
    const mark = `process.getBuiltinModule("fs").writeFileSync("${at(name)}", "");`;
    mkdirSync(at(`drills/${name}`), { recursive: true });
    writeFileSync(at(`drills/${name}/drill.ts`), `${mark} export default { runbook: "${runbook}" };`);
  }

  vi.stubEnv("XDG_STATE_HOME", at("state"));
  vi.stubEnv("DOCKER_HOST", `unix://${at("no-engine")}`);
  await runCommandLine(argv, terminal);
  vi.unstubAllEnvs();

  expect(terminal.err(), "Commander must accept the arguments").not.toMatch(/^error: /);
  return Object.keys(RUNBOOK_BY_DRILL).filter((name) => existsSync(at(name)));
}

test("loads a drill.ts only in compare, history, init, list, read, rto and run", async () => {
  using terminal = capturedTerminal();
  const loadingCommands: string[] = [];

  for (const command of defineCommands({ terminal, overrides: {}, exitWith: () => {} }).commands) {
    const required = command.registeredArguments.filter((argument) => argument.required);
    const args = ARGUMENTS[command.name()] ?? required.map(() => "drills/own");
    const loaded = await drillsLoadedBy([command.name(), ...args]);
    if (loaded.length > 0) loadingCommands.push(command.name());
  }

  expect(loadingCommands.toSorted()).toEqual(["compare", "history", "init", "list", "read", "rto", "run"]);
});

test.each(["read", "init"])("loads only the runbook's own drill.ts in %s", async (command) => {
  expect(await drillsLoadedBy([command, "restore.md"])).toEqual(["own"]);
});

test("loads only the drill.ts that read --drill names", async () => {
  expect(await drillsLoadedBy(["read", "restore.md", "--drill=another"])).toEqual(["another"]);
});
