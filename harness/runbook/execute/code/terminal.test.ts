import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { moveFilesCommand } from "./terminal.ts";

test("lays the files over a folder on another file system", async (context) => {
  if (!existsSync("/dev/shm")) context.skip("It needs /dev/shm as a second file system. Run it on Linux.");

  using source = mkdtempDisposableSync(join(tmpdir(), "drillbook-files-"));
  using target = mkdtempDisposableSync("/dev/shm/drillbook-files-");
  mkdirSync(join(source.path, "files"));
  writeFileSync(join(source.path, "files/site.yml"), "- hosts: all\n");

  await execa("sh", ["-c", moveFilesCommand(source.path, target.path)]);

  expect(readFileSync(join(target.path, "site.yml"), "utf8")).toBe("- hosts: all\n");
});
