import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { childrenOf } from "../sandbox/machine/process/labelled-processes.ts";
import { privateFolder } from "../sandbox/machine/process/private-folder.ts";

const LAUNCHER = join(import.meta.dirname, "drillbook.js");
const COPYING_WORKER = join(import.meta.dirname, "../../fixtures/fakes/workers/copying-worker.ts");

let scratch: string;

beforeEach((context) => {
  context.skip(process.platform !== "linux", "needs /proc to find the remover; run it on Linux");
  scratch = mkdtempSync(join(tmpdir(), "drillbook-copies-"));
  vi.stubEnv("DRILLBOOK_STATE_DIR", scratch);
  return () => rmSync(scratch, { recursive: true, force: true });
});
afterEach(() => void vi.unstubAllEnvs());

async function drillbook(...args: string[]): Promise<string> {
  const { all } = await execa(process.execPath, [LAUNCHER, ...args], { all: true, cwd: scratch, reject: false });
  return all;
}

/** Kills a process that holds a copy, and its remover. The copy lies in a TMPDIR that later commands do not have. */
async function abandonCopy(): Promise<string> {
  const owner = execa(process.execPath, [COPYING_WORKER], { env: { TMPDIR: scratch }, reject: false });
  const [path] = await once(owner.stdout, "data");

  for (const remover of childrenOf(Number(owner.pid))) {
    process.kill(remover, "SIGKILL");
  }
  owner.kill("SIGKILL");
  await owner;

  return String(path);
}

test("doctor names the copy of a killed run, and leaves it", async () => {
  const copy = await abandonCopy();

  expect(await drillbook("doctor")).toContain(copy);
  expect(existsSync(copy)).toBe(true);
});

test("clean removes the copy of a killed run, and not that of a live one", async () => {
  using liveCopy = privateFolder();
  const copy = await abandonCopy();

  expect(await drillbook("clean")).toContain(copy);
  expect(existsSync(copy)).toBe(false);
  expect(existsSync(liveCopy.path)).toBe(true);
});

test("the next run removes the copy of a killed run, even if it is refused", async () => {
  const copy = await abandonCopy();

  expect(await drillbook("run", "dqlite-leader-lost.killed", "--data", "missing.db")).toContain(copy);
  expect(existsSync(copy)).toBe(false);
});
