import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test, vi } from "vitest";
import { gzipBomb, snapshotOf } from "../../../../fixtures/builders/inspect/archives.ts";
import { runInspect } from "../../../../fixtures/helpers/inspect-command.ts";
import { checkMalformedBackups } from "../../../../fixtures/builders/inspect/malformed-backups.ts";
import { capturedTerminal } from "../../../../fixtures/fakes/workers/captured-terminal.ts";

test("stops unpacking before the disk is full", async () => {
  await using cleanup = new AsyncDisposableStack();
  const { cwd } = cleanup.use(capturedTerminal());
  writeFileSync(join(cwd, "backup"), gzipBomb(snapshotOf(1), 20));

  const smallDisk = join(cwd, "disk");
  mkdirSync(smallDisk);
  await execa("mount", ["-t", "tmpfs", "-o", "size=8000000", "tmpfs", smallDisk]);
  cleanup.defer(async () => void (await execa("umount", [smallDisk])));
  vi.stubEnv("TMPDIR", smallDisk);
  cleanup.defer(() => void vi.unstubAllEnvs());

  const { code, out } = await runInspect(cwd, "backup");
  expect(out).toMatch(/the 4(\.0)? MB that the disk can spare\. Set TMPDIR/);
  expect(code).toBe(3);
});

test("answers 5,000 malformed backups without a crash, a hang or a leftover", { timeout: 900_000 }, async () => {
  expect(await checkMalformedBackups(5000)).toEqual(new Set([0, 1, 4]));
});
