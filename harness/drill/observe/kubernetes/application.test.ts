import { expect, test } from "vitest";
import { systemClock } from "../../../core/index.ts";
import { chooseSample, contentOf, untilAnswered, type KubeObject } from "./application.ts";

function digestWith(podMetadata: object): string {
  const metadata = { name: "shop", namespace: "shop", uid: "1", resourceVersion: "1" };
  return contentOf({ metadata, spec: { template: { metadata: podMetadata } } });
}

test("keeps a Deployment's digest through a rollout restart", () => {
  expect(digestWith({ annotations: { "kubectl.kubernetes.io/restartedAt": "now" } })).toBe(digestWith({}));
});

test("changes a Deployment's digest with any other annotation of its pods", () => {
  expect(digestWith({ annotations: { team: "a" } })).not.toBe(digestWith({}));
});

type Spec = NonNullable<KubeObject["spec"]>;

function service(spec: Spec, manifest: Spec = {}): KubeObject {
  const annotations = { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify({ spec: manifest }) };
  return { metadata: { name: "db", namespace: "orders", uid: "1", resourceVersion: "1", annotations }, spec };
}

const OLD_SPEC = { clusterIP: "10.96.0.5", clusterIPs: ["10.96.0.5"], ports: [{ nodePort: 30_001 }] };
const NEW_ADDRESS = { ...OLD_SPEC, clusterIP: "10.96.0.6", clusterIPs: ["10.96.0.6"] };
const NEW_PORT = { ...OLD_SPEC, ports: [{ nodePort: 30_002 }] };

test.for([
  { change: "an assigned address", spec: NEW_ADDRESS, manifest: {}, isSame: true },
  { change: "an assigned node port", spec: NEW_PORT, manifest: { ports: [{}] }, isSame: true },
  { change: "the manifest's address", spec: NEW_ADDRESS, manifest: { clusterIP: "10.96.0.5" }, isSame: false },
  { change: "the manifest's node port", spec: NEW_PORT, manifest: OLD_SPEC, isSame: false },
  { change: "the address to none", spec: { ...OLD_SPEC, clusterIP: "None" }, manifest: {}, isSame: false },
  { change: "the number of ports", spec: { ...OLD_SPEC, ports: [] }, manifest: {}, isSame: false },
])("compares a Service after a change of $change", ({ isSame, manifest, spec }) => {
  const original = service(OLD_SPEC, manifest);

  expect(contentOf(service(spec), original) === contentOf(original, original)).toBe(isSame);
});

test.for([
  { state: "is free", status: 404, namespace: "shop" },
  { state: "is the user's", status: 200, namespace: "drillbook-shop" },
])("puts the sample application into $namespace if shop $state", async ({ namespace, status }) => {
  const sample = await chooseSample(async () => ({ status, body: {} }));

  expect(sample).toMatchObject({ shop: { namespace }, retired: { namespace }, later: { namespace } });
});

test.for([
  { title: "repeats a request until the API server answers", withinMs: 60_000, status: 409 },
  { title: "gives up on a request that has no answer in time", withinMs: 0, status: null },
])("$title", async ({ status, withinMs }) => {
  const statuses = [null, 409, 200];
  const call = async () => ({ status: statuses.shift() ?? null, body: "" });
  const run = { clock: systemClock(), signal: new AbortController().signal };

  expect(await untilAnswered(call, run, withinMs)({ path: "/api" })).toMatchObject({ status });
});
