/** `npm start`: runs the first drill, with the flags of `drillbook run`. Where no drill can run, it judges a recorded one. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { gunzipSync, gzipSync } from "node:zlib";
import { chooseExecutionMode } from "../harness/runner/in-container/execution-mode.ts";
import { LEDGER_FILE, RESULT_FILE } from "../harness/runner/results/run-folder.ts";
import { BASE_IMAGE, findImage, type DockerEngine } from "../harness/sandbox/programs/index.ts";
import { isRegistryReachable } from "./build-imitations/registry.ts";

const ROOT = dirname(import.meta.dirname);
const DRILL = "etcd-quorum-loss-snapshot-restore.live-member";
const RECORDING = join(ROOT, `fixtures/recordings/${DRILL}.passed/ledger.ndjson.gz`);

const executionMode = await chooseExecutionMode();
if (executionMode.kind === "neither") {
  console.error(
    `No drill can run here: ${executionMode.unmetPrerequisite}. Drillbook's image cannot run either: ${executionMode.reason}.`,
  );
  console.error(`To run a drill, ${executionMode.remedy}.\n`);
  judgeRecording();
} else if (executionMode.kind === "image" && !(await canGetImage(executionMode.engine))) {
  console.error(
    `No drill can run here: ${executionMode.unmetPrerequisite}. Drillbook's image needs ${BASE_IMAGE}, and no registry answers.`,
  );
  console.error("To run a drill, connect to a registry, or see docs/contributing/docker.md.\n");
  judgeRecording();
} else {
  execDrillbook(["run", DRILL, ...process.argv.slice(2)]);
}

async function canGetImage(engine: DockerEngine): Promise<boolean> {
  if (process.env["DRILLBOOK_IMAGE_NAME"]) return true;

  const hasBase = (await findImage(engine, BASE_IMAGE)) !== undefined;
  return hasBase || isRegistryReachable(engine);
}

function judgeRecording(): void {
  const { values: flags } = parseArgs({ strict: false, options: { out: { type: "string", default: "reports" } } });
  const runDir = join(String(flags.out), "recorded");
  mkdirSync(runDir, { recursive: true });

  // The label is in the ledger, so that it stays when the run is copied or judged again.
  const [header = "", ...entries] = gunzipSync(readFileSync(RECORDING)).toString().split("\n");
  const labelledHeader = JSON.stringify({ ...JSON.parse(header), isRecording: true });
  writeFileSync(join(runDir, `${LEDGER_FILE}.gz`), gzipSync([labelledHeader, ...entries].join("\n")));
  // It may hold the digest of an older recording.
  rmSync(join(runDir, RESULT_FILE), { force: true });

  execDrillbook(flags["json"] ? ["report", runDir, "--json"] : ["report", runDir]);
}

/** Replaces this process, so that signals and the exit code need no forwarding. */
function execDrillbook(args: readonly string[]): void {
  const command = [process.execPath, ...process.execArgv, join(ROOT, "harness/cli/drillbook.js"), ...args];
  process.execve?.(process.execPath, command, process.env);
}
