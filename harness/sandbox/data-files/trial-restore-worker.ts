/**
 * The child process of `inspect --restore`. It has a private working folder, and network and PID namespaces of its own:
 * ports are free, nothing else is reachable, and its children end with it.
 */
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { execa } from "execa";
import { minorOf } from "../../core/index.ts";

export interface TrialRequest {
  readonly snapshot: string;
  /** Paths by name. */
  readonly programs: Readonly<Record<string, string>>;
  /** The API server's `--etcd-prefix`. Null to start only etcd. */
  readonly prefix: string | null;
}

/** `output` and `error` may quote the backup's keys. */
export interface TrialReport {
  /** `isProven`: the program ended, and neither a signal nor a full disk was the reason. */
  readonly failure?: { readonly program: string; readonly isProven: boolean; readonly output: string };
  readonly api?: ApiReport;
}

/** Versions are minor ones, e.g. `1.34`. */
export interface ApiReport {
  readonly version: string;
  readonly kubeletVersions: readonly string[];
  readonly lists: readonly { resource: string; group: string; count: number; error: string | null }[];
  /** The groups that other servers serve. */
  readonly aggregated: readonly string[];
  /** The custom resources that have a conversion webhook. */
  readonly converted: readonly string[];
}

const START_TIMEOUT_MS = 600_000;
const API_START_TIMEOUT_MS = 180_000;
const TOKEN = randomUUID();
const ETCD_URL = "http://127.0.0.1:2379";
const { prefix, programs, snapshot } = JSON.parse(process.argv[2] ?? "") as TrialRequest;

async function finish(report: TrialReport): Promise<never> {
  await new Promise((resolve) => void process.send?.(report, undefined, {}, resolve));
  process.exit(0);
}

/** Starts a program, and waits until it is ready, or without `isReady` until it has succeeded. */
async function start(program: string, args: string[], timeoutMs: number, isReady?: () => Promise<unknown>) {
  const child = execa(programs[program] ?? "", args, {
    stdin: "ignore",
    stdout: "ignore",
    buffer: false,
    reject: false,
  });

  let output = "";
  child.stderr.on("data", (chunk) => {
    output = (output + String(chunk)).slice(-2000);
  });

  let result: Awaited<typeof child> | undefined;
  void child.then((ended) => (result = ended));

  const deadline = AbortSignal.timeout(timeoutMs);
  while (!deadline.aborted) {
    if (result !== undefined) break;
    if (await isReady?.().catch(() => false)) return;
    await delay(100);
  }
  if (isReady === undefined && result?.exitCode === 0) return;

  const isProven = result?.exitCode !== undefined && !output.includes("no space left");
  await finish({ failure: { program, isProven, output } });
}

async function get(path: string, accept = "application/json"): Promise<string> {
  const headers = { accept, authorization: `Bearer ${TOKEN}` };
  const response = await fetch(`https://127.0.0.1:6443${path}`, { headers, signal: AbortSignal.timeout(90_000) });
  if (response.ok) return response.text();
  throw new Error((await response.text()).slice(0, 1000), { cause: response.status });
}

/** The fields that are read of an APIService, a CustomResourceDefinition and a Node. */
interface Item {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly group: string; readonly service?: object; readonly conversion?: { strategy: string } };
  readonly status: { readonly nodeInfo: { readonly kubeletVersion: string } };
}

/** Lists a resource page by page, and keeps only what `pick` returns. */
async function list(path: string, pick: (item: Item) => string | [], accept?: string): Promise<string[]> {
  const picked: string[] = [];
  for (let next: string | undefined = ""; next !== undefined;) {
    const body = await get(`${path}?limit=200&continue=${next}`, accept);
    const { items, metadata } = JSON.parse(body) as { items: Item[] | null; metadata: { continue?: string } };
    picked.push(...(items ?? []).flatMap(pick));
    next = metadata.continue || undefined;
  }
  return picked;
}

async function countObjects(path: string): Promise<{ count: number; error: string | null }> {
  // The server decrypts and decodes each object, but sends only its metadata.
  const accept = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";

  try {
    const objects = await list(path, () => "", accept);
    return { count: objects.length, error: null };
  } catch (error) {
    // Only this status means that an object cannot be read. A timeout says nothing about the backup.
    if (!(error instanceof Error) || error.cause !== 500) throw error;
    return { count: 0, error: error.message };
  }
}

