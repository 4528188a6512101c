import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { folderDisk } from "../../machine/disk/open-disk.ts";
import { openInspectorThread } from "./inspector-thread.ts";

test("of a folder that is not there, or holds no store, nobody can say how far it goes", async () => {
  const folder = mkdtempSync(join(tmpdir(), "drillbook-stored-"));
  await using folders = openInspectorThread();
  try {
    const both = [folders.inspectFolder(folderDisk(folder), "/"), folders.inspectFolder(folderDisk(folder), "/none")];
    expect(await Promise.all(both)).toEqual([null, null]);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("who asks a thread that was ended is told so, and who still waits for its answer, too", async () => {
  const folders = openInspectorThread();
  const asked = folders.inspectFolder(folderDisk(import.meta.dirname), "/").then(
    () => "answered",
    (error: unknown) => String(error),
  );
  await folders[Symbol.asyncDispose]();

  expect(await asked).toContain("the folder inspection thread has ended");
  await expect(folders.inspectFolder(folderDisk(import.meta.dirname), "/")).rejects.toThrow(
    "the folder inspection thread has ended",
  );
});
