import { mkdtempDisposableSync, readdirSync, renameSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { addToCache, findInCache, shrinkCache } from "./generated-snapshot.ts";

test.for([
  { maxBytes: 30, kept: ["a.db", "b.db", "c.db"] },
  { maxBytes: 25, kept: ["a.db", "c.db"] },
  { maxBytes: 0, kept: [] },
])("keeps the most recently used snapshots that fit into $maxBytes bytes", ({ kept, maxBytes }) => {
  using cache = mkdtempDisposableSync(join(tmpdir(), "drillbook-generated-"));
  for (const [usedAt, name] of ["b.db", "c.db", "a.db"].entries()) {
    writeFileSync(join(cache.path, name), Buffer.alloc(10));
    utimesSync(join(cache.path, name), usedAt, usedAt);
  }

  shrinkCache(cache.path, maxBytes);

  expect(readdirSync(cache.path)).toEqual(kept);
});

async function addDatabase(cache: string, name: string): Promise<string> {
  writeFileSync(join(cache, "db"), "pages");
  return addToCache(cache, name, join(cache, "db"));
}

test("finds an intact file only by its own name", async () => {
  using cache = mkdtempDisposableSync(join(tmpdir(), "drillbook-generated-"));
  const path = await addDatabase(cache.path, "10-keys");

  expect(await findInCache(cache.path, "100-keys")).toBeUndefined();
  expect(await findInCache(cache.path, "10-keys")).toBe(path);
});

test.for([
  { damage: "truncated", name: "10-keys", edit: (path: string) => truncateSync(path, 2) },
  { damage: "overwritten", name: "10-keys", edit: (path: string) => writeFileSync(path, "pagez") },
  { damage: "renamed", name: "20-keys", edit: (path: string) => renameSync(path, path.replace("10-keys", "20-keys")) },
])("removes a cached file that was $damage", async ({ edit, name }) => {
  using cache = mkdtempDisposableSync(join(tmpdir(), "drillbook-generated-"));
  edit(await addDatabase(cache.path, "10-keys"));

  expect(await findInCache(cache.path, name)).toBeUndefined();
  expect(readdirSync(cache.path)).toEqual([]);
});
