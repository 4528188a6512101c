/** Checks what differs in etcd 3.4 against Debian 12's release. */
import { afterAll, expect, test, vi, type TestContext } from "vitest";
import { runInFreshShell, startTestCluster } from "../../../../fixtures/helpers/live/etcd-cluster.ts";
import { platformProgramsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { etcd } from "../../../platforms/etcd/etcd.ts";
import { readProcessLog } from "../members.ts";

const platform = etcd({ members: 1, version: "3.4.23", auth: true });

const cleanup = new AsyncDisposableStack();
afterAll(async () => cleanup.disposeAsync());
let started: ReturnType<typeof startTestCluster> | undefined;

/** All tests share one member, in their order. */
async function member(context: TestContext) {
  const programs = await platformProgramsOrSkip(context, platform);
  const { cluster } = await (started ??= startTestCluster(platform, { cleanup, programs }));
  const [node] = cluster.nodes;
  if (node === undefined) throw new Error("The cluster has no member.");

  return { cluster, node, shell: async (command: string) => runInFreshShell(node.machine, command) };
}

test("gives the machines no etcdutl", async (context) => {
  const { shell } = await member(context);

  expect(await shell("command -v etcdctl")).toMatchObject({ exitCode: 0 });
  expect(await shell("command -v etcdutl")).toMatchObject({ exitCode: 1 });
});

test("tells whether authentication is on, and whether a user has changed", async (context) => {
  const { cluster, node, shell } = await member(context);
  const read = async () => cluster.contents?.authentication?.(node.name);

  const before = await read();
  expect(before?.isEnabled).toBe(true);

  expect(await shell("etcdctl user add other:password")).toMatchObject({ exitCode: 0 });
  expect((await read())?.revision).not.toBe(before?.revision);

  expect(await shell("etcdctl auth disable")).toMatchObject({ exitCode: 0 });
  expect(await read()).toMatchObject({ isEnabled: false });
});

test("finds a fatal line whose level only the journal has", async (context) => {
  const { cluster, node, shell } = await member(context);
  const fatalLines = async (): Promise<readonly string[]> => {
    const log = String(await readProcessLog(node.machine, node.process));
    return log.split("\n").filter((line) => cluster.isFatalLogLine(line));
  };
  expect(await fatalLines()).toEqual([]);

  await shell("systemctl stop etcd; mkdir /var/lib/etcd/proxy; systemctl start etcd");

  const expected = expect.stringContaining("Both member and proxy directories exist");
  await vi.waitFor(async () => expect(await fatalLines()).toContainEqual(expected), { timeout: 30_000 });
});
