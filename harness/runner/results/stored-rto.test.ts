import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { AT, healthyLedger, withEntries } from "../../../fixtures/builders/ledgers/build.ts";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { openLedger } from "../../ledger/index.ts";
import { LEDGER_FILE, newRunId } from "./run-folder.ts";
import { mergeRtoShards, saveRtoShard } from "./stored-rto.ts";

const ORIGIN = { git: null, options: {}, drillsSha256: "" };
const CLAIM = { objectiveMs: 60_000, percentile: 50, runs: 5 };

/** Returns the folder of a shard with one run, whose servers reported this version. */
function writeShard(index: number, version: string): string {
  const folder = writeFiles({});
  const runId = newRunId(`shard-${index}`);
  const serverVersion = { kind: "server-version", atMs: AT.workload, node: "n1", name: "etcd", version } as const;
  const { entries, header } = withEntries(healthyLedger(), [serverVersion]);

  mkdirSync(join(folder, runId));
  using ledger = openLedger(join(folder, runId, LEDGER_FILE), { ...header, runId });
  for (const entry of entries) ledger.record(entry);

  saveRtoShard(folder, { origin: ORIGIN, claim: CLAIM, shard: { index, of: 2 }, runIds: [runId] });
  return folder;
}

test("merges RTO shards only if their servers had the same version", async () => {
  const mergeWith = async (version: string) =>
    mergeRtoShards([writeShard(1, "3.6.14"), writeShard(2, version)], { cwd: writeFiles({}), out: "merged" });

  expect((await mergeWith("3.6.14")).text).toContain("All 2 test recoveries met the RTO");
  await expect(mergeWith("3.5.21")).rejects.toThrow("different server versions");
});
