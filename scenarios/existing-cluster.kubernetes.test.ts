/** `run --context` on a cluster that the run did not create. One kind cluster plays the user's. */
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { startDrillbook, type DrillbookProcess } from "../fixtures/live/drillbook-process.ts";
import { scratchRun } from "../fixtures/machine/scratch-run.ts";
import { createKindCluster } from "../harness/machine/kind/kind.ts";
import { removeRunResources } from "../harness/machine/containers/engine.ts";
import { SUBSTRATES } from "../harness/machine/index.ts";
import { labelledProcesses } from "../harness/machine/process/labelled-processes.ts";
import { resolvePrograms } from "../harness/tools/index.ts";

const { engine } = await SUBSTRATES.docker.find();
const scratch = scratchRun();
afterAll(async () => {
  if (engine !== null) await removeRunResources(engine, scratch.run.runId);
  await scratch[Symbol.asyncDispose]();
});
const resolved = await resolvePrograms(["kind", "kubectl"], { progress: console.error });
const programs = Object.fromEntries(resolved.map(({ name, path }) => [name, path]));
const { kubeconfig, kubectl } = await createKindCluster({ engine, programs, run: scratch.run });
vi.stubEnv("KUBECONFIG", kubeconfig);
const cluster = (await kubectl(["config", "current-context"])).trim();
await kubectl(["config", "rename-context", cluster, "staging"]);
await kubectl(["create", "configmap", "precious"]);

const KINDS = "namespaces,persistentvolumes,configmaps,secrets,statefulsets,clusterrolebindings,crds";
const inventory = async (): Promise<string> => kubectl(["get", KINDS, "--all-namespaces", "--output=name"]);
const inventoryBefore = await inventory();
// Kubernetes deletes a volume a few seconds after its claim.
afterEach(async () => expect.poll(inventory, { timeout: 60_000, interval: 1000 }).toBe(inventoryBefore));

const cwd = mkdtempSync(join(scratch.run.workDir, "user-"));
const drillbook = (...args: readonly string[]): DrillbookProcess =>
  startDrillbook(args, { cwd, stateDir: join(cwd, "state") });
const DRILL = ["run", "statefulset-member-lost", "--seed=1", "--context=staging"];
const ALLOWED_DRILL = [...DRILL, `--allow-destructive=${cluster}`];

test("without the opt-in, only the probes run, and that is no pass", async () => {
  await using run = drillbook(...DRILL);
  expect((await run.ended).exitCode, run.err()).toBe(4);
  expect(run.out()).toContain("nodes: 1 of 1 ready");
  expect(run.out()).toContain(`--allow-destructive ${cluster}`);
});

test("an account without the rights is told which it lacks", async () => {
  const token = (await kubectl(["create", "token", "default"])).trim();
  await kubectl(["config", "set-credentials", "guest", `--token=${token}`]);
  await kubectl(["config", "set-context", "guest", `--cluster=${cluster}`, "--user=guest"]);
  await using run = drillbook(...ALLOWED_DRILL, "--context=guest");
  expect((await run.ended).exitCode, run.err()).toBe(3);
  expect(run.out()).toContain("the context may not create namespaces");
  expect(run.out()).toMatch(/nodes: nodes is forbidden/);
});

test("the drill passes", async () => {
  await using run = drillbook(...ALLOWED_DRILL);
  expect((await run.ended).exitCode, run.out() + run.err()).toBe(0);
});

test("a runbook cannot act outside the namespace, and fails if it repairs nothing", async () => {
  const privilegedPod = "kubectl run escape --image=none --privileged";
  const attempts = ["kubectl -n default delete configmap precious", "kubectl delete nodes --all", privilegedPod];
  const block = attempts.map((command) => `(${command} || true) 2>&1 | grep -i forbidden`).join("\n");
  writeFileSync(join(cwd, "escape.md"), `\`\`\`sh\n${block}\n\`\`\`\n`);
  writeFileSync(join(cwd, "escape.plan.yaml"), "runbook: escape.md\nsteps: [{ block: forbidden, on: workstation }]");
  await using run = drillbook(...ALLOWED_DRILL, "--runbook=escape.md", "--json");
  expect((await run.ended).exitCode, run.err()).toBe(1);
  const { findings } = JSON.parse(run.out()) as { findings: readonly object[] };
  expect(findings).toContainEqual(expect.objectContaining({ checkId: "every-step-ran", outcome: "passed" }));
});

test("Ctrl-C deletes the namespace", async () => {
  await using run = drillbook(...ALLOWED_DRILL);
  await run.waitForOutput("workload ...");
  run.kill("SIGINT");
  expect((await run.ended).exitCode, run.out() + run.err()).toBe(130);
});

test("`clean` deletes the namespace of a run that was killed", async () => {
  await using run = drillbook(...ALLOWED_DRILL);
  await run.waitForOutput("workload ...");
  const [, runId = ""] = /, run (\S+)/.exec(run.out()) ?? [];
  run.kill("SIGSTOP");
  for (const { pid } of labelledProcesses(runId))
    if (readFileSync(`/proc/${pid}/cmdline`, "utf8").includes("worker.ts")) process.kill(pid, "SIGKILL");
  await run[Symbol.asyncDispose]();
  await using clean = drillbook("clean");
  expect((await clean.ended).exitCode, clean.err()).toBe(0);
  expect(clean.out()).toContain("removed namespace drillbook-");
});
