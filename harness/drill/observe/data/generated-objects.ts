/** Checks the generated ConfigMaps and Secrets after the recovery. On kubeadm, each API server reads its own member. */
import { isDeepStrictEqual } from "node:util";
import { messageOf, type RunContext } from "../../../core/index.ts";
import type { EntryOf, ReadBackPass } from "../../../ledger/index.ts";
import {
  GENERATED_NAMESPACE,
  generatedDataOf,
  generatedObjectAt,
  generatedObjectCountOf,
  indexOfGenerated,
} from "../../../sandbox/cluster/index.ts";
import { currentMembers, type ObserverContext } from "../context.ts";
import { ApiError, pathOf, type ApiCall, type KubeObject } from "../kubernetes/application.ts";
import type { Observer } from "../observer.ts";

type Difference = EntryOf<"start-data-compared">["differences"][number];

interface Page {
  readonly items: readonly KubeObject[];
  readonly metadata: { readonly continue?: string };
}

const MAX_NAMES = 3;
/** About 2 MB. */
const PAGE_OBJECTS = 200;
/** An API server may refuse a listing while it fills its cache. */
const PAGE_WITHIN_MS = 30_000;
const PAUSE_MS = 500;

export function watchGeneratedObjects(ctx: ObserverContext): Observer {
  const { cluster, drill, ledger, run, spec } = ctx;
  const { callApi } = cluster;
  const itemCount = generatedObjectCountOf(drill.platform);
  if (callApi === undefined || itemCount === 0 || spec.recoveryPoint.kind === "nothing") return {};

  ledger.record({ kind: "generated-objects", atMs: run.clock.nowMs(), itemCount });

  const compare = async (pass: ReadBackPass): Promise<void> => {
    for (const { name: node } of await currentMembers(ctx)) {
      const call: ApiCall = async (request) => callApi(node, request);
      const result = await compareGeneratedObjects(call, itemCount, run).then(
        (differences) => ({ differences, reason: null }),
        (error: unknown) => ({ differences: [], reason: messageOf(error) }),
      );
      run.signal.throwIfAborted();
      ledger.record({ kind: "start-data-compared", atMs: run.clock.nowMs(), pass, node, isOfObjects: true, ...result });
    }
  };

  return {
    afterReadBack: async ({ isSteady }) => {
      if (isSteady) await compare("after-convergence");
    },
    afterRestart: async () => compare("after-restart"),
  };
}

/** Holds one page and each object's state in memory. @throws ApiError if a page cannot be read. */
export async function compareGeneratedObjects(call: ApiCall, count: number, run: RunContext): Promise<Difference[]> {
  const states = Array.from({ length: count }, (): "changed" | "gone" | "kept" => "gone");

  for (const resource of ["configmaps", "secrets"] as const) {
    for await (const { data, metadata } of listInPages(call, resource, run)) {
      const object = { resource, name: metadata.name };
      const index = indexOfGenerated(object);
      if (index === undefined || index >= count) continue;

      states[index] = isDeepStrictEqual(data, generatedDataOf(object)) ? "kept" : "changed";
    }
  }

  return (["gone", "changed"] as const).flatMap((change) => {
    const indexes = states.flatMap((state, index) => (state === change ? index : []));
    const names = indexes.slice(0, MAX_NAMES).map(labelOf);
    return indexes.length === 0 ? [] : { kind: "object", change, count: indexes.length, names };
  });
}

function labelOf(index: number): string {
  const { name, resource } = generatedObjectAt(index);
  return `${resource}/${GENERATED_NAMESPACE}/${name}`;
}

async function* listInPages(call: ApiCall, resource: string, run: RunContext): AsyncGenerator<KubeObject> {
  const collection = pathOf(resource, { namespace: GENERATED_NAMESPACE });
  let token = "";

  do {
    const page = await readPage(call, `${collection}?limit=${PAGE_OBJECTS}&continue=${encodeURIComponent(token)}`, run);
    yield* page.items;
    token = page.metadata.continue ?? "";
  } while (token !== "");
}

async function readPage(call: ApiCall, path: string, { clock, signal }: RunContext): Promise<Page> {
  const deadlineMs = clock.nowMs() + PAGE_WITHIN_MS;

  for (;;) {
    signal.throwIfAborted();
    const reply = await call({ path });
    if (reply.status === 200) return reply.body as Page;

    // After a compaction, the API offers a token that continues at the current revision.
    const { metadata } = Object(reply.body) as Partial<Page>;
    if (reply.status === 410 && metadata?.continue) return { items: [], metadata };
    if (clock.nowMs() >= deadlineMs) throw new ApiError({ path }, reply);

    await clock.sleep(PAUSE_MS, signal);
  }
}
