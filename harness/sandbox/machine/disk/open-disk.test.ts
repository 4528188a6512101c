import { mkdirSync, mkdtempDisposableSync, readdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test as baseTest } from "vitest";
import { folderDisk } from "./open-disk.ts";
import { openCanary, type Canary } from "../../../../fixtures/helpers/machine/canary.ts";
import type { Disk } from "./disk.ts";

const test = baseTest.extend<{ root: string; disk: Disk; canary: Canary }>({
  root: async ({ skip }, use) => {
    skip(process.platform !== "linux", "machines need Linux");
    using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-disk-"));
    await use(folder.path);
  },
  disk: async ({ root }, use) => use(folderDisk(root)),
  canary: async ({ root: _root }, use) => {
    using canary = openCanary();
    await use(canary);
  },
});

test("names the machine's path when a file cannot be written", async ({ disk }) => {
  const path = `/etc/${"x".repeat(300)}`;

  await expect(disk.write(path, "")).rejects.toThrow(`'${path}'`);
});

/** The type makes a new method of `Disk` join this table. Each entry works on the file `keep`, or next to it. */
const OPERATIONS: Record<keyof Disk, (disk: Disk, folder: string) => unknown> = {
  exists: (disk, folder) => expect(disk.exists(`${folder}/own`)).toBe(true),
  stat: (disk, folder) => expect(disk.stat(`${folder}/keep`).sizeBytes).toBe(3),
  list: (disk, folder) => expect(disk.list(folder)).toContain("own"),
  entries: (disk, folder) =>
    expect([...disk.entries(folder)].find(({ name }) => name === "own")?.stats.isLink).toBe(true),
  watch: (disk, folder) => disk.watch(`${folder}/own`, () => {})[Symbol.dispose](),
  mounts: async (disk) => {
    await disk.symlink("/proc/self", "/proc/1");
    expect(() => disk.mounts()).toThrow("ENOENT");
  },
  realPath: (disk, folder) => expect(disk.realPath(`${folder}/own`)).toMatch(/^\/var\/tmp\/[^/]+\/keep$/),
  readLink: (disk, folder) => expect(disk.readLink(`${folder}/own`)).toMatch(/\/keep$/),
  space: (disk, folder) => disk.space(`${folder}/own`),
  readText: (disk, folder) => expect(disk.readText(`${folder}/keep`)).toBe("own"),
  readBytes: async (disk, folder) => expect(await disk.readBytes(`${folder}/keep`)).toHaveLength(3),
  open: (disk, folder) => disk.open(`${folder}/own`)[Symbol.dispose](),
  write: async (disk, folder) => disk.write(`${folder}/keep`, "x"),
  append: async (disk, folder) => disk.append(`${folder}/keep`, "x"),
  overwrite: async (disk, folder) => disk.overwrite(`${folder}/keep`, 20, Buffer.of(1)),
  truncate: async (disk, folder) => disk.truncate(`${folder}/keep`, 1),
  makeFolder: async (disk, folder) => disk.makeFolder(`${folder}/new/deep`, { mode: 0o700 }),
  symlink: async (disk, folder) => disk.symlink("keep", `${folder}/new`),
  makePipe: async (disk, folder) => (await disk.makePipe(`${folder}/new`))[Symbol.asyncDispose](),
  rename: async (disk, folder) => disk.rename(`${folder}/keep`, `${folder}/new`),
  remove: async (disk, folder) => disk.remove(`${folder}/keep`),
  copyIn: async (disk, folder) => disk.copyIn(import.meta.filename, `${folder}/keep`),
};

