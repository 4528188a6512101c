/** `evidence` copies the runs of a period into a folder for auditors. `verify` checks such a folder. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { badInput, fileHash, messageOf, parseInput, PROGRAM } from "../core/index.ts";
import { auditRecord, MANIFEST_SCHEMA, statementOf, type Manifest } from "../history/index.ts";
import type { DrillResult } from "../judge/index.ts";
import { ledgerDigest, resolveLedgerFile } from "../ledger/index.ts";
import { judgeRun, judgeStoredRun } from "./stored-run.ts";
import { readHistory } from "./history.ts";
import { isRunId, LEDGER_FILE, namesIn, RESULT_FILE } from "./run-folder.ts";
import { drillbookVersion, printableLines, type Terminal } from "./terminal.ts";

const MANIFEST_FILE = "manifest.json";
const STATEMENT_FILE = "statement.json";

/** The arguments of `evidence`. Dates are inclusive and in UTC. */
export interface EvidenceCommand {
  readonly from?: string;
  readonly to?: string;
  readonly out: string;
  readonly by?: string;
}

/**
 * Judges every run of the period again and copies it into `folder`, even if it failed. Leaves out `--controls` runs.
 * @throws DrillError if the folder exists, the period has no run, or a ledger was changed. Nothing is written then.
 */
export async function evidence(
  folder: string,
  { by, from, out, to }: EvidenceCommand,
  { cwd, stdout }: Terminal,
): Promise<number> {
  const [evidenceDir, outDir] = [resolve(cwd, folder), resolve(cwd, out)];
  if (existsSync(evidenceDir))
    throw badInput(`${folder} exists, and evidence is never overwritten. Name another folder.`);
  // Without --from or --to, the evidence covers only the runs in the reports folder, so the history is not read.
  const outcomesInHistory = new Map(
    from === undefined && to === undefined ? [] : readHistory(cwd).map(({ outcome, runId }) => [runId ?? "", outcome]),
  );
  const candidateRunIds = [...namesIn(outDir), ...outcomesInHistory.keys()];
  const runIdsInPeriod = [...new Set(candidateRunIds)]
    .filter((id) => isRunId(id) && dayOf(id) >= (from ?? "") && dayOf(id) <= (to ?? "9999"))
    .sort();
  const storedRunIds = runIdsInPeriod.filter((id) => existsSync(resolveLedgerFile(join(outDir, id, LEDGER_FILE))));
  const period = { from: from ?? dayOf(runIdsInPeriod[0] ?? ""), to: to ?? dayOf(runIdsInPeriod.at(-1) ?? "") };
  const missingRuns = runIdsInPeriod
    .filter((id) => !storedRunIds.includes(id))
    .map((runId) => ({ runId, outcome: outcomesInHistory.get(runId) ?? "not known" }));

  mkdirSync(dirname(evidenceDir), { recursive: true });
  using stagingDir = mkdtempDisposableSync(`${evidenceDir}.part-`);
  const runs: Manifest["runs"] = [];
  for (const runId of storedRunIds) {
    const { ledger, result, resultText } = await judgeStoredRun(join(outDir, runId));
    if (result.runId !== runId) throw badInput(`${join(out, runId)} holds the ledger of ${result.runId}.`);
    if (result.control !== "none" || result.interruption) continue;
    const ledgerFile = resolveLedgerFile(join(outDir, runId, LEDGER_FILE));
    cpSync(ledgerFile, join(stagingDir.path, runId, basename(ledgerFile)), { dereference: true });
    writeFileSync(join(stagingDir.path, runId, RESULT_FILE), resultText);
    if (ledger.header.runbook) writeFileSync(join(stagingDir.path, runId, "runbook.md"), ledger.header.runbook.text);
    runs.push(auditRecord(result, ledger.header, drillbookVersion()));
  }
  if (runs.length === 0) throw badInput(`${out} has no run in this period. Check --from, --to and --out.`);

  const collectionInfo = { at: new Date().toISOString(), by: by ?? null };
  const manifest: Manifest = {
    format: "drillbook-evidence/1",
    period,
    collected: collectionInfo,
    runs,
    missing: missingRuns,
    files: await fileDigestsIn(stagingDir.path),
  };
  writeFileSync(join(stagingDir.path, MANIFEST_FILE), `${JSON.stringify(manifest, null, 2)}\n`);
  const statement = statementOf(manifest, await fileHash(join(stagingDir.path, MANIFEST_FILE)));
  writeFileSync(join(stagingDir.path, STATEMENT_FILE), `${JSON.stringify(statement, null, 2)}\n`);
  renameSync(stagingDir.path, evidenceDir);
  stdout.write(
    `${formatRunCounts(manifest)}\nSign ${join(folder, STATEMENT_FILE)}. To check the folder: ${PROGRAM} verify ${folder}\n`,
  );
  return 0;
}

function formatRunCounts({ missing, runs }: Manifest): string {
  const counts = [...Map.groupBy(runs, ({ outcome }) => outcome)].map(([outcome, list]) => `${list.length} ${outcome}`);
  return `Runs: ${counts.join(", ")}${missing.length > 0 ? `, ${missing.length} without a ledger` : ""}.`;
}

/** Returns the SHA-256 of each file in `dir`, except manifest.json, statement.json and the statement's signatures. */
async function fileDigestsIn(dir: string): Promise<Record<string, string>> {
  const digests: Record<string, string> = {};
  for (const entry of readdirSync(dir, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isDirectory()) continue;
    if (!entry.isFile()) throw new Error(`${relative(dir, path)} is not a plain file.`);
    if (!/^(?:manifest\.json|statement\.(?:json|(?:json\.)?(?:sig|asc|sigstore\.json)))$/.test(relative(dir, path)))
      digests[relative(dir, path)] = await fileHash(path);
  }
  return digests;
}

