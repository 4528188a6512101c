/** Runs the Job that `init --ci kubernetes` writes on kind, with Drillbook's image and two shards. */
import { readFileSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { afterAll, expect, test } from "vitest";
import { COMMIT, isUndecided, project, ROOT, shell, writeQuickDrills } from "../fixtures/live/user-project.ts";
import { scratchRun } from "../fixtures/machine/scratch-run.ts";
import { removeRunResources } from "../harness/machine/containers/engine.ts";
import { engineEnvironment } from "../harness/machine/index.ts";
import { createKindCluster } from "../harness/machine/kind/kind.ts";
import { findEngine, localHost, resolvePrograms } from "../harness/tools/index.ts";
import { buildImage } from "./build-image.ts";

const TAG = "drillbook:test";
const engine = await findEngine();
if (!("version" in engine)) throw new Error(`No Docker engine answers; ${engine.remedy}`);

const scratch = scratchRun();
afterAll(async () => {
  await removeRunResources(engine, scratch.run.runId);
  await scratch[Symbol.asyncDispose]();
  rmSync(project, { recursive: true });
});

await buildImage(engine, TAG);
const resolved = await resolvePrograms(["kind", "kubectl", "etcd"], { progress: console.error });
const programs = Object.fromEntries(resolved.map(({ name, path }) => [name, path]));
const { containerId, kubectl } = await createKindCluster({ engine, programs, run: scratch.run });

// No pod reaches the internet, so the volume gets this computer's etcd, as if from an earlier night.
const { cacheDir } = localHost();
const [etcdFolder] = relative(cacheDir, programs["etcd"] ?? "").split("/");
if (etcdFolder === "..") throw new Error("This test needs etcd in the cache. Run: drillbook install etcd");

const seedContainer = {
  name: "seed",
  image: TAG,
  command: ["bash", "/programs/seed-cache.sh"],
  volumeMounts: [
    { name: "programs", mountPath: "/programs" },
    { name: "data", subPath: ".drillbook-cache", mountPath: "/volume/cache/drillbook" },
  ],
};

writeQuickDrills();
const setup = `echo '{ "scenarios": "drills", "builtIn": false }' >drillbook.config.json
${process.execPath} ${ROOT}/harness/cli/main.ts init --ci kubernetes
git init -q; ${COMMIT}
${engine.client} cp .git ${containerId}:/repository
${engine.client} exec ${containerId} mkdir /programs
${engine.client} cp ${cacheDir}/${etcdFolder} ${containerId}:/programs
${engine.client} cp ${ROOT}/fixtures/image/seed-cache.sh ${containerId}:/programs
${engine.client} save ${TAG} | ${engine.client} exec -i ${containerId} ctr --namespace=k8s.io images import -`;

expect(await shell(setup, project, engineEnvironment(engine))).toMatchObject({ exitCode: 0 });

// The node stands in for a git server, and has no two CPUs to spare.
const manifest = readFileSync(join(project, "drills.cronjob.yml"), "utf8")
  .replace("registry.example.com/drillbook", TAG)
  .replace('cpu: "2", ', "")
  .replace("  schedule:", "  suspend: true\n$&")
  .replace(/^( +)- \{ name: data, pers/m, "$1- { name: git, hostPath: { path: /repository } }\n$&")
  .replace(/^( +)- \{ name: data, pers/m, "$1- { name: programs, hostPath: { path: /programs } }\n$&")
  .replace("volumeMounts: [", "$&{ name: git, mountPath: /repository }, ")
  .replace(/^( +)containers:/m, `$1initContainers: [${JSON.stringify(seedContainer)}]\n$&`);

await kubectl(["create", "secret", "generic", "drills", "--from-literal=REPOSITORY=file:///repository"]);
await kubectl(["apply", "--filename=-"], manifest);

const WAIT = { timeout: 600_000, interval: 2000 };
const podOf = (night: string, index: number): string =>
  `--selector=job-name=${night},batch.kubernetes.io/job-completion-index=${index}`;
const logOf = async (night: string, index: number): Promise<string> =>
  kubectl(["logs", "--tail=-1", podOf(night, index)]).catch(() => "");

/** Waits for the Job to end. */
async function endOf(night: string): Promise<{ readonly condition: string; readonly logs: string }> {
  const condition = async (): Promise<string> =>
    kubectl(["get", "job", night, "--output=jsonpath={.status.conditions[*].type}"]);
  await expect.poll(condition, WAIT).toMatch(/Complete|Failed/);

  const logs = await Promise.all([0, 1, 2].map(async (index) => logOf(night, index)));
  return { condition: await condition(), logs: logs.join("\n") };
}

test("merges two shards into one verdict", async ({ skip }) => {
  await kubectl(["create", "job", "green", "--from=cronjob/drills"]);
  const { condition, logs } = await endOf("green");
  if (!/^SKIPPED/m.test(logs) && isUndecided(logs)) skip(logs.slice(-1000));
  expect(condition, logs).toContain("Complete");
  expect(logs).toMatch(/^PASSED +2 drills/m);
});

test("fails the Job and names the shard if a shard dies", async () => {
  await kubectl(["create", "job", "red", "--from=cronjob/drills"]);
  await expect.poll(async () => logOf("red", 1), WAIT).toContain("Starting the cluster");

  await kubectl(["delete", "pod", "--now", podOf("red", 1)]);
  const { condition, logs } = await endOf("red");
  expect(condition, logs).toContain("Failed");
  expect(logs).toContain("Shard 2/2 died");
});
