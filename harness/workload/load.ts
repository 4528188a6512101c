/** Runs the user's k6 script during the drill. */
import { spawn } from "node:child_process";
import { addAbortListener, once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Cluster } from "../cluster/index.ts";
import { messageOf, sleepUnlessAborted, tryOr, type RunContext } from "../core/index.ts";
import {
  K6_SUCCESS_DURATION_METRIC,
  k6CheckMetricName,
  K6_FAIL_METRIC,
  type LoadCheckPlan,
  type LoadEntry,
  type LoadMetricType,
  type LoadSample,
  type Recorder,
} from "../ledger/index.ts";
import { atNormalPriority, inNewSession } from "../machine/index.ts";
import { startTasks, type TlsAccess, type Stoppable } from "../store/index.ts";

export interface LoadScript {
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
/** The pause before k6 is restarted. It avoids a busy loop if the script's setup fails during the outage. */
const RESTART_DELAY_MS = 1000;
/** Time for the script's teardown before SIGKILL. */
const EXIT_TIMEOUT_MS = 5000;

/** The tags that k6 adds to samples: any that a threshold may filter on, plus `vu` to identify the virtual user. */
const SYSTEM_TAGS =
  "proto,subproto,status,method,url,name,group,check,error,error_code,tls_version,scenario,service,expected_response,ip,ocsp_status,vu";

/** Runs the k6 script until stopped, restarting it whenever it ends. Requests cut off by the stop are not recorded. */
export function startLoad({ cluster, programs, recorder, run, script }: LoadOptions): Stoppable {
  const runK6Once = async (environment: Readonly<Record<string, string>>, signal: AbortSignal): Promise<void> => {
    const metrics = script.plan.thresholds.map(({ metric }) => metric);
    const samples = k6OutputParser(metrics, run.clock.nowMs());
    let stoppedAtMs = Infinity;
    const record = (includeUnfinished?: boolean): void => {
      for (const batch of samples.take(includeUnfinished)) {
        const keptSamples = batch.samples.filter(([, atMs]) => atMs <= stoppedAtMs);
        if (keptSamples.length > 0) {
          recorder.record({ kind: "load", atMs: run.clock.nowMs(), ...batch, samples: keptSamples });
        }
      }
    };
    // Pass --no-thresholds, or k6 could abort during the outage. The drill evaluates the thresholds itself.
    const args = ["run", "--quiet", "--no-usage-report", "--no-thresholds", "--no-color", "--log-format=raw"];
    args.push("--address=", `--system-tags=${SYSTEM_TAGS}`, "--out=json=-", script.path);
    const env = { ...process.env, ...environment, K6_NO_SUMMARY: "true" };
    const child = atNormalPriority(() => spawn(...inNewSession(programs["k6"] ?? "k6", args), { env }));
    child.stdin.end();
    let lastError = "";
    createInterface(child.stdout).on("line", (line) => samples.read(line));
    // Remember the last error line. Skip indented lines, which belong to stack traces.
    createInterface(child.stderr).on("line", (line) => (lastError = /^\S/.test(line) ? line : lastError));
    using timers = new DisposableStack();
    timers.use(setInterval(record, RECORD_EVERY_MS));
    using _stop = addAbortListener(signal, () => {
      stoppedAtMs = run.clock.nowMs();
      child.kill("SIGINT");
      timers.use(setTimeout(() => child.kill("SIGKILL"), EXIT_TIMEOUT_MS));
    });
    child.once("error", (error) => (lastError = messageOf(error)));
    const [exitCode = null] = (await once(child, "close").catch(() => [])) as (number | null)[];
    record(true);
    recorder.record({ kind: "load-ended", atMs: run.clock.nowMs(), exitCode, stderrTail: lastError });
  };

  const runUntilAborted = async (signal: AbortSignal): Promise<void> => {
    const endpoints = cluster.nodes
      .toSorted((a, b) => Number(a.initialRole === "spare") - Number(b.initialRole === "spare"))
      .flatMap(({ name }) => cluster.probeAccess(name) ?? []);
    const environment = await prepareK6Environment(join(run.workDir, "load"), endpoints);
    while (!signal.aborted) {
      await runK6Once(environment, signal);
      await sleepUnlessAborted(run.clock, RESTART_DELAY_MS, signal);
    }
  };
  return startTasks(run.signal, (signal) => [runUntilAborted(signal)]);
}

/**
 * Builds the k6 script's `__ENV`: `ENDPOINTS` (members, then spares) and `ENDPOINT` (the first of them). With TLS, it
 * also sets `CERT_FILE`, `KEY_FILE` and `CA_FILE`, and writes those files to `folder`.
 */
export async function prepareK6Environment(
  folder: string,
  endpoints: readonly (Pick<TlsAccess, "clientUrl"> & Partial<TlsAccess>)[],
): Promise<Readonly<Record<string, string>>> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const [firstEndpoint] = endpoints;
  const files = {
    CA_FILE: firstEndpoint?.authority,
    CERT_FILE: firstEndpoint?.certificate,
    KEY_FILE: firstEndpoint?.privateKey,
  };
  const environment: Record<string, string> = {
    ENDPOINT: firstEndpoint?.clientUrl ?? "",
    ENDPOINTS: endpoints.map(({ clientUrl }) => clientUrl).join(","),
    // Bypass the host's proxy, which the run's network cannot reach.
    NO_PROXY: "*",
    // Otherwise k6 may download another build of itself.
    K6_AUTO_EXTENSION_RESOLUTION: "false",
  };
  for (const [name, content] of Object.entries(files)) {
    if (content === undefined) continue;
    const file = join(folder, `${name.toLowerCase()}.pem`);
    await writeFile(file, content, { mode: 0o600 });
    environment[name] = file;
  }
  // Go reads trusted CAs from SSL_CERT_FILE.
  return environment["CA_FILE"] === undefined ? environment : { ...environment, SSL_CERT_FILE: environment["CA_FILE"] };
}

