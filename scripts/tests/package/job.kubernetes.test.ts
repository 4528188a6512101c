/** Runs the manifest that `init --ci kubernetes` writes on kind, with Drillbook's image, two workers and two shards. */
import { appendFileSync, globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { afterAll, afterEach, expect, test } from "vitest";
import {
  COMMIT,
  isUndecided,
  project,
  ROOT,
  shell,
  writeQuickDrills,
} from "../../../fixtures/helpers/live/user-project.ts";
import { scratchRun } from "../../../fixtures/helpers/machine/scratch-run.ts";
import { parseSuite } from "../../../harness/analysis/judge/index.ts";
import { removeRunResources } from "../../../harness/sandbox/machine/containers/engine.ts";
import { engineEnvironment } from "../../../harness/sandbox/machine/index.ts";
import { createKindCluster } from "../../../harness/sandbox/machine/kind/kind.ts";
import { loadImages } from "../../../harness/sandbox/machine/kind/load-images.ts";
import { findEngine, localHost, resolvePrograms } from "../../../harness/sandbox/programs/index.ts";
import { buildImage } from "../../build-image.ts";

const TAG = "drillbook:test";
const WORKERS = ["worker-0", "worker-1"];
/** A part of the repository's address, as a real token is. */
const TOKEN = "git-token-4711";
const WAIT = { timeout: 300_000, interval: 1000 };

const engine = await findEngine();
if (!("version" in engine)) throw new Error(`No Docker engine answers; ${engine.remedy}`);

/** Both workers mount this folder, in place of a ReadWriteMany volume and a git server. */
const sharedDir = mkdtempSync(join(tmpdir(), "drillbook-job-"));
const volumeDir = join(sharedDir, "volume");

const scratch = scratchRun();
afterAll(async () => {
  await removeRunResources(engine, scratch.run.runId);
  await scratch[Symbol.asyncDispose]();
  for (const folder of [project, sharedDir]) rmSync(folder, { recursive: true });
});

await buildImage(engine, TAG);
const resolved = await resolvePrograms(["kind", "kubectl", "etcd"], { progress: console.error });
const programs = Object.fromEntries(resolved.map(({ name, path }) => [name, path]));

// No pod reaches the internet, so the volume gets this computer's etcd, as if from an earlier night.
const { cacheDir } = localHost();
const [etcdFolder] = relative(cacheDir, programs["etcd"] ?? "").split("/");
if (etcdFolder === "..") throw new Error("This test needs etcd in the cache. Run: drillbook install etcd");

writeQuickDrills();
appendFileSync(
  join(project, "drills/second/drill.ts"),
  `import ms from "ms";
  if (ms("1s") !== 1000) throw new Error("ms does not work");`,
);

const setup = `${engine.client} run --rm --network=none --volume=${sharedDir}:/shared \\
  --volume=${cacheDir}/${etcdFolder}:/programs/${etcdFolder}:ro --volume=${ROOT}/fixtures/helpers/image:/fixtures:ro \\
  --volume=${volumeDir}/.drillbook-cache:/volume/cache/drillbook \\
  ${TAG} bash -ec 'bash /fixtures/seed-cache.sh; cp -r /opt/drillbook /shared/package'
npm pack --silent --ignore-scripts ${sharedDir}/package ${ROOT}/node_modules/ms
npm install --prefix . --no-audit --save-dev ./*.tgz
npx --no-install drillbook init --ci kubernetes --shards 2
git init -q; ${COMMIT}; git branch drills
git clone -q --bare . ${sharedDir}/git/${TOKEN}`;

const setupResult = await shell(setup, project, engineEnvironment(engine));
expect(setupResult.exitCode, setupResult.all).toBe(0);

const worker = { role: "worker", extraMounts: [{ hostPath: sharedDir, containerPath: "/shared" }] };
const config = { nodes: [{ role: "control-plane" }, worker, worker] };
const { kubectl, nodes } = await createKindCluster({
  engine,
  programs,
  run: scratch.run,
  workers: WORKERS,
  config,
  awaitsNodes: false,
});
await Promise.all(
  nodes.slice(1).map(async ({ containerId }) => loadImages(engine, containerId, [TAG], scratch.run.signal)),
);
await kubectl(["wait", "nodes", "--all", "--for=condition=Ready", "--timeout=2m"]);

const persistentVolume = {
  apiVersion: "v1",
  kind: "PersistentVolume",
  metadata: { name: "drills" },
  spec: {
    storageClassName: "standard",
    claimRef: { namespace: "default", name: "drills" },
    accessModes: ["ReadWriteMany"],
    capacity: { storage: "10Gi" },
    hostPath: { path: "/shared/volume" },
  },
};

const manifest = readFileSync(join(project, "drills.cronjob.yml"), "utf8")
  .replaceAll("registry.example.com/drillbook", TAG)
  .replace('cpu: "2"', "cpu: 500m")
  .replace("  concurrencyPolicy:", "  suspend: true\n$&")
  .replace(/^( +)- \{ name: checkout, emptyDir/m, "$1- { name: git, hostPath: { path: /shared/git } }\n$&")
  .replace(/^( +)- \{ name: checkout, mountPath/m, "$1- { name: git, mountPath: /git }\n$&");

await kubectl(["create", "secret", "generic", "drills", `--from-literal=REPOSITORY=file:///git/${TOKEN}`]);
await kubectl(["apply", "--filename=-"], JSON.stringify(persistentVolume));
await kubectl(["apply", "--filename=-"], manifest);

const SHARD_PODS = "--selector=app.kubernetes.io/name=drill-shards";
const SECOND_SHARD = `${SHARD_PODS},batch.kubernetes.io/job-completion-index=1`;
const NIGHT_POD = "--selector=job-name=night";

async function logsOf(selector: string): Promise<string> {
  return kubectl(["logs", "--tail=-1", "--all-containers", "--ignore-errors", selector]).catch(String);
}

async function nodesOfRunningShards(): Promise<readonly string[]> {
  const output = "--output=jsonpath={.items[*].spec.nodeName}";
  const names = await kubectl(["get", "pods", SHARD_PODS, "--field-selector=status.phase=Running", output]);
  return names.trim().split(" ").sort();
}

/** Every night has the same name, which must not make it resume the night before. */
async function startNight(): Promise<void> {
  await shell(`git push -qf ${sharedDir}/git/${TOKEN} drills:$(git branch --show-current)`);
  await kubectl(["create", "job", "night", "--from=cronjob/drills"]);
  await expect.poll(nodesOfRunningShards, { ...WAIT, timeout: 120_000 }).toEqual(WORKERS);
}

/** Returns the Job's conditions. */
async function endOfNight(): Promise<string> {
  const conditions = async (): Promise<string> =>
    kubectl(["get", "job", "night", "--output=jsonpath={.status.conditions[*].type}"]);

  await expect.poll(conditions, WAIT).toMatch(/Complete|Failed/);
  return conditions();
}

function hasSecondShardInjectedFault(): boolean {
  const ledgers = globSync(join(volumeDir, "nights/*/shards/2/*/ledger.ndjson"));
  return ledgers.some((file) => readFileSync(file, "utf8").includes('"phase":"detection"'));
}

afterEach(async () => {
  console.log(await kubectl(["get", "jobs,pods", "--output=wide"]));
  console.log(await logsOf(SHARD_PODS));
  console.log(await logsOf(NIGHT_POD));

  await kubectl(["delete", "job", "night", "--cascade=foreground"]);
  await expect.poll(async () => kubectl(["get", "pods", "--output=name"]), WAIT).toBe("");
});

test("runs two shards on two nodes at once, and counts each drill once after a pod is deleted", async ({ skip }) => {
  await startNight();
  expect(await kubectl(["get", "pods", SHARD_PODS, "--output=yaml"])).not.toMatch(/secret|serviceAccountToken:/);

  // The new pod must not drill this commit.
  expect(await shell(`git rm -rq drills/second; ${COMMIT}; git push -q ${sharedDir}/git/${TOKEN} HEAD`)).toMatchObject({
    exitCode: 0,
  });
  await expect.poll(hasSecondShardInjectedFault, { timeout: 120_000, interval: 200 }).toBe(true);
  await kubectl(["delete", "pod", "--wait=false", SECOND_SHARD]);
  const conditions = await endOfNight();

  const { drills } = parseSuite(readFileSync(join(volumeDir, "reports/suite.json"), "utf8"));
  expect(drills).toMatchObject([
    { drillId: "first", recovery: { runs: 1 } },
    { drillId: "second", recovery: { runs: 1 } },
  ]);
  expect(drills[1]?.runs[0]?.outcome).toBe("interrupted");
  expect(await shell(`grep -rl ${TOKEN} .`, volumeDir)).toEqual({ exitCode: 1, all: "" });

  const logs = await logsOf(NIGHT_POD);
  if (isUndecided(logs)) skip(logs.slice(-1000));
  expect(conditions).toContain("Complete");
  expect(logs).toMatch(/^PASSED +2 drills/m);
});

test("fails the night and names a shard that never reports", async () => {
  const noRetries = { spec: { jobTemplate: { spec: { backoffLimitPerIndex: 0 } } } };
  await kubectl(["patch", "cronjob", "drill-shards", "--patch", JSON.stringify(noRetries)]);

  await startNight();
  await kubectl(["delete", "pod", "--now", SECOND_SHARD]);

  expect(await endOfNight()).toContain("Failed");
  expect(await logsOf(NIGHT_POD)).toMatch(/Shard 2\/2 (?:died|was interrupted)/);
});