async function listStoredResources(aggregated: readonly string[]): Promise<ApiReport["lists"]> {
  const { groups } = JSON.parse(await get("/apis")) as { groups: { name: string; versions: { version: string }[] }[] };
  const coreGroup = { name: "", versions: [{ version: "v1" }] };
  const lists: ApiReport["lists"][number][] = [];

  for (const { name: group, versions } of [coreGroup, ...groups]) {
    if (aggregated.includes(group)) continue;

    for (const { version } of versions) {
      const base = group === "" ? "/api/v1" : `/apis/${group}/${version}`;
      const { resources } = JSON.parse(await get(base)) as { resources: { name: string; verbs: string[] }[] };

      for (const { name: resource, verbs } of resources) {
        // What cannot be watched is not stored. The preferred version comes first.
        const isListed = lists.some((listed) => listed.resource === resource && listed.group === group);
        if (!verbs.includes("watch") || isListed) continue;

        const result = await countObjects(`${base}/${resource}`);
        lists.push({ resource, group, ...result });
      }
    }
  }

  return lists;
}

async function listEverything(): Promise<ApiReport> {
  const aggregated = await list("/apis/apiregistration.k8s.io/v1/apiservices", ({ spec }) =>
    spec.service ? spec.group : [],
  );
  const converted = await list("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", (item) =>
    item.spec.conversion?.strategy === "Webhook" ? item.metadata.name : [],
  );
  const lists = await listStoredResources(aggregated);

  const kubeletVersions = await list(
    "/api/v1/nodes",
    ({ status }) => minorOf(status.nodeInfo.kubeletVersion) || [],
  ).catch(() => []);
  const { gitVersion } = JSON.parse(await get("/version")) as { gitVersion: string };

  return { version: minorOf(gitVersion), kubeletVersions: [...new Set(kubeletVersions)], lists, aggregated, converted };
}

process.on("disconnect", () => process.exit(0));
process.umask(0o077);

// The caller has compared the hash.
const restoreTool = "etcdutl" in programs ? "etcdutl" : "etcdctl";
await start(restoreTool, ["snapshot", "restore", snapshot, "--data-dir=data", "--skip-hash-check"], START_TIMEOUT_MS);

const etcdFlags = ["--data-dir=data", `--quota-backend-bytes=${2 ** 40}`];
// The early releases of etcd 3.4 lack this flag.
if (restoreTool === "etcdutl") etcdFlags.push("--unsafe-no-fsync");
await start("etcd", etcdFlags, START_TIMEOUT_MS, async () => (await fetch(`${ETCD_URL}/health`)).ok);
if (prefix === null) await finish({});

const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
writeFileSync("accounts.key", privateKey.export({ type: "sec1", format: "pem" }));
writeFileSync("tokens.csv", `${TOKEN},drillbook,drillbook,system:masters\n`);

const apiFlags = [
  `--etcd-servers=${ETCD_URL}`,
  `--etcd-prefix=${prefix}`,
  "--cert-dir=certificates",
  "--token-auth-file=tokens.csv",
  "--bind-address=127.0.0.1",
  "--advertise-address=192.0.2.1",
  "--endpoint-reconciler-type=none",
  "--service-account-key-file=accounts.key",
  "--service-account-signing-key-file=accounts.key",
  "--service-account-issuer=drillbook",
  // Each list must come from etcd, and no webhook or policy of the backup may block the server's own first writes.
  "--watch-cache=false",
  "--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook,ValidatingAdmissionPolicy",
];
if (existsSync("encryption.json")) apiFlags.push("--encryption-provider-config=encryption.json");

// The informers never sync if an object cannot be decrypted.
await start("kube-apiserver", apiFlags, API_START_TIMEOUT_MS, async () => get("/readyz?exclude=informer-sync"));
await listEverything().then(
  async (api) => finish({ api }),
  async ({ message }: Error) => finish({ failure: { program: "kube-apiserver", isProven: false, output: message } }),
);
