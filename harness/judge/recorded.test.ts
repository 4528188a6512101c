/** Runs that really took place, of each system and with each outcome: a change of the judge shows what it changes of their verdicts. */
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { readLedger } from "../ledger/index.ts";
import { judge } from "./index.ts";

const RECORDED = fileURLToPath(new URL("../../fixtures/ledgers/recorded/", import.meta.url));

test("recorded runs are judged as ever (after a change on purpose: `npx vitest run recorded -u`)", async () => {
  const verdicts: Record<string, object> = {};
  for (const file of readdirSync(RECORDED).filter((name) => name.endsWith(".gz"))) {
    const { findings, outcome } = judge(await readLedger(`${RECORDED}${file}`));
    const failed = findings.filter((one) => one.outcome === "failed").map(({ checkId }) => checkId);
    verdicts[file.replace(".ndjson.gz", "")] = { outcome, failed };
  }
  await expect(`${JSON.stringify(verdicts, null, 2)}\n`).toMatchFileSnapshot(`${RECORDED}verdicts.json`);
});