// The code below parses k6's JSON output. It keeps the samples of requests, checks, and metrics with a threshold.

export interface K6OutputParser {
  read(line: string): void;
  /** Returns the samples since the last call. By default, only those of finished iterations. */
  take(includeUnfinished?: boolean): readonly Pick<LoadEntry, "metric" | "type" | "samples">[];
}

/** A line of k6's output (https://grafana.com/docs/k6/latest/results-output/real-time/json/). */
type K6OutputLine =
  | { readonly type: "Metric"; readonly metric: string; readonly data: { readonly type: LoadMetricType } }
  | {
      readonly type: "Point";
      readonly metric: string;
      readonly data: {
        readonly time: string;
        readonly value: number;
        readonly tags: Readonly<Record<string, string>> | null;
        readonly metadata?: Readonly<Record<string, string>>;
      };
    };

type PendingSample = readonly [metric: string, type: LoadMetricType, atMs: number, value: number];

/** Creates a parser for k6's output. `startedAtMs` (on the run's clock) and `startedAtUnixMs` are the same instant. */
export function k6OutputParser(
  thresholds: readonly string[],
  startedAtMs: number,
  startedAtUnixMs: number = Date.now(),
): K6OutputParser {
  const selectors = [...new Set([K6_FAIL_METRIC, K6_SUCCESS_DURATION_METRIC, ...thresholds])].map(parseMetricSelector);
  const wantedMetrics = new Set(["checks", "iteration_duration", ...selectors.map(({ metric }) => metric)]);
  const typeByMetric = new Map<string, LoadMetricType>();
  const pendingSamplesByVirtualUser = new Map<string, PendingSample[]>();
  const iterationEndMsByVirtualUser = new Map<string, number>();
  let readyBatchByMetric = new Map<string, { type: LoadMetricType; samples: LoadSample[] }>();

  /** Adds the iteration's start time to a virtual user's samples. k6 only reports that time when the iteration ends. */
  const finishIteration = (virtualUser: string, beganAtMs: number): void => {
    for (const [metric, type, atMs, value] of pendingSamplesByVirtualUser.get(virtualUser) ?? []) {
      const batch = readyBatchByMetric.get(metric) ?? { type, samples: [] };
      readyBatchByMetric.set(metric, batch);
      batch.samples.push([roundTo3Places(Math.min(beganAtMs, atMs)), roundTo3Places(atMs), roundTo3Places(value)]);
    }
    pendingSamplesByVirtualUser.delete(virtualUser);
  };

  return {
    read: (text) => {
      // Filter before JSON.parse: two of three lines are irrelevant, and parsing them would slow the event loop.
      const metricName = /^\{"metric":"([^"]*)"/.exec(text)?.[1];
      if (metricName !== undefined && !wantedMetrics.has(metricName)) return;
      // The user's script may print lines that are not JSON.
      const line = tryOr(() => JSON.parse(text) as K6OutputLine, null);
      if (line?.type === "Metric") typeByMetric.set(line.metric, line.data.type);
      if (line?.type !== "Point") return;
      const { metadata, time, value } = line.data;
      const tags = line.data.tags ?? {};
      const atMs = startedAtMs + Date.parse(time) - startedAtUnixMs;
      const virtualUser = metadata?.["vu"] ?? "";
      const names = new Set(
        selectors
          .filter(
            (entry) => entry.metric === line.metric && entry.tags.every(([name, expected]) => tags[name] === expected),
          )
          .map(({ name }) => name),
      );
      if (line.metric === "checks") names.add(k6CheckMetricName(tags["check"] ?? ""));
      const pendingSamples = pendingSamplesByVirtualUser.get(virtualUser) ?? [];
      pendingSamplesByVirtualUser.set(virtualUser, pendingSamples);
      for (const name of names) pendingSamples.push([name, typeByMetric.get(line.metric) ?? "trend", atMs, value]);
      if (line.metric !== "iteration_duration") return;
      finishIteration(virtualUser, atMs - value);
      iterationEndMsByVirtualUser.set(virtualUser, atMs);
    },
    take: (includeUnfinished = false) => {
      if (includeUnfinished) {
        for (const virtualUser of [...pendingSamplesByVirtualUser.keys()]) {
          finishIteration(virtualUser, iterationEndMsByVirtualUser.get(virtualUser) ?? startedAtMs);
        }
      }
      const entries = [...readyBatchByMetric].map(([metric, { samples, type }]) => ({ metric, type, samples }));
      readyBatchByMetric = new Map();
      return entries;
    },
  };
}

/** Parses a k6 metric selector such as `http_req_duration{name:login,status:200}`. */
function parseMetricSelector(name: string) {
  const [, metric = name, filter = ""] = /^([^{]*)\{(.*)\}$/s.exec(name) ?? [];
  const tags = filter.split(",").flatMap((pair) => {
    const [tag = "", ...value] = pair.split(":");
    return pair.trim() === "" ? [] : [[stripQuotes(tag), stripQuotes(value.join(":"))] as const];
  });
  return { name, metric, tags };
}

function stripQuotes(text: string): string {
  return text.trim().replace(/^["']+|["']+$/g, "");
}

function roundTo3Places(value: number): number {
  return Math.round(value * 1000) / 1000;
}
