/** The container's program: runs one task for the user's process. If that process dies, it stops as after Ctrl-C. */
import { addAbortListener, once } from "node:events";
import { existsSync, rmdirSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { DrillError, exec, messageOf } from "../../core/index.ts";
import { readEntry } from "../../sandbox/machine/index.ts";
import { certificateSettingsOf } from "../../sandbox/programs/index.ts";
import { HOOKS } from "../load/load-reporters.ts";
import type { Reporter } from "../reporter.ts";
import { createdRunFolders } from "../results/run-folder.ts";
import type { Caller } from "../session.ts";
import type { TaskCall, ClientFunctions, WorkerFunctions } from "./call-image.ts";
import { openChannel } from "./channel.ts";
import { TASKS } from "./tasks.ts";

const KEPT_POLL_INTERVAL_MS = 1000;

const REFUSAL_HINT =
  "If the container needs a file from your host, add it to DRILLBOOK_MOUNT. For an environment variable, use DRILLBOOK_ENV.";

const stops = { graceful: new AbortController(), forced: new AbortController() };
const endedRunIds: string[] = [];
/** As `UID:GID`. */
let owner: string | undefined;
let running: ReturnType<typeof run> | undefined;

const functions: WorkerFunctions = {
  adoptOwnerOf,
  interrupt,
  trustCertificates,
  run: async (call) => (running = run(call)),
};
const client = openChannel<ClientFunctions, WorkerFunctions>(functions, process.stdin, process.stdout);

// `docker stop` sends this.
process.on("SIGTERM", () => interrupt("graceful"));

await once(process.stdin, "close");
client.$close();
interrupt("graceful");
await running?.catch(() => {});

// A kept cluster would die with the container.
while (await keepsCluster()) {
  await delay(KEPT_POLL_INTERVAL_MS);
}
await handOver(createdRunFolders);
process.exit(0);

function interrupt(kind: keyof typeof stops): void {
  stops[kind].abort(new DrillError("interrupted", "run", "the run was interrupted"));
}

function adoptOwnerOf(probeDir: string): void {
  if (!existsSync(probeDir)) {
    const message = `Docker does not see ${probeDir}. Use an engine that has your files at the same paths.`;
    throw new DrillError("environment", "image", message);
  }

  const { gid, uid } = statSync(probeDir);
  owner = `${uid}:${gid}`;
  rmdirSync(probeDir);
}

function trustCertificates(pem: string): void {
  const file = join(tmpdir(), "certificates.pem");
  writeFileSync(file, pem);
  Object.assign(process.env, certificateSettingsOf(file));
}

async function run({ request, task }: TaskCall): ReturnType<WorkerFunctions["run"]> {
  const caller: Caller = {
    cwd: process.cwd(),
    reporters: [forwardingReporter()],
    interrupts: { graceful: stops.graceful.signal, forced: stops.forced.signal },
    waitForReporters: async () => client.waitForReporters().catch(() => {}),
    async interventionHandler(pause, signal) {
      using _abort = addAbortListener(signal, () => void client.withdrawQuestion().catch(() => {}));
      await handOver(createdRunFolders);
      return await client.ask(pause);
    },
  };

  const result = await TASKS[task](request as never, caller);
  return { result, keepsCluster: await keepsCluster() };
}

/** The user must own a report's files before a reporter is told about them. */
function forwardingReporter(): Reporter {
  return {
    ...Object.fromEntries(HOOKS.map((hook) => [hook, (event: unknown) => emit(hook as keyof Reporter, event)])),
    async onRunEnd(runEnd) {
      endedRunIds.push(runEnd.runId);
      await handOver([runEnd.reportDir]);
      emit("onRunEnd", runEnd);
    },
    async onEnd(summary) {
      await handOver(createdRunFolders);
      if (summary.outcome === "refused") emit("onNote", { level: "info", text: REFUSAL_HINT });
      emit("onEnd", summary);
    },
  };
}

function emit(hook: keyof Reporter, event: unknown): void {
  client.emit.asEvent(hook, event).catch(() => {});
}

async function handOver(folders: readonly string[]): Promise<void> {
  const existing = folders.filter((folder) => existsSync(folder));
  if (owner === undefined || existing.length === 0) return;

  try {
    await exec("chown", ["--recursive", "--no-dereference", owner, ...existing]);
  } catch (error) {
    emit("onNote", { level: "warning", text: `The reports may still belong to root: ${messageOf(error)}` });
  }
}

async function keepsCluster(): Promise<boolean> {
  const entries = await Promise.all(endedRunIds.map(readEntry));
  return entries.some((entry) => entry?.kept);
}
