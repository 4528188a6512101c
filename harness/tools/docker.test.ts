import { expect, test } from "vitest";
import { fakeEngine, type FakeEngine } from "../../fixtures/tools/fake-engine.ts";
import { fakeMachine } from "../../fixtures/tools/fake-machine.ts";
import { ensureImageBuilt, findEngine, PRIVATE_DOCKER_HOST, ensureImagePulled, type DockerEngine } from "./docker.ts";
import { inspectDocker } from "./inspect.ts";

const DOCKERFILE = "FROM debian:trixie-slim\nRUN true\n";

async function found(machine: FakeEngine): Promise<DockerEngine> {
  const engine = await findEngine(machine);
  if ("version" in engine) return engine;
  throw new Error(engine.reason);
}

async function image(machine: FakeEngine, signal?: AbortSignal) {
  const progress: string[] = [];
  const options = { progress: (line: string) => void progress.push(line), signal };
  return { ...(await ensureImageBuilt(await found(machine), "node", options)), progress };
}

test.each<readonly [string, readonly string[], string | undefined, object]>([
  ["the client's own", ["default", PRIVATE_DOCKER_HOST], undefined, { origin: "default", host: null }],
  [
    "the private one, though nobody named it",
    [PRIVATE_DOCKER_HOST],
    undefined,
    { origin: "private", host: PRIVATE_DOCKER_HOST },
  ],
  ["the one that is named", ["tcp://x", "default"], "tcp://x", { origin: "named", host: "tcp://x" }],
  [
    "the private one by its name",
    [PRIVATE_DOCKER_HOST],
    PRIVATE_DOCKER_HOST,
    { origin: "private", host: PRIVATE_DOCKER_HOST },
  ],
  [
    "no other than the one that is named",
    ["default", PRIVATE_DOCKER_HOST],
    "tcp://x",
    { reason: "Cannot connect to tcp://x" },
  ],
  ["none", [], undefined, { reason: "Cannot connect to default", remedy: expect.stringContaining("docker-engine") }],
])("which engine: %s", async (_name, reachableHosts, dockerHost, expected) => {
  using engine = fakeEngine({ reachableHosts, ...(dockerHost === undefined ? {} : { dockerHost }) });
  expect(await findEngine(engine)).toMatchObject(expected);
});

test("an image is built once, and found from then on without a word; another Dockerfile gives another one", async () => {
  using engine = fakeEngine();
  engine.addImageFile("node/Dockerfile", DOCKERFILE);
  const first = await image(engine);
  expect(first.reference).toMatch(/^drillbook\/node:[0-9a-f]{12}$/);
  expect(first.id).toBe("sha256:built");
  expect(await image(engine)).toEqual({ ...first, progress: [] });
  expect(engine.calls().filter((call) => call.startsWith("build"))).toEqual([
    `build --tag ${first.reference} --network host ${engine.imagesDir}/node`,
  ]);
  engine.addImageFile("node/Dockerfile", `${DOCKERFILE}RUN false\n`);
  expect((await image(engine)).reference).not.toBe(first.reference);
});

test("a build that fails is told with its last words, and what to do where no registry answers", async () => {
  using engine = fakeEngine({ buildError: "E: Unable to locate package nothing" });
  engine.addImageFile("node/Dockerfile", DOCKERFILE);
  await expect(image(engine)).rejects.toMatchObject({
    code: "environment",
    message: expect.stringMatching(/failed: E: Unable to locate package nothing\n.*drillbook install images/),
  });
});

test("an aborted signal ends it, and builds nothing", async () => {
  using engine = fakeEngine();
  engine.addImageFile("node/Dockerfile", DOCKERFILE);
  await expect(image(engine, AbortSignal.abort())).rejects.toMatchObject({ code: "interrupted" });
  expect(engine.calls()).toEqual([]);
});

test("an image of a registry is pulled once; where none answers, drills that need it are skipped", async () => {
  const progress = (): void => undefined;
  using engine = fakeEngine({ pulledImage: {} });
  for (let round = 0; round < 2; round++) await ensureImagePulled(await found(engine), "kindest/node:v1", { progress });
  expect(engine.calls().filter((call) => call.startsWith("pull"))).toEqual(["pull --quiet kindest/node:v1"]);
  using other = fakeEngine();
  await expect(ensureImagePulled(await found(other), "kindest/node:v1", { progress })).rejects.toMatchObject({
    code: "skipped",
    message: expect.stringContaining("(no such host). Where no registry answers"),
  });
});

test("what doctor says of an engine, and where none answers", async () => {
  using engine = fakeEngine();
  const base = { reference: "debian:trixie-slim", id: null };
  const { client } = await found(engine);
  expect(await inspectDocker(engine)).toEqual({
    client,
    engine: { version: "26.1.5", clientVersion: "28.2.2", origin: "default" },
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
