import { expect, test, vi } from "vitest";
import { scratchRun } from "../../../../fixtures/machine/scratch-run.ts";
import type { RunContext } from "../../../core/index.ts";
import { generateObjects } from "../../../sandbox/cluster/index.ts";
import type { ApiCall, KubeObject } from "../kubernetes/application.ts";
import { compareGeneratedObjects } from "./generated-objects.ts";

const COUNT = 500;

/** An API in memory. `objects` has them as `RESOURCE/NAME`. */
async function filledApi(run: RunContext) {
  const objects = new Map<string, object>();

  const call = vi.fn<ApiCall>(async ({ body, path }) => {
    const { pathname, searchParams } = new URL(path, "https://api");
    const resource = pathname.split("/").at(-1);
    if (body !== undefined) {
      objects.set(`${resource}/${(body as KubeObject).metadata.name}`, body);
      return { status: 201, body };
    }

    const all = [...objects].filter(([key]) => key.startsWith(`${resource}/`)).map(([, object]) => object);
    const start = Number(searchParams.get("continue"));
    const end = start + Number(searchParams.get("limit"));
    const metadata = end < all.length ? { continue: String(end) } : {};
    return { status: 200, body: { items: all.slice(start, end), metadata } };
  });

  await generateObjects(call, COUNT, run);
  return { call, objects };
}

test("finds every object after the API has refused a page", async () => {
  await using scratch = scratchRun();
  const { call } = await filledApi(scratch.run);

  call.mockResolvedValueOnce({ status: 429, body: {} });

  expect(await compareGeneratedObjects(call, COUNT, scratch.run)).toEqual([]);
});

test("reports a lost and a changed object, but no added one", async () => {
  await using scratch = scratchRun();
  const { call, objects } = await filledApi(scratch.run);

  objects.delete("secrets/generated-499");
  for (const name of ["generated-0", "generated-499", "generated-500", "kube-root-ca.crt"]) {
    objects.set(`configmaps/${name}`, { metadata: { name }, data: { value: "other" } });
  }

  expect(await compareGeneratedObjects(call, COUNT, scratch.run)).toEqual([
    { kind: "object", change: "gone", count: 1, names: ["secrets/drillbook-data/generated-499"] },
    { kind: "object", change: "changed", count: 1, names: ["configmaps/drillbook-data/generated-0"] },
  ]);
});
