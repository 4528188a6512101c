/** The project in which `commands.ts` times the commands. Its files are those of 0.8.0, which every later version opens. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { newRunId } from "../../harness/runner/results/run-folder.ts";
import { saveRtoShard } from "../../harness/runner/results/stored-rto.ts";
import { writeSnapshot } from "./inspecting.ts";

const FIXTURES = join(import.meta.dirname, "../../fixtures");
const RELEASED = join(FIXTURES, "released/0.8.0");
const RELEASED_RUN_ID = "20270108T101417Z-restore-74d1";
const USUAL_LEDGER = join(RELEASED, "reports", RELEASED_RUN_ID, "ledger.ndjson.gz");
/** The longest recording, which is more than ten times the size of the usual ledger. */
const LARGE_LEDGER = join(FIXTURES, "recordings/rke-image-store-lost.passed/ledger.ndjson.gz");

/** The sizes of the usual project. */
const USUAL = { drills: 3, runsPerShard: 1, backupKeys: 2000 };

/** Writes a project that has `scale` times the usual number of drills, runs, keys and blocks. */
export async function writeProject(folder: string, scale: number): Promise<void> {
  cpSync(RELEASED, folder, { recursive: true });
  for (let index = USUAL.drills; index < USUAL.drills * scale; index++) {
    cpSync(join(RELEASED, "drills/restore"), join(folder, `drills/restore-${index}`), { recursive: true });
  }

  writeLongRunbook(folder, scale);
  for (const index of [1, 2]) writeShard(join(folder, `shards/${index}`), index, USUAL.runsPerShard * scale);
  cpSync(scale === 1 ? USUAL_LEDGER : LARGE_LEDGER, join(folder, "run/ledger.ndjson.gz"));

  mkdirSync(join(folder, "backup"));
  await writeSnapshot(join(folder, "backup"), USUAL.backupKeys * scale);
}

/** `long.md` has no plan, and repeats the steps of `restore.md` with other file names. */
function writeLongRunbook(folder: string, scale: number): void {
  const [title, ...lines] = readFileSync(join(RELEASED, "restore.md"), "utf8").split("\n");
  const steps = lines.join("\n");
  const sections = Array.from({ length: scale }, (_, index) => {
    return `## Part ${index + 1}\n${steps.replaceAll("etcd.db", `etcd-${index}.db`)}`;
  });

  writeFileSync(join(folder, "long.md"), [title, ...sections].join("\n\n"));
}

function writeShard(folder: string, index: number, runCount: number): void {
  const ledger = gunzipSync(readFileSync(USUAL_LEDGER)).toString();
  const runIds = Array.from({ length: runCount }, () => newRunId("restore"));

  for (const runId of runIds) {
    mkdirSync(join(folder, runId), { recursive: true });
    writeFileSync(join(folder, runId, "ledger.ndjson.gz"), gzipSync(ledger.replaceAll(RELEASED_RUN_ID, runId)));
  }

  const origin = { git: null, options: {}, drillsSha256: "" };
  const claim = { objectiveMs: 120_000, percentile: 50, runs: 2 * runCount };
  saveRtoShard(folder, { origin, claim, shard: { index, of: 2 }, runIds });
}