/** Checks an evidence folder. Returns 0 if verified, 1 on a mismatch, or 4 if it needs another Drillbook release. */
export async function verify(folder: string, { cwd, stdout }: Terminal, version = drillbookVersion()): Promise<number> {
  const dir = resolve(cwd, folder);
  if (!existsSync(join(dir, MANIFEST_FILE)))
    throw badInput(`${folder} has no ${MANIFEST_FILE}. Name a folder that \`evidence\` wrote.`);
  try {
    const actualDigests = await fileDigestsIn(dir);
    const manifest = parseInput(MANIFEST_FILE, MANIFEST_SCHEMA, readJson(dir, MANIFEST_FILE));
    if (
      !isDeepStrictEqual(readJson(dir, STATEMENT_FILE), statementOf(manifest, await fileHash(join(dir, MANIFEST_FILE))))
    )
      throw new Error(`${STATEMENT_FILE} does not describe this ${MANIFEST_FILE}.`);
    for (const file of Object.keys({ ...manifest.files, ...actualDigests })) {
      if (actualDigests[file] === undefined) throw new Error(`${file} is missing.`);
      if (manifest.files[file] === undefined || !manifest.runs.some(({ runId }) => runId === dirname(file)))
        throw new Error(`${file} is not in the manifest.`);
      if (actualDigests[file] !== manifest.files[file])
        throw new Error(`${file} was changed: its SHA-256 is not the manifest's.`);
    }
    const runOutsidePeriod = manifest.runs.find(
      ({ runId }) => dayOf(runId) < manifest.period.from || dayOf(runId) > manifest.period.to,
    );
    if (runOutsidePeriod !== undefined) throw new Error(`${runOutsidePeriod.runId} is outside the manifest's period.`);
    const unreproducedRunNotes: string[] = [];
    for (const run of manifest.runs) unreproducedRunNotes.push(...(await verifyRun(dir, run, version)));
    const verdictNote = `${manifest.runs.length - unreproducedRunNotes.length} of ${manifest.runs.length} verdicts were reproduced from their ledgers.`;
    const signatureNote = `Only a signature of ${STATEMENT_FILE} proves who made this folder; check it with your signing tool.`;
    stdout.write(
      printableLines(
        [
          `${unreproducedRunNotes.length === 0 ? "VERIFIED" : "INCONCLUSIVE"}  Every digest fits. ${verdictNote}`,
          ...unreproducedRunNotes,
          formatRunCounts(manifest),
          signatureNote,
          "",
        ].join("\n"),
      ),
    );
    return unreproducedRunNotes.length === 0 ? 0 : 4;
  } catch (error) {
    stdout.write(printableLines(`NOT VERIFIED  ${messageOf(error)}\n`));
    return 1;
  }
}

/** Judges a run again. A mismatch throws, unless another Drillbook release made the run: then it returns a note. */
async function verifyRun(dir: string, run: Manifest["runs"][number], version: string): Promise<readonly string[]> {
  const { judgedBy, outcome, runId } = run;
  const storedResult = readJson(dir, join(runId, RESULT_FILE)) as DrillResult;
  if (storedResult.ledgerSha256 !== (await ledgerDigest(join(dir, runId, LEDGER_FILE))))
    throw new Error(`${runId}: ${RESULT_FILE} was made from another ledger.`);
  if (storedResult.runId !== runId) throw new Error(`${runId} holds the run ${storedResult.runId}.`);
  if (storedResult.outcome !== outcome)
    throw new Error(`${runId}: the manifest says ${outcome}, ${RESULT_FILE} ${storedResult.outcome}.`);
  let isSameRelease = judgedBy === version;
  try {
    const {
      ledger: { header },
      result,
    } = await judgeRun(join(dir, runId));
    isSameRelease ||= header.environment.drillbook === version;
    if (result.outcome !== outcome) throw new Error(`its ledger is judged ${result.outcome}, not ${outcome}.`);
    if (!isDeepStrictEqual(reproducibleFieldsOf(storedResult), reproducibleFieldsOf(result)))
      throw new Error("its ledger gives other figures than its result.");
    if (header.runbook && header.runbook.text !== readFileSync(join(dir, runId, "runbook.md"), "utf8"))
      throw new Error("runbook.md is not the runbook that was followed.");
    if (!isDeepStrictEqual(run, auditRecord(storedResult, header, judgedBy)))
      throw new Error(`the manifest differs from ${RESULT_FILE}.`);
    return [];
  } catch (error) {
    if (isSameRelease) throw new Error(`${runId}: ${messageOf(error)}`, { cause: error });
    return [`${runId} needs Drillbook ${judgedBy} to be reproduced. With ${version}, ${messageOf(error)}`];
  }
}

/** Picks the fields of a result that must be reproducible. Messages are left out, since their wording changes. */
function reproducibleFieldsOf(result: DrillResult): unknown {
  const { runId, drillId, title, startedAt, environment, fault, objectives, measurements, runbook } = result;
  const findings = result.findings.map(({ checkId, outcome }) => ({ checkId, outcome }));
  return { runId, drillId, title, startedAt, environment, fault, objectives, measurements, runbook, findings };
}

function dayOf(runId: string): string {
  return runId.replace(/^(\d{4})(\d\d)(\d\d).*/, "$1-$2-$3");
}

function readJson(dir: string, file: string): unknown {
  try {
    return JSON.parse(readFileSync(join(dir, file), "utf8"));
  } catch (error) {
    throw new Error(`${file} cannot be read: ${messageOf(error)}`, { cause: error });
  }
}
