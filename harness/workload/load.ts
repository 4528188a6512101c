/** The user's own load: a k6 script that runs beside the drill and records what it measures. Starts and stops nothing of the cluster. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { messageOf, type RunContext } from "../core/index.ts";
import type { LoadCheckPlan, Recorder } from "../ledger/index.ts";
import { atNormalPriority, spawnInOwnSession } from "../substrate/index.ts";
import type { Cluster, SecureAccess } from "../system/index.ts";
import { loadSamples } from "./load-samples.ts";
import { stoppingOnce, type Stoppable } from "./clients.ts";

/** A script that k6 can run. */
export interface LoadScript {
  /** Absolute path. */
  readonly path: string;
  readonly plan: Omit<LoadCheckPlan, "id">;
}

export interface LoadOptions {
  readonly cluster: Pick<Cluster, "nodes" | "probeAccess">;
  readonly run: RunContext;
  readonly recorder: Recorder;
  readonly programs: Readonly<Record<string, string>>;
  readonly script: LoadScript;
}

const RECORD_EVERY_MS = 1000;
/** A script that fails at once, say since its setup needs a cluster that is down, is tried again no sooner. */
const AGAIN_AFTER_MS = 1000;
/** k6 runs the script's teardown when it is told to end; then it is killed. */
const END_WITHIN_MS = 5000;

/** All tags, since thresholds may name any; `vu` tells whose iteration a sample is of. */
const TAGS =
  "proto,subproto,status,method,url,name,group,check,error,error_code,tls_version,scenario,service,expected_response,ip,ocsp_status,vu";

/** Starts k6, and starts it again whenever the script is over. What was in flight when it is stopped fails by that, and is not recorded. */
export function startLoad({ cluster, programs, recorder, run, script }: LoadOptions): Stoppable {
  const stopping = new AbortController();
  const signal = AbortSignal.any([stopping.signal, run.signal]);

  const runOnce = async (environment: Readonly<Record<string, string>>): Promise<void> => {
    const samples = loadSamples(
      script.plan.thresholds.map(({ metric }) => metric),
      run.clock.nowMs(),
    );
    let toldToEndAtMs = Infinity;
    const record = (all?: boolean): void => {
      for (const one of samples.take(all)) {
        const own = one.samples.filter(([, atMs]) => atMs <= toldToEndAtMs);
        if (own.length > 0) recorder.record({ kind: "load", atMs: run.clock.nowMs(), ...one, samples: own });
      }
    };
    // The drill judges the thresholds: k6 would end the script at the first that the outage breaks.
    const args = ["run", "--quiet", "--no-usage-report", "--no-thresholds", "--no-color", "--log-format=raw"];
    const child = atNormalPriority(() =>
      spawnInOwnSession(
        programs["k6"] ?? "k6",
        [...args, "--address=", `--system-tags=${TAGS}`, "--out=json=-", script.path],
        { env: { ...process.env, ...environment, K6_NO_SUMMARY: "true" }, stdio: ["pipe", "pipe", "pipe"] },
      ),
    );
    child.stdin.end();
    let said = "";
    createInterface(child.stdout).on("line", (line) => samples.read(line));
    // Below the message there may be where in the script it comes from.
    createInterface(child.stderr).on("line", (line) => (said = /^\S/.test(line) ? line : said));
    const beat = setInterval(record, RECORD_EVERY_MS);
    const ended = new Promise<number | null>((resolve) => {
      child.once("close", resolve).once("error", (error) => {
        said = messageOf(error);
        resolve(null);
      });
    });
    let killing: NodeJS.Timeout | undefined;
    const end = (): void => {
      toldToEndAtMs = run.clock.nowMs();
      child.kill("SIGINT");
      killing = setTimeout(() => child.kill("SIGKILL"), END_WITHIN_MS);
    };
    if (signal.aborted) end();
    else signal.addEventListener("abort", end, { once: true });
    const exitCode = await ended;
    signal.removeEventListener("abort", end);
    clearTimeout(killing);
    clearInterval(beat);
    record(true);
    recorder.record({ kind: "load-ended", atMs: run.clock.nowMs(), exitCode, said });
  };

  const running = (async (): Promise<void> => {
    const accesses = cluster.nodes
      .toSorted((a, b) => Number(a.startsAs === "spare") - Number(b.startsAs === "spare"))
      .flatMap(({ name }) => cluster.probeAccess(name) ?? []);
    const environment = await loadEnvironment(join(run.workDir, "load"), accesses);
    while (!signal.aborted) {
      await runOnce(environment);
      await run.clock.sleep(AGAIN_AFTER_MS, signal).catch(() => undefined);
    }
  })();
  // What goes wrong is told when it is stopped.
  running.catch(() => undefined);
  return stoppingOnce(async () => {
    stopping.abort();
    await running;
  });
}

// What a k6 script is told of the cluster.

/**
 * The variables that a script finds in `__ENV`, besides those of the command itself:
 *
 * - `ENDPOINTS`: the URLs that serve clients, with commas between them: of each member, then of each spare machine, where nobody serves until
 *   the runbook puts a member there. For Kubernetes those of the API servers.
 * - `ENDPOINT`: the first of them.
 * - `CERT_FILE`, `KEY_FILE`, `CA_FILE`: the client's certificate and private key, and the certificate of the authority, as PEM files. k6 trusts
 *   that authority already. Absent where the cluster speaks without TLS.
 *
 * Writes the files into `folder`, which it makes.
 * @param accesses one for each endpoint; the first one's certificates are used for all.
 */
export async function loadEnvironment(
  folder: string,
  accesses: readonly (Pick<SecureAccess, "clientUrl"> & Partial<SecureAccess>)[],
): Promise<Readonly<Record<string, string>>> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const [first] = accesses;
  const files = { CA_FILE: first?.authority, CERT_FILE: first?.certificate, KEY_FILE: first?.privateKey };
  const environment: Record<string, string> = {
    ENDPOINT: first?.clientUrl ?? "",
    ENDPOINTS: accesses.map(({ clientUrl }) => clientUrl).join(","),
    // The run's network has no way to a proxy of this computer.
    NO_PROXY: "*",
    // Else k6 may fetch another build of itself for what a script imports.
    K6_AUTO_EXTENSION_RESOLUTION: "false",
  };
  for (const [name, content] of Object.entries(files)) {
    if (content === undefined) continue;
    const file = join(folder, `${name.toLowerCase()}.pem`);
    await writeFile(file, content, { mode: 0o600 });
    environment[name] = file;
  }
  // Go programs take their authorities from there.
  return environment["CA_FILE"] === undefined ? environment : { ...environment, SSL_CERT_FILE: environment["CA_FILE"] };
}
