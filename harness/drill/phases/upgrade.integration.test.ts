/** Tests the upgrade to the next version on an in-memory cluster, with the real phases and judge. */
import { expect, test } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { runInMemory, type MemoryRun } from "../../../fixtures/fakes/in-memory/drive.ts";
import { renderPage } from "../../analysis/report/html/page.ts";
import { entriesOf } from "../../ledger/index.ts";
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
  expect(renderPage(ledger, result)).toContain("try an upgrade");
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

test("prevents a pass if a member cannot be switched to the next version", async () => {
  const driven = await drive((cluster) => ({ ...cluster, startUpgraded: async () => false }));

  expect(finding(driven)).toMatch(/^inconclusive: .*could not switch n1 to the next version/);
  expect(driven.result.outcome).toBe("inconclusive");
  expect(renderPage(driven.ledger, driven.result)).not.toContain("try an upgrade");
});

test("does not try an upgrade that the drill has not requested, although the next version is installed", async () => {
  const { ledger, result } = await runInMemory((world, run) => {
    const baseline = baselineDrill("survivor", world, run);
    return { ...baseline, drill: { ...baseline.drill, checkUpgrade: false } };
  });

  expect(result.outcome).toBe("passed");
  expect(result.findings.map(({ checkId }) => checkId)).not.toContain("can-be-upgraded");
  expect(entriesOf(ledger, "phase").map(({ phase }) => phase)).not.toContain("upgrade");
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
