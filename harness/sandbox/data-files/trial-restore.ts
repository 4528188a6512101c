/** `inspect --restore`: restores a backup where there is no network, and says what etcd and an API server make of it. */
// Not execa: the worker must inherit the private folder's pipe as a plain socket, not through a piped stream.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { extname, join, resolve } from "node:path";
import { text as readText } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { parse } from "yaml";
import { z } from "zod";
import { badInput, docsPath, DrillError, plural, readTextFile, tryOr, unique } from "../../core/index.ts";
import { versionProblem, type BackupContents } from "./index.ts";
import { privateFolder, isolationCommand } from "../machine/index.ts";
import { isMissingInVersion, resolvePrograms } from "../programs/index.ts";
import type { BackupFinding } from "./backup/findings.ts";
import type { ApiReport, TrialReport, TrialRequest } from "./trial-restore-worker.ts";

const WORKER_PATH = fileURLToPath(new URL(`./trial-restore-worker${extname(import.meta.url)}`, import.meta.url));

const PROVIDER_SCHEMA = z.record(
  z.string(),
  z.looseObject({ keys: z.array(z.looseObject({ name: z.string() })).optional() }).nullable(),
);
const CONFIG_SCHEMA = z.looseObject({
  kind: z.literal("EncryptionConfiguration"),
  resources: z.array(z.looseObject({ providers: z.array(PROVIDER_SCHEMA) })),
});
type EncryptionConfig = z.infer<typeof CONFIG_SCHEMA>;
type StoredResources = NonNullable<BackupContents["kubernetes"]>["resources"];

export interface TrialOptions {
  readonly cwd: string;
  readonly with?: Readonly<Record<string, string>>;
  readonly encryptionConfig?: string;
  readonly showData?: boolean;
  readonly progress: (line: string) => void;
}

/** @throws DrillError `usage` for an unusable `--encryption-config`; `environment` without programs or namespaces. */
export async function tryRestore(
  snapshot: string,
  { etcdVersion, isAuthEnabled, kubernetes }: BackupContents,
  options: TrialOptions,
): Promise<readonly BackupFinding[]> {
  const config = options.encryptionConfig === undefined ? null : readConfig(options.encryptionConfig, options.cwd);
  const prefix = isAuthEnabled ? null : (kubernetes?.prefix ?? null);
  const programs = await programsFor(etcdVersion, prefix !== null, options);
  const [etcd, , apiServer] = programs.map(({ name, version }) => `${name} ${version}`);

  const paths = Object.fromEntries(programs.map(({ name, path }) => [name, path]));
  const { api, failure } = await runWorker({ snapshot, programs: paths, prefix }, config);

  const reason = (output: string): string => (options.showData ? `: ${output}` : ". Add --show-data to see the error.");
  if (failure !== undefined && failure.program !== "kube-apiserver") {
    const outcome = failure.isProven ? "failed" : "inconclusive";
    return [{ outcome, text: `${etcd} did not serve it${reason(failure.output)}` }];
  }

  const findings: BackupFinding[] = [{ outcome: "passed", text: `It was restored, and ${etcd} serves it.` }];
  if (kubernetes === null) return findings;

  for (const key of missingKeys(kubernetes.resources, config)) {
    findings.push({ outcome: "failed", text: `${options.encryptionConfig} lacks the key ${key}.` });
  }

  if (api === undefined) {
    const text = failure
      ? `${apiServer} did not answer${reason(failure.output)}`
      : "No API server was started, because etcd's authentication is on.";
    return [...findings, { outcome: "inconclusive", text }];
  }
  return [...findings, ...apiFindings(kubernetes.resources, api, { hasConfig: config !== null, reason })];
}

async function programsFor(etcdVersion: string | null, needsApiServer: boolean, options: TrialOptions) {
  const names = ["etcd", isMissingInVersion("etcdutl", options.with ?? {}) ? "etcdctl" : "etcdutl"];
  if (needsApiServer) names.push("kube-apiserver");
  const programs = await resolvePrograms(names, { progress: options.progress, versions: options.with ?? {} });

  // Drillbook's default version must not make a good backup fail.
  const tooOld = options.with?.["etcd"] === undefined ? versionProblem(etcdVersion, programs[0]?.version) : null;
  if (tooOld !== null) throw badInput(`The backup ${tooOld}: add --with etcd=VERSION.`);

  return programs;
}

