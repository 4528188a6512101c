import { expect, test } from "vitest";
import { healthyLedger } from "../../../../fixtures/builders/ledgers/build.ts";
import { judge, parseResult, resultJsonSchema, serializeResult } from "../index.ts";

// `npx vitest run harness/analysis/judge/result/result.test.ts -u` writes it anew after a wanted change.
test("keeps the published JSON Schema current", async () => {
  await expect(`${JSON.stringify(resultJsonSchema(), undefined, 2)}\n`).toMatchFileSnapshot(
    "../../../../docs/reference/result.schema.json",
  );
});

test("rejects a result that does not match the schema", () => {
  const json = serializeResult(judge(healthyLedger()));
  expect(() => parseResult(json.replace('"passed"', '"splendid"'))).toThrow(/outcome/);
  expect(() => parseResult(json.replace('"laterOutages"', '"lapses"'))).toThrow(/laterOutages/);
});
