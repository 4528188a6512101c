import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { engineOf, fakeEngine, type FakeEngine } from "../../fixtures/fakes/tools/fake-engine.ts";
import { BASE_IMAGE } from "../../harness/sandbox/programs/index.ts";
import { LOAD_BALANCER_IMAGE, officialNodeImage } from "../../harness/sandbox/programs/kind-versions.ts";
import { neededImages } from "./needed-images.ts";
import { buildImitations } from "./recipes.ts";
import { isRegistryReachable } from "./registry.ts";

const NODE_IMAGE = officialNodeImage("1.34");

async function build(fake: FakeEngine, images: readonly string[]): Promise<void> {
  await buildImitations(images, { engine: await engineOf(fake), progress() {}, signal: new AbortController().signal });
}

test.for([
  { name: "etcd-quorum-loss", images: [] },
  { name: "deckhouse-quota-full", images: [NODE_IMAGE] },
  { name: "kubeadm-postgres", images: [NODE_IMAGE, "postgres:17"] },
  { name: "kind-images@1.34", images: [NODE_IMAGE, LOAD_BALANCER_IMAGE] },
  { name: "registry:2", images: ["registry:2"] },
])("selects only Debian and the images of $name", async ({ images, name }) => {
  expect(await neededImages([name], "1.34")).toEqual([BASE_IMAGE, ...images]);
});

test("builds only the images that the engine lacks, and never under the official name", async () => {
  using fake = fakeEngine();
  fake.addImage(BASE_IMAGE, {});

  await build(fake, [BASE_IMAGE, "postgres:17"]);
  await build(fake, [BASE_IMAGE, "postgres:17"]);

  expect(fake.changes()).toEqual([expect.stringContaining("build --tag drillbook/imitation/postgres:17 ")]);
});

test.for(["debian:13", "debian:trixie", "docker.io/library/debian:13.1-slim"])(
  "takes Debian's imitation for %s",
  async (image) => {
    using fake = fakeEngine();
    fake.addImage(`drillbook/imitation/${BASE_IMAGE}`, {});

    await build(fake, [image]);

    expect(fake.changes()).toEqual([]);
  },
);

test("refuses an image without a recipe before it builds any", async () => {
  using fake = fakeEngine();

  await expect(build(fake, ["postgres:17", "redis:7"])).rejects.toMatchObject({ code: "usage" });
  expect(fake.changes()).toEqual([]);
});

const limitRate: RequestListener = (_request, response) => void response.writeHead(429).end();
const hangUp: RequestListener = (request) => void request.socket.destroy();

test.for([
  { condition: "it limits the rate", listener: limitRate, engine: {}, expected: true },
  { condition: "only the engine reaches it", listener: hangUp, engine: { pulledImage: {} }, expected: true },
  { condition: "nothing answers", listener: hangUp, engine: {}, expected: false },
])("reports whether a registry is reachable if $condition", async ({ engine, expected, listener }) => {
  using fake = fakeEngine(engine);
  await using server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;

  expect(await isRegistryReachable(await engineOf(fake), `http://127.0.0.1:${port}/v2/`)).toBe(expected);
});
