import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { engineOf, fakeEngine, type FakeEngine } from "../../../fixtures/fakes/tools/fake-engine.ts";
import { fakeMachine } from "../../../fixtures/fakes/tools/fake-machine.ts";
import { ensureImageBuilt, findEngine, ensureImage, ensureImagePulled } from "./docker.ts";
import { inspectDocker } from "./inspect.ts";

const DOCKERFILE = "FROM debian:trixie-slim\nRUN true\n";
const KIND_BASE = "kindest/node:v1@sha256:0";
const NODE_ON_KIND = `drillbook/node@${KIND_BASE}`;
const SILENT = { progress() {} };

async function buildNodeImage(machine: FakeEngine, signal?: AbortSignal) {
  const progress: string[] = [];
  const options = { progress: (line: string) => void progress.push(line), signal };
  return { reference: await ensureImageBuilt(await engineOf(machine), "node", options), progress };
}

/** One build adds the host's CAs to the base, builds on that layer, and removes the layer's name. */
function buildCallsOn(base: string): readonly unknown[] {
  const parts = [`BASE=${base} `, "BASE=drillbook/certificates:", "image rm drillbook/certificates:"];
  return parts.map((part) => expect.stringContaining(part));
}

test.each<readonly [string, readonly string[], string | undefined, object]>([
  ["the default engine without DOCKER_HOST", ["default"], undefined, { host: null }],
  ["the engine that DOCKER_HOST names", ["tcp://x", "default"], "tcp://x", { host: "tcp://x" }],
  ["no engine if the one in DOCKER_HOST is down", ["default"], "tcp://x", { reason: "Cannot connect to tcp://x" }],
  [
    "no engine if only the contributors' private one answers",
    ["unix:///run/drillbook-engine/docker.sock"],
    undefined,
    { reason: "Cannot connect to default", remedy: expect.not.stringContaining("npm run") },
  ],
])("finds %s", async (_name, reachableHosts, dockerHost, expected) => {
  using engine = fakeEngine({ reachableHosts, ...(dockerHost === undefined ? {} : { dockerHost }) });
  expect(await findEngine(engine)).toMatchObject(expected);
});

test("builds an image once, and again when its Dockerfile changes", async () => {
  using engine = fakeEngine({ pulledImage: {} });
  engine.addImageFile("node/Dockerfile", DOCKERFILE);
  const first = await buildNodeImage(engine);
  expect(first.reference).toMatch(/^drillbook\/node:[0-9a-f]{12}$/);
  expect(await buildNodeImage(engine)).toEqual({ ...first, progress: [] });
  expect(engine.calls().filter((call) => call.startsWith("build"))).toEqual([
    expect.stringMatching(
      /^build --tag drillbook\/certificates:\S+ --network host --build-arg=BASE=debian:trixie-slim -$/,
    ),
    expect.stringContaining(`build --tag ${first.reference} --network host --build-arg=BASE=drillbook/certificates:`),
  ]);

  engine.addImageFile("node/Dockerfile", `${DOCKERFILE}RUN false\n`);
  expect((await buildNodeImage(engine)).reference).not.toBe(first.reference);
});

test("sends the build context through stdin, since a client from the Snap Store cannot open it", async () => {
  using engine = fakeEngine({ pulledImage: {} });
  engine.addImageFile("node/Dockerfile", DOCKERFILE);
  engine.addImageFile("node/files/etc/motd", "hello");

  await buildNodeImage(engine);

  expect(engine.filesOfLastBuild()).toEqual(["Dockerfile", "files", "files/etc", "files/etc/motd"]);
});

test("passes the proxy to a build, in the spelling that apt reads", async () => {
  using engine = fakeEngine({ pulledImage: {} });
  engine.addImageFile("node/Dockerfile", DOCKERFILE);
  const environment = { ...engine.environment, HTTP_PROXY: "http://proxy.example:3128" };

  await buildNodeImage({ ...engine, environment });

  expect(engine.calls()).toContainEqual(expect.stringContaining(" --build-arg=HTTP_PROXY --build-arg=http_proxy "));
});

