/** RKE's hosts in Docker, without Kubernetes. */
import { fileURLToPath } from "node:url";
import { describe, expect, it, vi } from "vitest";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { scratchRun } from "../../../fixtures/helpers/machine/scratch-run.ts";
import { runBlock } from "../../../fixtures/contracts/machine/under-test.ts";
import { startCluster } from "../../sandbox/cluster/index.ts";
import { messageOf } from "../../core/index.ts";
import { SUBSTRATES, runDocker, type EngineAddress, type NodeDriver } from "../../sandbox/machine/index.ts";
import { KUBERNETES_PROGRAMS } from "./services.ts";
import { rke } from "./rke.ts";

const hostSupport = await SUBSTRATES.docker.find().catch((error: unknown) => messageOf(error));
const preparing = { progress: () => {}, signal: new AbortController().signal, nestedDocker: true };
const image = typeof hostSupport === "string" ? null : (await hostSupport.prepare(preparing)).image;
const fixture = (name: string): string => fileURLToPath(new URL(`../../../fixtures/data/rke/${name}`, import.meta.url));

const SERVICES = [
  "service-sidekick",
  "etcd",
  "kube-apiserver",
  "kube-proxy",
  "kubelet",
  "kube-scheduler",
  "kube-controller-manager",
];

function engineOf(machine: NodeDriver): EngineAddress {
  const engine = machine.engine();
  if (engine === null) throw new Error(`${machine.name} has no engine`);
  return engine;
}

describe.skipIf(typeof hostSupport === "string")(
  `RKE${typeof hostSupport === "string" ? ` (${hostSupport})` : ""}`,
  () => {
    it("runs RKE's containers, records who stops a member, and gives a replacement only the images", async (context) => {
      const etcd = await programsOrSkip(context, "etcd", "etcdctl", "etcdutl");
      const others = KUBERNETES_PROGRAMS.map((name) => [name, fixture("runs-and-does-nothing")] as const);
      const runlike = fileURLToPath(new URL("../../../scenarios/rke/commands/runlike", import.meta.url));
      const programs = { ...etcd, ...Object.fromEntries(others), runlike };
      const platform = rke({ workloadKind: "keys", members: 1 });
      const { engine } = typeof hostSupport === "string" ? { engine: null } : hostSupport;
      await using scratch = scratchRun();
      const { recorder, run: own } = scratch;
      await using substrate = await SUBSTRATES.docker.open({ engine, image, run: own, recorder });
      await using cluster = await startCluster(platform, { substrate, run: own, recorder, programs });
      const untilItLeads = async (): Promise<void> =>
        vi.waitFor(async () => expect((await cluster.status("n1", { timeoutMs: 2000 })).leaderId).toMatch(/^\d+$/), {
          timeout: 60_000,
        });
      const [node] = cluster.nodes;
      if (node === undefined) throw new Error("no node");
      const { machine } = node;
      await untilItLeads();
      const listed = await runDocker(engineOf(machine), ["ps", "--all", "--format", "{{.Names}} {{.State}}"]);
      expect(listed.split("\n").toReversed()).toEqual(
        SERVICES.map((name) => `${name} ${name === "service-sidekick" ? "exited" : "running"}`),
      );

      // The saved command recreates the same container, apart from the order of its options.
      await using shell = await machine.openSession({});
      for (const name of SERVICES) {
        const { output: saved } = await runBlock(shell, `printf '%s\\n' $(runlike ${name}) | sort`);
        const { output: ran } = await runBlock(shell, `eval "printf '%s\\n' $(cat /opt/rke/run/${name}.sh)" | sort`);
        const besides = saved.split("\n").filter((word) => !ran.split("\n").includes(word));
        expect(
          besides.filter((word) => !/^--(env=PATH=.*|restart=no)$/.test(word)),
          name,
        ).toEqual([]);
        expect(
          ran.split("\n").filter((word) => !saved.split("\n").includes(word)),
          name,
        ).toEqual([]);
      }
      // `docker inspect` agrees too. A container outside the host network has its id as its host name.
      const parts =
        "{ Name, HostConfig: (.HostConfig | .Binds |= sorted), Config: (.Config | del(.Hostname) | .Env |= sorted) }";
      const inspected = `docker inspect ${SERVICES.join(" ")} | jq --sort-keys 'def sorted: (. // []) | sort; map(${parts})'`;
      const { output: before } = await runBlock(shell, inspected);
      const again = `for name in ${SERVICES.join(" ")}; do runlike "$name"; done >again && docker rm --force ${SERVICES.join(" ")} >removed && bash -e again >made`;
      expect(await runBlock(shell, again)).toMatchObject({ exitCode: 0 });
      expect((await runBlock(shell, inspected)).output).toBe(before);
      await untilItLeads();

      // Docker restarts a container that exits (`--restart=always`). A requested restart has another actor.
      expect(await runBlock(shell, `kill -9 "$(docker inspect --format '{{.State.Pid}}' etcd)"`)).toMatchObject({
        exitCode: 0,
      });
      await vi.waitFor(() => expect(scratch.processEvents().slice(3)).toHaveLength(2), { timeout: 20_000 });
      await untilItLeads();
      expect(await runBlock(shell, "docker restart etcd")).toMatchObject({ exitCode: 0 });
      await untilItLeads();

      await cluster.restart("n1");
      await untilItLeads();
      await machine.signal("etcd", "SIGKILL", "fault");
      await machine.exited("etcd");
      await machine.deleteMachine("fault");
      await machine.installMachine();
      expect(machine.isRunning("etcd")).toBe(false);
      expect(await runDocker(engineOf(machine), ["ps", "--all", "--quiet"])).toBe("");
      const images = await runDocker(engineOf(machine), ["image", "ls", "--format", "{{.Repository}}"]);
      expect(images.split("\n").toSorted()).toEqual([
        "rancher/hyperkube",
        "rancher/mirrored-coreos-etcd",
        "rancher/rke-tools",
      ]);
      expect(scratch.processEvents()).toEqual([
        "started n1/etcd by harness",
        // The runbook's command, which the engine carries out.
        "exited n1/etcd exit 137 by itself",
        "started n1/etcd by runbook",
        "exited n1/etcd exit 137 by itself",
        "started n1/etcd by itself",
        "exited n1/etcd exit 0 by itself",
        "started n1/etcd by runbook",
        "signalled n1/etcd SIGTERM by harness",
        "exited n1/etcd exit 0 by harness",
        "started n1/etcd by harness",
        "signalled n1/etcd SIGKILL by fault",
        "exited n1/etcd exit 137 by fault",
      ]);
    });
  },
);
