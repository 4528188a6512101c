/** Machines with a Docker engine of their own. */
import { describe, expect, it } from "vitest";
import { expectConfined } from "../../../../fixtures/helpers/machine/confinement.ts";
import {
  PROGRAMS,
  runBlock,
  withNode,
  type SubstrateUnderTest,
} from "../../../../fixtures/contracts/machine/under-test.ts";
import { messageOf } from "../../../core/index.ts";
import { SUBSTRATES } from "../kinds.ts";
import { labelledProcesses, formatProcess } from "../process/labelled-processes.ts";
import { runDocker } from "./engine.ts";

const hostSupport = await SUBSTRATES.docker.find().catch((error: unknown) => messageOf(error));
const engine = typeof hostSupport === "string" ? null : hostSupport.engine;
const prepareOptions = { progress: () => {}, signal: new AbortController().signal, nestedDocker: true };
const image = typeof hostSupport === "string" ? null : (await hostSupport.prepare(prepareOptions)).image;

const backend: SubstrateUnderTest = {
  name: "machines with engines",
  open: ({ run: context, recorder }) => SUBSTRATES.docker.open({ engine, image, run: context, recorder }),
  listRunProcesses: (runId) => labelledProcesses(runId).map(formatProcess),
};

/** Builds an image and starts a container that writes into a folder of the machine and serves a page. */
const START_CONTAINER = `
mkdir -p /tmp/root/bin /var/lib/own
cp /bin/busybox /tmp/root/bin/
tar -c -C /tmp/root . | docker import - box:1 >/dev/null
docker run --detach --name own --net=host -v /var/lib/own:/data box:1 /bin/busybox sh -c '
  echo kept >/data/file; echo answered >/page; exec /bin/busybox httpd -f -p 8080' >/dev/null
until curl --silent http://127.0.0.1:8080/page; do sleep 0.1; done
cat /var/lib/own/file
docker ps --format '{{.Names}}'`;

describe.skipIf(typeof hostSupport === "string")(
  `machines with engines${typeof hostSupport === "string" ? ` (${hostSupport})` : ""}`,
  () => {
    it("follows a link at docker.sock on the machine, not on the host", () =>
      withNode(backend, async (_plainNode, _scratch, substrate) => {
        const node = await substrate.createNode({ name: "vm1", programs: PROGRAMS, hasDocker: true });
        const ownEngine = node.engine();
        if (ownEngine === null) throw new Error("the machine has no engine");

        await node.disk.rename("/run/docker.sock", "/run/moved.sock");
        await node.disk.symlink("/run/moved.sock", "/run/docker.sock");

        expect(await runDocker(ownEngine, ["info", "--format", "{{.Name}}"])).toBe("vm1");
      }));

    it("keeps a privileged machine from the host's clock, modules, devices and settings", () =>
      withNode(backend, async (_plainNode, scratch, substrate) => {
        const node = await substrate.createNode({ name: "vm1", programs: PROGRAMS, hasDocker: true });
        await using shell = await node.openSession({});
        const run = async (command: string): Promise<string> => (await runBlock(shell, command)).output;

        await expectConfined(run);
        expect(await run("stat --file-system --format=%T /proc/sys/vm")).toBe("tmpfs\n");

        // Drillbook's modprobe can load nothing.
        expect(await run("/usr/local/sbin/modprobe overlay && echo present")).toBe("present\n");
        expect(await run("/usr/local/sbin/modprobe no-such-module")).toContain("could not insert 'no_such_module'");
        expect(scratch.entries.at(-1)).toMatchObject({ resource: "modules", command: "modprobe no-such-module" });
      }));

    it("runs a container with the machine's folders and address until the machine is deleted", () =>
      withNode(backend, async (plainNode, _scratch, substrate) => {
        expect(plainNode.engine()).toBeNull();

        const node = await substrate.createNode({ name: "vm1", programs: PROGRAMS, hasDocker: true });
        const shell = await node.openSession({});
        expect((await runBlock(shell, START_CONTAINER)).output).toBe("answered\nkept\nown\n");

        const page = await fetch(`http://${node.address}:8080/page`);
        expect(await page.text()).toBe("answered\n");

        const ownEngine = node.engine();
        if (ownEngine === null) throw new Error("the machine has no engine");
        expect(await runDocker(ownEngine, ["ps", "--format", "{{.Names}} {{.Image}}"])).toBe("own box:1");

        await node.deleteMachine("fault");
        expect(node.engine()).toBeNull();
        await expect(fetch(`http://${node.address}:8080/page`)).rejects.toThrow("fetch failed");

        await node.installMachine();
        await using newShell = await node.openSession({});
        expect(
          (await runBlock(newShell, "docker ps --all --quiet; docker image ls --quiet; ls /var/lib/own")).output,
        ).toMatch(/^ls: cannot access/);
      }));
  },
);
