import { mkdtempDisposableSync, readdirSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { shrinkCache } from "./generated-snapshot.ts";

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
