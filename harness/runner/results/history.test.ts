import { cpSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readRecording, recordingFile } from "../../../fixtures/suites/verdicts/recordings.ts";
import { updateHistory } from "./history.ts";
import { LEDGER_FILE, REPORT_FILE, SIZES_FOLDER_PREFIX } from "./run-folder.ts";

test("adds a run of `rto --sizes` once, and links to its report", async () => {
  using project = mkdtempDisposableSync(join(tmpdir(), "drillbook-history-"));
  const { runId } = (await readRecording("no-chown")).header;
  const runFolder = `${SIZES_FOLDER_PREFIX}${runId}/${runId}`;
  const inReports = (...path: readonly string[]): string => join(project.path, "reports", ...path);

  cpSync(recordingFile("no-chown"), inReports(runFolder, `${LEDGER_FILE}.gz`));
  writeFileSync(inReports(runFolder, REPORT_FILE), "");
  const options = { cwd: project.path, out: "reports", note: expect.unreachable };

  expect(await updateHistory(options)).toMatchObject({ addedCount: 1, totalCount: 1 });
  expect(await updateHistory(options)).toMatchObject({ addedCount: 0, totalCount: 1 });
  expect(readFileSync(inReports("history.html"), "utf8")).toContain(`${runFolder}/${REPORT_FILE}`);
});