test("reports a failed build with its last output", async () => {
  using engine = fakeEngine({ pulledImage: {}, buildError: "E: No such package" });
  engine.addImageFile("node/Dockerfile", DOCKERFILE);
  await expect(buildNodeImage(engine)).rejects.toMatchObject({
    code: "environment",
    message: expect.stringMatching(/failed: E: No such package$/),
  });
});

test("builds nothing if the signal has aborted", async () => {
  using engine = fakeEngine({ pulledImage: {} });
  engine.addImageFile("node/Dockerfile", DOCKERFILE);
  await expect(buildNodeImage(engine, AbortSignal.abort())).rejects.toMatchObject({ code: "interrupted" });
  expect(engine.calls()).toEqual([]);
});

test("pulls an image once, and reports a broken environment if no registry answers", async () => {
  const progress = (): void => undefined;
  using engine = fakeEngine({ pulledImage: {} });
  for (let round = 0; round < 2; round++) {
    await ensureImagePulled(await engineOf(engine), "kindest/node:v1", { progress });
  }

  expect(engine.calls().filter((call) => call.startsWith("pull"))).toEqual(["pull --quiet kindest/node:v1"]);

  using other = fakeEngine();
  await expect(ensureImagePulled(await engineOf(other), "kindest/node:v1", { progress })).rejects.toMatchObject({
    code: "environment",
    message: expect.stringMatching(/no such host.*`docker pull kindest\/node:v1` yourself/),
  });
});

test("reports the engine to doctor, or why there is none", async () => {
  using engine = fakeEngine();
  const base = { reference: "debian:trixie-slim", id: null };
  const { client } = await engineOf(engine);
  expect(await inspectDocker(engine)).toEqual({
    client,
    engine: { version: "26.1.5", clientVersion: "28.2.2" },
    error: null,
    base,
  });

  using machine = fakeMachine();
  expect(await inspectDocker(machine)).toMatchObject({
    client: null,
    engine: null,
    error: { reason: "no docker client on PATH" },
    base,
  });
});

test.for(["postgres:17", "velero/velero:v1.18.3", "drillbook/node", NODE_ON_KIND])(
  "builds nothing, and reports the registry's message, if the pull for %s fails",
  async (image) => {
    const pullError = "toomanyrequests: rate limit reached\nTry again later";
    using fake = fakeEngine({ pullError });
    fake.addImageFile("node/Dockerfile", DOCKERFILE);

    await expect(ensureImage(await engineOf(fake), image, SILENT)).rejects.toMatchObject({
      code: "environment",
      message: expect.stringContaining(pullError),
    });
    expect(fake.changes()).toEqual([expect.stringMatching(/^pull /)]);
  },
);

test("pulls and builds again if 0.5.0 left an imitation, and an image on top of it", async () => {
  using fake = fakeEngine({ pulledImage: {} });
  fake.addImageFile("node/Dockerfile", DOCKERFILE);
  fake.addImage("drillbook/stand-in/kindest/node:v1", {});
  fake.addImage(`drillbook/node:${hash("sha256", DOCKERFILE + KIND_BASE).slice(0, 12)}`, {});

  await ensureImage(await engineOf(fake), NODE_ON_KIND, SILENT);

  expect(fake.changes()).toEqual([`pull --quiet ${KIND_BASE}`, ...buildCallsOn(KIND_BASE)]);
});

test("builds on a contributor's imitation only until the engine has the official image", async () => {
  using fake = fakeEngine();
  fake.addImageFile("node/Dockerfile", DOCKERFILE);
  const engine = await engineOf(fake);

  fake.addImage("drillbook/imitation/kindest/node:v1", {});
  expect(await ensureImage(engine, NODE_ON_KIND, SILENT)).toContain("drillbook/imitation/");

  fake.addImage(KIND_BASE, {});
  expect(await ensureImage(engine, NODE_ON_KIND, SILENT)).not.toContain("imitation");

  expect(fake.changes()).toEqual([...buildCallsOn("drillbook/imitation/kindest/node:v1"), ...buildCallsOn(KIND_BASE)]);
});
