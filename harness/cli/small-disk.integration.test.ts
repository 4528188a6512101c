/** A run whose disk is full: a real one, a file system of some kilobytes in a mount namespace of its own. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeEach, expect, test } from "vitest";
import { FAKE_WORKER } from "../../fixtures/fakes/workers/command-line.ts";
import { skipWithoutMachines } from "../../fixtures/helpers/live/hosts.ts";
import type { SmallDiskResult } from "../../fixtures/fakes/workers/on-small-disk.ts";

const PROGRAM = fileURLToPath(new URL("../../fixtures/fakes/workers/on-small-disk.ts", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "drillbook-disk-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

interface SmallDisk {
  /** Options of its mount. */
  readonly mount: string;
  readonly holds: "reports" | "state";
  /** The space that is left free once the drill has begun. Null leaves all of it. */
  readonly leftKib: number | null;
}

/** A fake drill with its reports, or the state folder, on such a disk. */
async function runOn({ mount, holds, leftKib }: SmallDisk): Promise<SmallDiskResult> {
  const other = mkdtempSync(join(tmpdir(), "drillbook-other-"));
  const [reports, state] = holds === "reports" ? [folder, other] : [join(other, "reports"), folder];
  const script = 'mount -t tmpfs -o "$1" small "$2" && exec "${@:3}"';
  const args = ["bash", "-c", script, "bash", mount, folder, process.execPath, PROGRAM, reports, FAKE_WORKER.file];
  const env = {
    ...process.env,
    DRILLBOOK_STATE_DIR: state,
    ...(leftKib === null ? {} : { DRILLBOOK_TEST_LEAVE_KIB: String(leftKib) }),
  };
  try {
    const { stdout } = await promisify(execFile)("unshare", ["--mount", "--map-root-user", ...args], { env });
    return JSON.parse(stdout) as SmallDiskResult;
  } finally {
    rmSync(other, { recursive: true, force: true });
  }
}

beforeEach(skipWithoutMachines);

test.each([
  ["reports", "size=1m", "is full", "--out"],
  ["reports", "ro", "read-only file system", "--out"],
  ["state", "size=1m", "is full", "XDG_STATE_HOME"],
  ["state", "ro", "read-only file system", "XDG_STATE_HOME"],
  ["state", "noexec", "permission denied", "XDG_STATE_HOME"],
] as const)(
  "refuses to start with the %s on a disk mounted with %s, naming folder and remedy",
  async (holds, mount, defect, remedy) => {
    const run = await runOn({ mount, holds, leftKib: null });
    expect(run).toMatchObject({ exitCode: 3, out: "", files: {} });
    for (const said of [defect, remedy, folder]) expect(run.err).toContain(said);
  },
);

/** How each file ends when it is whole. */
const ENDS: Readonly<Record<string, RegExp>> = {
  "result.json": /\}\n$/,
  "junit.xml": /<\/testsuites>\s*$/,
  "summary.md": /\n$/,
  "report.html": /<\/html>\n*$/,
};

test("reports a broken run and leaves no partial file, whenever the disk fills up", async () => {
  const disk = { mount: "size=32m", holds: "reports" } as const;
  const enough = await runOn({ ...disk, leftKib: null });
  expect(enough).toMatchObject({ exitCode: 0, err: "" });
  expect(Object.keys(enough.files)).toEqual(expect.arrayContaining(Object.keys(ENDS)));
  const seen = new Set<string>();
  const kib = (...names: readonly string[]): number =>
    names.reduce((sum, name) => sum + Math.ceil((enough.files[name]?.bytes ?? 0) / 4096) * 4, 0);
  const beforeReport = kib("ledger.ndjson", "record.json", "result.json", "junit.xml", "summary.md");
  // This is enough for the worker's log, but not to compress the ledger, which would free room for every report.
  const spareKib = 12;

  for (const leftKib of [16, Math.round(kib("ledger.ndjson") / 2), beforeReport + spareKib]) {
    const run = await runOn({ ...disk, leftKib });
    const missing = Object.keys(ENDS).filter((name) => run.files[name] === undefined);
    for (const [name, end] of Object.entries(ENDS)) {
      if (run.files[name] !== undefined) expect(run.files[name].end).toMatch(end);
    }
    expect(Object.keys(run.files).filter((name) => name.endsWith(".part"))).toEqual([]);
    seen.add(missing.join());
    if (missing.length === 0) continue;
    expect(run.exitCode).toBe(3);
    expect(run.err).toMatch(/no space left/i);
    expect(run.err).toContain(folder);
    if (missing.includes("report.html")) expect(run.out).not.toContain("report.html");
  }

  // Full while the ledger was written, and while the reports were.
  expect(seen).toContain("result.json,junit.xml,summary.md,report.html");
  expect(seen).toContain("report.html");
}, 600_000);
