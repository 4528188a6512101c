/** What another user prepares below the shared temporary folder is neither run nor read. */
import { spawnSync } from "node:child_process";
import { chmodSync, chownSync, existsSync, lstatSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, expect, test } from "vitest";

const LAUNCHER = fileURLToPath(new URL("drillbook.js", import.meta.url));
const NOBODY = 65_534;

const scratch = mkdtempSync(join(tmpdir(), "drillbook-planted-"));
/** The commands never learn of this folder. If it is read, another program has searched the host. */
const control = mkdtempSync(join(tmpdir(), "drillbook-control-"));
afterAll(() => [scratch, control].forEach((folder) => rmSync(folder, { recursive: true, force: true })));

const shared = join(scratch, "tmp");
mkdirSync(shared);
chmodSync(shared, 0o1777);

const paths: string[] = [];

/** A file of another user, where this is root; with each folder on the way. */
function plant(path: string, content: string, mode = 0o644): string {
  const file = join(shared, path);
  for (let folder = dirname(file); folder !== shared; folder = dirname(folder)) paths.push(folder);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content, { mode });
  paths.push(file);
  return file;
}

/** Each planted path with the times of its last read and its last change. */
function touched(): readonly { path: string; atimeMs: number; mtimeMs: number }[] {
  return paths.map((path) => {
    const { atimeMs, mtimeMs } = lstatSync(path);
    return { path, atimeMs, mtimeMs };
  });
}

/** Linux notes a read only where the last one is older than the last change (mount(8), relatime), and never with noatime. */
function forgetReads(): void {
  for (const path of [...paths, control]) utimesSync(path, new Date(0), new Date(1000));
}

test("runs and reads no file that another user planted in the temporary folder", () => {
  const ran = join(scratch, "ran");
  const program = plant("program", `#!/bin/sh\ntouch '${ran}'\n`, 0o755);
  const uid = process.getuid?.() ?? 0;
  const identity = { pid: 2 ** 22 - 1, startTime: "0" };
  const record = {
    runId: "planted",
    nonce: "planted:0",
    owner: identity,
    worker: null,
    reportDir: "reports",
    kept: false,
    addresses: [],
    engine: { client: program, host: null },
  };
  plant(`drillbook-${uid}/runs/planted/run.json`, JSON.stringify(record));
  plant(`node-compile-cache/v${process.versions.node}-${process.arch}/planted`, "");
  if (uid === 0) for (const path of paths) chownSync(path, NOBODY, NOBODY);

  forgetReads();
  readFileSync(program);
  expect(lstatSync(program).atimeMs, "this file system does not note reads (noatime)").not.toBe(0);

  forgetReads();
  const before = touched();
  const environment = { PATH: process.env["PATH"], TMPDIR: shared, HOME: join(scratch, "home") };
  mkdirSync(environment.HOME);
  for (const args of [["doctor"], ["list"], ["clean"], ["clean", "planted"]]) {
    spawnSync(process.execPath, [LAUNCHER, ...args], { env: environment, cwd: scratch });
  }
  expect(existsSync(ran)).toBe(false);

  // Such a search lists the planted folders too, but reads no file.
  const after = touched();
  const wasHostSearched = lstatSync(control).atimeMs !== 0;
  const isListedBySearch = (path: string): boolean => wasHostSearched && lstatSync(path).isDirectory();
  expect(after.map((times) => (isListedBySearch(times.path) ? { ...times, atimeMs: 0 } : times))).toEqual(before);
});
