import { fileURLToPath } from "node:url";
import { assert, expect, test } from "vitest";
import { etcd } from "../../index.ts";
import { startDataRequestOf } from "../../sandbox/cluster/index.ts";
import { prepareStartData } from "./start-data.ts";

const SITE = fileURLToPath(new URL("../../../fixtures/sites/debian", import.meta.url));

async function prepare(options: Parameters<typeof etcd>[0]) {
  const request = startDataRequestOf(etcd(options));
  assert(request !== undefined);

  const { signal } = new AbortController();
  return prepareStartData(request, { etcd: undefined, progress: () => {}, signal, cleanup: new DisposableStack() });
}

test("rejects data that do not fit on the disk", async () => {
  await expect(prepare({ data: { gigabytes: 1e6 } })).rejects.toThrow(/15 copies of 1000000 GB.*XDG_STATE_HOME/);
});

test("refuses more data than the site's quota allows, instead of raising it", async () => {
  await expect(prepare({ site: SITE, data: { gigabytes: 20 } })).rejects.toThrow("your site's quota");
});

test("refuses a backup together with a size", async () => {
  await expect(prepare({ data: { gigabytes: 1, snapshot: import.meta.filename } })).rejects.toThrow("not both");
});