describe.for(["/absolute", "/climbing", "/parent/again", "/../../absolute", "/files"])("through %s", (folder) => {
  test.for(Object.entries(OPERATIONS))("%s stays on the machine", async ([, operate], { canary, disk }) => {
    const before = canary.state();
    const file = `${canary.folder}/keep`;
    await disk.write(file, "own");
    for (const link of [`${canary.folder}/own`, "/files/own", "/files/keep"]) await disk.symlink(file, link);
    await disk.symlink(canary.folder, "/absolute");
    await disk.symlink(`${"../".repeat(20)}${canary.folder}`, "/climbing");
    await disk.symlink("/var", "/parent");
    await disk.symlink("../absolute", "/var/again");

    await operate(disk, folder);

    expect(canary.state()).toEqual(before);
  });
});

test("applies .. to a link's target, not to its name", async ({ disk }) => {
  await disk.makeFolder("/a/b");
  await disk.symlink("/a/b", "/link");

  expect(disk.realPath("/link/..")).toBe("/a");
});

test("creates the target of a dangling link on the machine", async ({ canary, disk }) => {
  await disk.symlink(`${canary.folder}/new`, "/link");
  expect(disk.exists("/link")).toBe(false);

  await disk.write("/link", "own");

  expect(disk.readText(`${canary.folder}/new`)).toBe("own");
  expect(readdirSync(canary.folder)).toEqual(["keep"]);
});

test("removes the links in a folder, and not their targets", async ({ canary, disk, root }) => {
  await disk.write(`${canary.folder}/keep`, "own");
  await disk.symlink(canary.folder, "/data/link");
  writeFileSync(Buffer.concat([Buffer.from(`${root}/data/`), Buffer.of(0xff)]), "");

  await disk.remove("/data");

  expect(disk.exists("/data")).toBe(false);
  expect(disk.list(canary.folder)).toEqual(["keep"]);
  expect(readdirSync(canary.folder)).toEqual(["keep"]);
});

test.for(["write", "append", "overwrite", "truncate", "remove", "makePipe"] as const)(
  "%s ignores a link that is swapped in while it works",
  async (name, { canary, disk, root }) => {
    const before = canary.state();
    mkdirSync(join(root, "data"));
    writeFileSync(join(root, "data/keep"), "own");

    const working = name === "remove" ? disk.remove("/data") : OPERATIONS[name](disk, "/data");
    renameSync(join(root, "data"), join(root, "moved"));
    symlinkSync(canary.folder, join(root, "data"));
    await Promise.allSettled([working]);

    expect(canary.state()).toEqual(before);
  },
);

test("refuses loops, FIFOs, relative paths and the whole disk, and leaks no descriptor", async ({ disk }) => {
  await disk.symlink("/loop", "/loop");
  await (await disk.makePipe("/a/fifo"))[Symbol.asyncDispose]();
  const openCount = readdirSync("/proc/self/fd").length;

  expect(() => disk.readText("/loop")).toThrow("ELOOP");
  expect(() => disk.readText("/a/fifo")).toThrow("not a regular file");
  await expect(disk.write("/a/fifo", "")).rejects.toThrow("not a regular file");
  expect(() => disk.exists("a")).toThrow("expected an absolute path");
  for (const path of ["/", "/..", "/a/.."]) await expect(disk.remove(path)).rejects.toThrow("the whole disk");

  expect(readdirSync("/proc/self/fd").length).toBeLessThanOrEqual(openCount);
});

test.for([true, false])("copies a folder with its modes (keepLinks: %s)", async (keepLinks, { canary, disk }) => {
  writeFileSync(join(canary.folder, "run.sh"), "true", { mode: 0o700 });
  symlinkSync("run.sh", join(canary.folder, "link"));

  await disk.copyIn(canary.folder, "/a/copy", { keepLinks, filter: (source) => !source.endsWith("/keep") });

  expect(disk.list("/a/copy").toSorted()).toEqual(["link", "run.sh"]);
  expect(disk.stat("/a/copy/link")).toMatchObject({ mode: 0o700, sizeBytes: 4 });
  expect(disk.realPath("/a/copy/link")).toBe(keepLinks ? "/a/copy/run.sh" : "/a/copy/link");
});
