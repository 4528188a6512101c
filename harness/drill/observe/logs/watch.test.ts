import { generateKeyPairSync } from "node:crypto";
import { appendFileSync, mkdirSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { fakeCluster } from "../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock } from "../../../../fixtures/fakes/in-memory/manual-clock.ts";
import { runTimeOf, seededRandom } from "../../../core/index.ts";
import type { EntryOf, LedgerEntry } from "../../../ledger/index.ts";
import { watchLogFiles } from "./watch.ts";

function watchOneLog() {
  const evidence = mkdtempDisposableSync(join(tmpdir(), "drillbook-logs-"));
  onTestFinished(evidence.remove);
  mkdirSync(join(evidence.path, "nodes/n1"), { recursive: true });

  const clock = manualClock();
  const startUnixMs = -runTimeOf(clock, 0);
  const { signal } = new AbortController();
  const run = { runId: "r", clock, random: seededRandom(1), signal, workDir: "", evidenceDir: evidence.path };

  const entries: LedgerEntry[] = [];
  const ledger = {
    record: (entry: LedgerEntry) => void entries.push(entry),
    flush: () => undefined,
    subscribe: () => new DisposableStack(),
  };
  const watch = watchLogFiles({ cluster: fakeCluster({ nodes: ["n1"] }), ledger, run });

  return {
    clock,
    timestampAt: (atMs: number) => new Date(startUnixMs + atMs).toISOString(),
    write: (text: string) => appendFileSync(join(evidence.path, "nodes/n1/patroni.log"), `${text}\n`),
    finish: async () => {
      await watch[Symbol.asyncDispose]();
      return entries[0] as EntryOf<"log-excerpt">;
    },
  };
}

test("times a line by its timestamp, or else by its neighbors and the polls", async () => {
  const log = watchOneLog();
  await log.clock.advance(1100);
  log.write(`starting\n${log.timestampAt(1050)} WARNING: slow\nfatal: no data`);
  await log.clock.advance(4000);
  log.write(`${log.timestampAt(3_600_000)} in another zone`);

  expect(await log.finish()).toMatchObject({
    node: "n1",
    service: "patroni",
    isComplete: true,
    lines: [
      { fromMs: 750, toMs: 1050, level: "info" },
      { fromMs: 1050, toMs: 1050, level: "warning" },
      { fromMs: 1050, toMs: 1250, level: "error" },
      { fromMs: 4750, toMs: 5100, level: "info" },
    ],
  });
});

test("redacts a secret that spans lines, or that truncation would separate from its name", async () => {
  const key = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  const log = watchOneLog();
  log.write(`${key}${"word ".repeat(100)}password=${"a1".repeat(80)}canary\nthe end`);

  const recorded = JSON.stringify(await log.finish());

  expect(recorded).toContain("the end");
  expect(recorded).not.toContain(key.split("\n")[1]);
  expect(recorded).not.toContain("canary");
});

test("keeps the rare lines of a flooded log, and marks the excerpt as incomplete", async () => {
  const log = watchOneLog();
  log.write(Array.from({ length: 10_000 }, (_, index) => `ERROR request ${index} timed out`).join("\n"));
  log.write("became leader\nfatal: no data");

  const { isComplete, lines } = await log.finish();

  expect(isComplete).toBe(false);
  expect(lines.length).toBeLessThan(4000);
  expect(lines.slice(-2).map(({ text }) => text)).toEqual(["became leader", "fatal: no data"]);
});
