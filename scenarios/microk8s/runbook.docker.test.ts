/** The commands of the forum's procedure on containers, as they stand there, with its own absolute paths. */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { describe, expect, test, vi } from "vitest";
import { platformProgramsOrSkip } from "../../fixtures/helpers/live/programs.ts";
import { runBlock } from "../../fixtures/contracts/machine/under-test.ts";
import { scratchRun } from "../../fixtures/helpers/machine/scratch-run.ts";
import { startCluster } from "../../harness/sandbox/cluster/index.ts";
import { messageOf } from "../../harness/core/index.ts";
import { SUBSTRATES } from "../../harness/sandbox/machine/index.ts";
import { microk8s, type ClusterNode } from "../../harness/index.ts";

const hostSupport = await SUBSTRATES.docker.find().catch((error: unknown) => messageOf(error));

/** The runbook's own commands. `EXCLUDED` matches the files that its archive leaves out. */
const BACKEND = "/var/snap/microk8s/current/var/kubernetes/backend";
const STOP = "snap stop microk8s";
const ARCHIVE = `tar -c -v -z --exclude=*.yaml --exclude=metadata* -f dqlite-data.tar.gz ${BACKEND}`;
const UNPACK = "tar zxfv";
const EXCLUDED = /\.yaml$|^metadata/;

/** The files that an archive of the store has, each with its hash, as this computer sees them. */
async function storeOf({ dataDir, machine }: ClusterNode): Promise<Readonly<Record<string, string>>> {
  const { disk } = machine;
  const names = disk.list(dataDir).filter((name) => !EXCLUDED.test(name) && disk.stat(join(dataDir, name)).isFile);

  const hashOf = async (name: string): Promise<string> =>
    createHash("sha256")
      .update(await disk.readBytes(join(dataDir, name)))
      .digest("hex");

  return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await hashOf(name)] as const)));
}

describe.skipIf(typeof hostSupport === "string")(
  `the forum's procedure on containers${typeof hostSupport === "string" ? ` (${hostSupport})` : ""}`,
  () => {
    test("unpacks the store's archive at the same path on a replaced machine", async (context) => {
      if (typeof hostSupport === "string") throw new Error(hostSupport);

      const platform = microk8s({ members: 2, workloadKind: "keys" });
      const programs = await platformProgramsOrSkip(context, platform);
      const { image } = await hostSupport.prepare({ progress: () => {}, signal: context.signal, nestedDocker: false });

      await using scratch = scratchRun();
      const { recorder, run } = scratch;
      const substrateOptions = { engine: hostSupport.engine, image, run, recorder };
      await using substrate = await SUBSTRATES.docker.open(substrateOptions);
      await using cluster = await startCluster(platform, { substrate, run, recorder, programs });

      const [good, other] = cluster.nodes;
      if (good === undefined || other === undefined) throw new Error("expected two members");

      await using client = cluster.openClient(good.name, { timeoutMs: 5000 });
      await vi.waitFor(
        async () => expect(await client.put("key", "value")).toMatchObject({ outcome: "acknowledged" }),
        {
          timeout: 60_000,
        },
      );

      await using onGood = await good.machine.openSession({});
      expect(await runBlock(onGood, STOP)).toMatchObject({ exitCode: 0 });

      const store = await storeOf(good);
      expect(Object.keys(store)).not.toEqual([]);

      const { output } = await runBlock(onGood, ARCHIVE);
      const packed = output.split("\n").filter((line) => line.startsWith(`${BACKEND}/`) && !line.endsWith("/"));
      expect(packed.map((line) => line.slice(BACKEND.length + 1)).sort()).toEqual(Object.keys(store).sort());

      await other.machine.deleteMachine("fault");
      await other.machine.installMachine();
      await using onOther = await other.machine.openSession({});
      const unpack = `scp ${good.name}:dqlite-data.tar.gz .; cd /; ${UNPACK} ~/dqlite-data.tar.gz`;

      expect(await runBlock(onOther, unpack)).toMatchObject({ exitCode: 0 });
      expect(await storeOf(other)).toEqual(store);
    });
  },
);
