/** Judges a ledger on disk and writes the result and reports, for new and stored runs alike. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DrillError } from "../core/index.ts";
import { judge, lostKeysText, serializeResult, type DrillResult } from "../integrity/index.ts";
import { ledgerDigest, readLedger, storedAt, type Ledger, type LedgerEntry } from "../ledger/index.ts";
import { LEDGER_FILE, LOST_KEYS_FILE, RESULT_FILE, writeAtomically } from "./run-folder.ts";

/** A judged run. */
export interface Judged {
  readonly ledger: Ledger;
  readonly result: DrillResult;
  /** The content of result.json, byte for byte. */
  readonly resultText: string;
}

/**
 * Judges a run's ledger, plus any entries that could not be appended (e.g. on a full disk). Writes nothing.
 * @throws DrillError `environment` or `usage` when the ledger cannot be read; the message names the line.
 */
export async function judgeRun(runDir: string, unwritten: readonly LedgerEntry[] = []): Promise<Judged> {
  const file = join(runDir, LEDGER_FILE);
  const stored = await readLedger(file);
  const ledger = { ...stored, entries: [...stored.entries, ...unwritten] };
  const result = judge(ledger, await ledgerDigest(file));
  return { ledger, result, resultText: serializeResult(result) };
}

/**
 * Judges a stored run again.
 * @throws DrillError as `judgeRun`, and `environment` if the ledger has changed since.
 */
export async function judgeStoredRun(runDir: string): Promise<Judged> {
  await refuseChanged(runDir);
  return judgeRun(runDir);
}

/** @throws DrillError `environment` when a run's ledger is not the one that its result.json was made from. */
export async function refuseChanged(runDir: string): Promise<void> {
  const file = storedAt(join(runDir, LEDGER_FILE));
  const sha256 = recordedDigest(runDir);
  if (sha256 === null || !existsSync(file) || (await ledgerDigest(file)) === sha256) return;
  const message = `${file} was changed after the run: its SHA-256 is not the one in ${RESULT_FILE} (${sha256}). It proves nothing and is not judged; put the original back.`;
  throw new DrillError("environment", "judge", message);
}

/** Null where there is no result, or one of an older version. */
function recordedDigest(runDir: string): string | null {
  try {
    const result = JSON.parse(readFileSync(join(runDir, RESULT_FILE), "utf8")) as Partial<DrillResult>;
    return result.ledgerSha256 ?? null;
  } catch {
    return null;
  }
}

/**
 * Writes result.json, and lost-keys.txt when keys are lost. Files that hold the same bytes already stay untouched.
 * @throws DrillError `environment` when they cannot be written.
 */
export function writeResult(runDir: string, { ledger, resultText }: Judged): void {
  const lostKeys = lostKeysText(ledger);
  writeIfChanged(join(runDir, RESULT_FILE), resultText);
  if (lostKeys === "") rmSync(join(runDir, LOST_KEYS_FILE), { force: true });
  else writeIfChanged(join(runDir, LOST_KEYS_FILE), lostKeys);
}

/**
 * Writes all report formats.
 * @throws file system errors.
 */
export async function writeAllReports(runDir: string, { ledger, result }: Judged): Promise<void> {
  const { writeReports } = await import("../report/index.ts");
  await writeReports({ ledger, result, runDir });
}

function writeIfChanged(file: string, text: string): void {
  try {
    if (readFileSync(file, "utf8") === text) return;
  } catch {
    // The file does not exist yet.
  }
  writeAtomically(file, text);
}
