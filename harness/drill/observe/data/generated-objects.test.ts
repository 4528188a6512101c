import { expect, test, vi } from "vitest";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import type { RunContext } from "../../../core/index.ts";
import { kind } from "../../../index.ts";
import { generatedObjectCountOf, generateObjects } from "../../../sandbox/cluster/index.ts";
import type { ApiRequest } from "../../../sandbox/store/index.ts";
import type { ApiCall, KubeObject } from "../kubernetes/application.ts";
import type { ObserverContext } from "../context.ts";
import { checkGeneratedObjects, watchGeneratedObjects } from "./generated-objects.ts";

const COUNT = 500;

/** An API in memory. `objects` has them as `RESOURCE/NAME`. */
async function filledApi(run: RunContext, count = COUNT) {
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

  await generateObjects(call, count, run);
  return { call, objects };
}

test("finds every object after the API has refused a page", async () => {
  await using scratch = scratchRun();
  const { call } = await filledApi(scratch.run);

  call.mockResolvedValueOnce({ status: 429, body: {} });

  expect(await checkGeneratedObjects(call, COUNT, scratch.run)).toEqual([]);
});

test("reports a lost and a changed object, but no added one", async () => {
  await using scratch = scratchRun();
  const { call, objects } = await filledApi(scratch.run);

  objects.delete("secrets/generated-499");
  for (const name of ["generated-0", "generated-499", "generated-500", "kube-root-ca.crt"]) {
    objects.set(`configmaps/${name}`, { metadata: { name }, data: { value: "other" } });
  }

  expect(await checkGeneratedObjects(call, COUNT, scratch.run)).toEqual([
    { kind: "object", change: "changed", count: 1, names: ["configmaps/drillbook-data/generated-0"] },
    { kind: "object", change: "gone", count: 1, names: ["secrets/drillbook-data/generated-499"] },
  ]);
});

test("ends the drill before the fault if a generated object is missing", async () => {
  await using scratch = scratchRun();
  const platform = kind({ data: { gigabytes: 0.0001 } });
  const { call, objects } = await filledApi(scratch.run, generatedObjectCountOf(platform));
  objects.delete("secrets/generated-3");

  const watching = watchGeneratedObjects({
    cluster: { callApi: async (_node: string, request: ApiRequest) => call(request) },
    drill: { platform },
    spec: { recoveryPoint: { kind: "backup" } },
    run: scratch.run,
  } as unknown as ObserverContext);

  await expect(watching).rejects.toThrow("lacks 1 generated object before the fault");
});
