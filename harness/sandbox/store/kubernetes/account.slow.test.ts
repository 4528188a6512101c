/** Checks the key histories against a real API server, with changes made directly in etcd. */
import { afterAll, expect, test } from "vitest";
import {
  startKubeApi,
  apiProgramsOrSkip,
  N1,
  REQUEST_TIMEOUT_MS,
} from "../../../../fixtures/helpers/live/api-on-etcd.ts";
import { readAllKeys, runInFreshShell } from "../../../../fixtures/helpers/live/etcd-cluster.ts";
import {
  explainKey,
  keyHistories,
  type KeyHistory,
  type KeyVerdict,
  type WriteEntry,
} from "../../../analysis/judge/writes/key-histories.ts";
import { startWorkload, WORKLOAD_PREFIX } from "../../../drill/workload/index.ts";
import { storeOf } from "../stores.ts";
import { objectNameOf } from "./object.ts";

const cleanup = new AsyncDisposableStack();
afterAll(async () => cleanup.disposeAsync());

const WORKS_FOR_MS = 6000;
const SPEC = {
  writesPerSecond: 20,
  readsPerSecond: 10,
  timeoutMs: REQUEST_TIMEOUT_MS,
  clients: 3,
  minimum: { acknowledgedWrites: 18, lastWriteWithinMs: 250 },
};

/** Where the API keeps an object in etcd. */
const placeOf = (key: string): string => `/registry/podtemplates/default/${objectNameOf(key)}`;

test("accounts for all objects, and detects one deleted and one rolled back in etcd", async (context) => {
  const { client, cluster, etcdFixture } = await startKubeApi({ cleanup, programs: await apiProgramsOrSkip(context) });
  const { entries, recorder, run } = etcdFixture;
  const workload = startWorkload({
    cluster,
    spec: SPEC,
    store: { unsupported: storeOf({ store: "etcd", workloadKind: "objects" }).unsupported },
    run,
    recorder,
  });
  await run.clock.sleep(WORKS_FOR_MS, run.signal);
  await workload.stop();
  const { byKey, violations, writes } = keyHistories(entries);
  expect(violations).toEqual([]);
  const acknowledged = writes.filter(({ outcome }) => outcome === "acknowledged");
  expect(acknowledged.length).toBeGreaterThan(50);
  expect(new Set(acknowledged.map(({ op }) => op))).toEqual(new Set(["put", "delete"]));
  const others = writes.filter(({ outcome }) => outcome !== "acknowledged");
  expect(others.filter(({ op, reason }) => op !== "delete" || reason !== "not-there")).toEqual([]);
  // Each write has a revision of its own.
  expect(new Set(acknowledged.map(({ revision }) => revision)).size).toBe(acknowledged.length);

  let markers = 0;
  const verdicts = async (): Promise<ReadonlyMap<string, KeyVerdict>> => {
    const marker = { key: `drillbook/marker/${markers++}`, value: run.runId };
    expect((await client.put(marker.key, marker.value)).outcome).toBe("acknowledged");
    const { end, keys } = await readAllKeys(cluster, N1, { prefix: WORKLOAD_PREFIX, ...marker });
    expect(end).toMatchObject({ complete: true, reason: null });
    expect([...keys.keys()].filter((key) => !byKey.has(key))).toEqual([]);
    return new Map([...byKey].map(([key, history]) => [key, explainKey(history, keys.get(key) ?? null)]));
  };
  const wrong = (all: ReadonlyMap<string, KeyVerdict>): readonly (readonly [string, number, boolean])[] =>
    [...all].flatMap(([key, { lost, phantom, resurrected, rewritten, refusedButApplied }]) =>
      lost.length > 0 || phantom || resurrected || rewritten !== null || refusedButApplied !== null
        ? [[key, lost.length, resurrected] as const]
        : [],
    );
  expect(wrong(await verdicts())).toEqual([]);

  const puts = ({ writes: all }: KeyHistory): readonly WriteEntry[] =>
    all.filter(({ op, outcome }) => op === "put" && outcome === "acknowledged");
  const whole = [...byKey.values()].filter(({ writes: all }) => all.every(({ outcome }) => outcome === "acknowledged"));
  const deleted = whole.find(({ writes: all }) => all.length === 1);
  const rolledBack = whole.find((history) => puts(history).length > 1 && history.writes.at(-1)?.op === "put");
  const [first] = rolledBack === undefined ? [] : puts(rolledBack);
  if (deleted === undefined || rolledBack === undefined || first === undefined) {
    throw new Error("the workload was too short");
  }
  const place = placeOf(rolledBack.key);
  // Without the newline that etcdctl adds.
  const tamperScript = `set -e
etcdctl del ${placeOf(deleted.key)}
etcdctl get ${place} --rev=${first.revision} --print-value-only | head --bytes=-1 | etcdctl put ${place}`;
  expect(await runInFreshShell(cluster.workstation, tamperScript)).toMatchObject({ exitCode: 0, output: "1\nOK\n" });
  const later = rolledBack.writes.length - 1 - rolledBack.writes.indexOf(first);
  expect(new Set(wrong(await verdicts()).map(String))).toEqual(
    new Set([`${deleted.key},1,false`, `${rolledBack.key},${later},true`]),
  );
});
