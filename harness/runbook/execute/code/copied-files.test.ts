import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { writeFiles } from "../../../../fixtures/helpers/sites/write-files.ts";
import { folderDisk, type MachineDriver } from "../../../sandbox/machine/index.ts";
import { missingTrackedCopies, registerCopy } from "./copied-files.ts";

test("misses a file that was deleted, or replaced by a directory or a dangling symlink", async () => {
  const names = ["kept", "deleted", "directory", "dangling", "linked"];
  const project = writeFiles(Object.fromEntries(names.map((name) => [name, "text"])));
  symlinkSync("/nowhere", join(project, "link"));

  const disk = folderDisk(writeFiles({ kept: "edited" }));
  await disk.makeFolder("/directory");
  await disk.symlink("/nowhere", "/dangling");
  await disk.symlink("/kept", "/linked");
  await disk.symlink("/nowhere", "/link");

  const machine = { disk } as MachineDriver;
  for (const name of [...names, "link"]) registerCopy(machine, join(project, name), `/${name}`);

  expect(missingTrackedCopies(machine)).toEqual(["/dangling", "/deleted", "/directory"]);
});
