import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { judge } from "../judge/index.ts";
import { lossRow } from "./objectives.ts";

test("does not call the backup restored if the deleted data is still missing", async () => {
  const result = judge(await readRecording("undo-deletion"));
  const stillMissing = { checkId: "objects-intact", outcome: "failed", summary: "", details: [] } as const;
  const findings = [...result.findings, stillMissing];

  const row = lossRow({ ...result, findings });

  expect(lossRow(result).note).toContain("every write in the backup was restored");
  expect(row.value).toContain("some data is lost");
  expect(row.note).not.toContain("was restored");
});
