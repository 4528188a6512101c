import { mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";

test("makes the kernel refuse a symlink below the mount, and keeps the mount's restrictions", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-links-"));
  await using cleanup = new AsyncDisposableStack();
  await execa`mount -t tmpfs -o noexec tmpfs ${folder.path}`;
  cleanup.defer(async () => void (await execa`umount ${folder.path}`));

  const script = join(folder.path, "script");
  writeFileSync(script, "#!/bin/sh\n", { mode: 0o755 });
  symlinkSync("script", join(folder.path, "link"));

  await execa`perl ${join(import.meta.dirname, "follow-no-links.pl")} ${process.arch} ${folder.path}`;

  expect(() => readFileSync(join(folder.path, "link"))).toThrow("ELOOP");
  await expect(execa(script)).rejects.toMatchObject({ code: "EACCES" });
});
