/** Builds and containers behind a proxy with a private CA. They reach the test's servers through the host's network. */
import { hash, randomUUID } from "node:crypto";
import { copyFileSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi, type TestContext } from "vitest";
import { startCompanyNetwork } from "../../../fixtures/fakes/tools/company-network.ts";
import { localImageName, runDocker } from "../../sandbox/machine/index.ts";
import { BASE_IMAGE, buildOnBase, localHost, PROXY_VARIABLES } from "../../sandbox/programs/index.ts";
import { Events } from "../events.ts";
import { callImage } from "./call-image.ts";
import { findImageEngine, type ImageEngine } from "./engine.ts";

const network = await startCompanyNetwork((_request, response) => response.end("ok"));
afterAll(async () => network[Symbol.asyncDispose]());

/** Only curl would understand these. They also replace any proxy of the computer that runs the test. */
const SETTINGS = {
  ...Object.fromEntries(PROXY_VARIABLES.map((name) => [name, ""])),
  ALL_PROXY: `me:s3cret@${network.proxy}`,
  SSL_CERT_DIR: network.caFolder,
};
const PROXY_REQUEST = "proxy CONNECT me:s3cret";
const OTHER_UID = 4322;
const APT_DOWNLOAD = `/usr/lib/apt/apt-helper download-file https://${network.httpsServer}/file /tmp/file`;

async function engineOrSkip(context: TestContext): Promise<ImageEngine> {
  const engine = await findImageEngine();
  if ("reason" in engine) context.skip(`${engine.reason}: ${engine.remedy}`);

  network.takeRequests();
  return engine;
}

/** Builds an image on Debian with the company's settings. It is removed after the test. */
async function buildImage(engine: ImageEngine, instruction: string, files: readonly string[] = []): Promise<string> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-build-"));
  writeFileSync(join(folder.path, "Dockerfile"), `ARG BASE\nFROM $BASE\n${instruction}\n`);
  for (const file of files) copyFileSync(file, join(folder.path, basename(file)));

  const tag = `drillbook/test:${randomUUID()}`;
  const image = { tag, base: await localImageName(engine, BASE_IMAGE), context: folder.path, flags: ["--force-rm"] };
  const machine = localHost({ ...process.env, ...SETTINGS });
  const { ok, stderr, stdout } = await buildOnBase({ ...engine, machine }, image, {});
  expect(ok, stdout + stderr).toBe(true);

  onTestFinished(async () => void (await runDocker(engine, ["image", "rm", tag])));
  return tag;
}

test("builds with the host's proxy and CAs, and leaves neither in force in the image", async (context) => {
  const engine = await engineOrSkip(context);

  const tag = await buildImage(engine, `RUN ${APT_DOWNLOAD}`);

  expect(network.takeRequests()).toEqual([PROXY_REQUEST, "server GET"]);
  expect(await runDocker(engine, ["history", "--no-trunc", tag])).not.toContain("s3cret");
  expect(await runDocker(engine, ["inspect", tag])).not.toContain("s3cret");

  const downloadAgain = `rm /tmp/file; ${APT_DOWNLOAD} 2>&1 || true`;
  const output = await runDocker(engine, ["run", "--rm", "--network=host", tag, "sh", "-c", downloadAgain]);
  expect(output).toMatch(/certificate/i);
});

test("downloads in the container with the host's proxy, CAs and mirror", async (context) => {
  const engine = await engineOrSkip(context);
  const name = await buildImage(engine, "COPY node /usr/local/bin/", [process.execPath]);

  const mirror = { DRILLBOOK_DOWNLOAD_MIRROR: `https://me:t0ken@${network.httpsServer}` };
  for (const [variable, value] of Object.entries({ ...SETTINGS, ...mirror })) vi.stubEnv(variable, value);

  // Another user's volume has an empty cache.
  using _user = vi.spyOn(process, "getuid").mockReturnValue(OTHER_UID);
  onTestFinished(async () => void (await runDocker(engine, ["volume", "rm", `drillbook-${OTHER_UID}`])));

  const { signal } = new AbortController();
  const caller = { cwd: process.cwd(), reporters: [], interrupts: { graceful: signal, forced: signal } };
  const call = { task: "install", request: { names: ["etcd"] } } as const;

  await expect(callImage({ engine, name }, call, caller, new Events([]))).rejects.toThrow(hash("sha256", "ok"));
  expect(network.takeRequests()).toEqual([PROXY_REQUEST, "server GET me:t0ken"]);
});
