/** Tests the upgrade to the next version on an in-memory cluster, with the real phases and judge. */
import { expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/defects/baseline.ts";
import { runInMemory, type MemoryRun } from "../../../fixtures/in-memory/drive.ts";
import type { Cluster } from "../../sandbox/cluster/index.ts";

async function drive(change: (cluster: Cluster) => Cluster): Promise<MemoryRun> {
  return runInMemory((world, run) => ({ ...baselineDrill("survivor", world, run), cluster: change }));
}

const finding = ({ result }: MemoryRun): string => {
  const found = result.findings.find(({ checkId }) => checkId === "can-be-upgraded");
  return `${found?.outcome}: ${[found?.summary, ...(found?.details ?? [])].join(" ")}`;
};

test("stops all members before starting the next version", async () => {
  const { ledger, result } = await drive((cluster) => cluster);
  const beganMs = ledger.entries.find((entry) => entry.kind === "phase" && entry.phase === "upgrade")?.atMs ?? Infinity;
  const events = ledger.entries.flatMap((entry) =>
    entry.kind === "process" && entry.atMs >= beganMs && entry.event !== "signalled"
      ? [`${entry.node} ${entry.event}`]
      : [],
  );
  expect(events.slice(0, 6)).toEqual([
    ...["n1 exited", "n2 exited", "n3 exited"],
    ...["n1 started", "n2 started", "n3 started"],
  ]);
  expect(result.outcome).toBe("passed");
});

test("quotes the fatal line of a member that rejects its data", async () => {
  let log = "";
  const driven = await drive((cluster) => ({
    ...cluster,
    startUpgraded: async (node) => {
      if (node !== "n2") return (await cluster.startUpgraded?.(node)) ?? false;
      log = "starting\nfatal: too many learners\nbye\n";
      return true;
    },
    nodes: cluster.nodes.map((node) => ({
      ...node,
      machine: {
        ...node.machine,
        readLog: async (process, fromByte) =>
          node.name === "n2" ? Buffer.from(log).subarray(fromByte) : node.machine.readLog(process, fromByte),
      },
    })),
  }));
  expect(finding(driven)).toMatch(/^failed: .*memory 1\.1\.0 does not .* n2 \(fatal/);
  expect(finding(driven)).toContain("n2 (fatal: too many learners), ");
  expect(finding(driven)).toMatch(/ n2: fatal: too many learners$/);
});

test.each<readonly [string, Cluster["startUpgraded"], RegExp]>([
  ["is not here: the command that gets it is told", undefined, /^skipped: Upgrade not checked: .* run \S+ --upgrade/],
  [
    "the runbook may have gone beyond",
    async () => Promise.resolve(false),
    /^skipped: .*could not switch n1 to the next version/,
  ],
])("reports a next version that %s", async (_what, startUpgraded, says) => {
  const driven = await drive((cluster) => ({ ...cluster, startUpgraded }));
  expect(finding(driven)).toMatch(says);
  expect(driven.result.outcome).toBe("passed");
});

test("waits for members whose initial corruption check delays their start beyond 30 s", async () => {
  const START_DELAY_MS = 35_000;

  const driven = await runInMemory((world, run) => {
    let listensAtMs = 0;
    const startSlowly = (cluster: Cluster): Cluster => ({
      ...cluster,
      startUpgraded: async (node) => {
        listensAtMs = run.clock.nowMs() + START_DELAY_MS;
        return (await cluster.startUpgraded?.(node)) ?? false;
      },
      openClient: (node, options) => {
        const client = cluster.openClient(node, options);
        const put = client.put.bind(client);

        client.put = async (...args) => {
          const result = await put(...args);
          return run.clock.nowMs() < listensAtMs ? { ...result, outcome: "unknown", reason: "deadline" } : result;
        };
        return client;
      },
    });

    return { ...baselineDrill("survivor", world, run), cluster: startSlowly };
  });

  expect(finding(driven)).toMatch(/^passed: /);
});