async function runWorker(request: TrialRequest, config: EncryptionConfig | null): Promise<TrialReport> {
  using folder = privateFolder();
  if (config !== null) writeFileSync(join(folder.path, "encryption.json"), JSON.stringify(config), { mode: 0o600 });

  const rootPrefix = process.getuid?.() === 0 ? [] : ["unshare", "--map-root-user", "--"];
  const command = [process.execPath, WORKER_PATH, JSON.stringify(request)] as const;
  const [program, ...args] = isolationCommand({ kind: "namespaces", rootPrefix }, command);

  // The worker ends when its IPC channel closes, and everything in its namespaces ends with it.
  const worker = spawn(program, args, {
    cwd: folder.path,
    env: { PATH: process.env["PATH"], NODE_TLS_REJECT_UNAUTHORIZED: "0", NODE_NO_WARNINGS: "1" },
    detached: true,
    stdio: ["ignore", "ignore", "pipe", "ipc", folder.pipe],
  });
  let report: TrialReport | undefined;
  worker.on("message", (message: TrialReport) => (report = message));

  const [errors] = await Promise.all([readText(worker.stderr ?? process.stdin), once(worker, "close")]).catch(() => []);
  if (report === undefined) {
    const message = `--restore needs Linux, unshare and ip, and the right to create namespaces (${docsPath("reference/hosts.md")}). ${errors ?? ""}`;
    throw new DrillError("environment", "restore", message.trim());
  }

  return report;
}

/** Returns the keys that the backup needs and the configuration lacks. None without a configuration. */
function missingKeys(stored: StoredResources, config: EncryptionConfig | null): string[] {
  if (config === null) return [];

  const givenKeys = new Set<string>();
  for (const provider of config.resources.flatMap(({ providers }) => providers)) {
    for (const [kind, settings] of Object.entries(provider)) {
      for (const { name } of settings?.keys ?? []) givenKeys.add(`${kind}:${name}`);
    }
  }

  const neededKeys = unique(stored.flatMap(({ encryptionKeys }) => encryptionKeys));
  return neededKeys.filter((key) => !isKms(key) && !givenKeys.has(key));
}

function isKms(key: string): boolean {
  return key.startsWith("kms:");
}

/** Reads the configuration without its KMS providers, since the socket of a plugin would be a way out. */
function readConfig(file: string, cwd: string): EncryptionConfig {
  const text = readTextFile(resolve(cwd, file), `--encryption-config ${file}`);

  // A parser's message would quote the keys.
  const config = tryOr(() => CONFIG_SCHEMA.parse(parse(text, { logLevel: "error" })), null);
  if (config === null) throw badInput(`--encryption-config ${file}: expected a readable EncryptionConfiguration.`);

  for (const resource of config.resources) {
    const providers = resource.providers.filter((provider) => !("kms" in provider));
    resource.providers = providers.length === 0 ? [{ identity: {} }] : providers;
  }
  return config;
}

function* apiFindings(
  stored: StoredResources,
  { aggregated, converted, kubeletVersions, lists, version }: ApiReport,
  { hasConfig, reason }: { readonly hasConfig: boolean; readonly reason: (output: string) => string },
): Generator<BackupFinding> {
  const note = (text: string): BackupFinding => ({ outcome: "passed", text });
  const isOtherVersion = kubeletVersions.length > 0 && !kubeletVersions.includes(version);
  const listed = lists.filter(({ error }) => error === null);
  const objectCount = listed.reduce((sum, { count }) => sum + count, 0);
  yield note(`The API server of Kubernetes ${version} lists ${objectCount} objects of ${listed.length} kinds.`);

  for (const { count, encryptionKeys, name } of stored) {
    // Only some groups are part of the key in etcd.
    const matches = lists.filter(({ group, resource }) => name === resource || name === `${resource}.${group}`);
    const error = matches.find((list) => list.error !== null)?.error ?? null;
    const unchecked = (why: string): BackupFinding => ({ outcome: "inconclusive", text: `${count} ${name}: ${why}` });
    if (matches.length === 0) {
      yield note(`Not checked: ${count} ${name}, which this API server does not serve.`);
    } else if (error === null) {
      if (encryptionKeys.length > 0) yield note(`All ${count} ${name} were decrypted.`);
    } else if (encryptionKeys.some(isKms)) {
      yield unchecked("not checked, because they need a KMS plugin.");
    } else if (encryptionKeys.length > 0 && !hasConfig) {
      yield unchecked("they are encrypted. Add --encryption-config.");
    } else if (converted.includes(name)) {
      yield unchecked("not checked, because they need their conversion webhook.");
    } else if (encryptionKeys.length === 0 && isOtherVersion) {
      yield unchecked(`this version cannot list them${reason(error)}`);
    } else {
      yield { outcome: "failed", text: `The API server cannot read all ${name}${reason(error)}` };
    }
  }

  if (converted.length > 0) yield note(`Not checked: the conversion webhooks of ${converted.join(", ")}.`);
  if (aggregated.length > 0) {
    yield note(`Not checked: ${plural(aggregated.length, "aggregated API")}: ${aggregated.join(", ")}.`);
  }
  if (kubeletVersions.length === 0) yield note("The backup has no node, so its version of Kubernetes is not known.");
  if (isOtherVersion) {
    yield note(`Its nodes ran Kubernetes ${kubeletVersions.join(" and ")}. Choose it with --with kubernetes=VERSION.`);
  }
}
