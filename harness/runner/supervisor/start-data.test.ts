import { fileURLToPath } from "node:url";
import { assert, expect, test } from "vitest";
import { etcd, kind, type Platform } from "../../index.ts";
import { startDataRequestOf } from "../../sandbox/cluster/index.ts";
import { prepareStartData } from "./start-data.ts";

const SITE = fileURLToPath(new URL("../../../fixtures/data/sites/debian", import.meta.url));

async function prepare(platform: Platform) {
  const request = startDataRequestOf(platform);
  assert(request !== undefined);

  const { signal } = new AbortController();
  return prepareStartData(request, { etcd: undefined, progress: () => {}, signal, cleanup: new DisposableStack() });
}

test("rejects data that do not fit on the disk", async () => {
  await expect(prepare(etcd({ data: { gigabytes: 1e6 } }))).rejects.toThrow(/15 copies of 1000000 GB.*XDG_STATE_HOME/);
});

test("refuses more data than the site's quota allows, instead of raising it", async () => {
  await expect(prepare(etcd({ site: SITE, data: { gigabytes: 20 } }))).rejects.toThrow("your site's quota");
});

test("refuses a backup together with a size", async () => {
  await expect(prepare(etcd({ data: { gigabytes: 1, snapshot: import.meta.filename } }))).rejects.toThrow("not both");
});

test("refuses a backup on kind, and more data than its quota allows", async () => {
  await expect(prepare({ ...kind(), data: { snapshot: import.meta.filename } })).rejects.toThrow("Use --size");
  await expect(prepare(kind({ data: { gigabytes: 3 } }))).rejects.toThrow("quota-backend-bytes");
});
