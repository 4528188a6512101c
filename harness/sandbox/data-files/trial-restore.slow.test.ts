/** `inspect --restore` on a backup that a real API server has written. */
import { generateKeyPairSync } from "node:crypto";
import { globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, afterEach, expect, test, vi, type TestContext } from "vitest";
import { startDrillbook, type DrillbookProcess } from "../../../fixtures/helpers/live/drillbook-process.ts";
import { loopbackAddress, putKeys, startLoneEtcd } from "../../../fixtures/helpers/live/lone-etcd.ts";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { startProgram } from "../../../fixtures/helpers/live/started-program.ts";
import { tryOr } from "../../core/index.ts";

const root = mkdtempSync(join(tmpdir(), "drillbook-trial-"));
const pathOf = (name: string): string => join(root, name);
mkdirSync(pathOf("tmp"));
afterAll(() => rmSync(root, { recursive: true }));
afterEach(() => void vi.unstubAllEnvs());

function writeConfig(file: string, name: string, secret: string): void {
  const providers = [{ aescbc: { keys: [{ name, secret: btoa(secret.repeat(32)) }] } }, { identity: {} }];
  const resources = [{ resources: ["secrets"], providers }];
  writeFileSync(
    pathOf(file),
    JSON.stringify({ apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration", resources }),
  );
}

const SERVICE = { namespace: "default", name: "gone" };
const definition = (kind: string, conversion: object): object => ({
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: `${kind.toLowerCase()}s.example.com` },
  spec: {
    group: "example.com",
    scope: "Cluster",
    names: { kind, plural: `${kind.toLowerCase()}s` },
    versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
    conversion,
  },
});
const OBJECTS = [
  { apiVersion: "v1", kind: "Secret", metadata: { name: "secret-name" }, stringData: { a: "secret-value" } },
  {
    apiVersion: "v1",
    kind: "Node",
    metadata: { name: "secret-name" },
    status: { nodeInfo: { kubeletVersion: "v1.31.2" } },
  },
  definition("Widget", { strategy: "None" }),
  definition("Gadget", {
    strategy: "Webhook",
    webhook: { conversionReviewVersions: ["v1"], clientConfig: { service: SERVICE } },
  }),
];
const LATER_OBJECTS = [
  { apiVersion: "example.com/v1", kind: "Widget", metadata: { name: "secret-name" } },
  {
    apiVersion: "apiregistration.k8s.io/v1",
    kind: "APIService",
    metadata: { name: "v1beta1.metrics.k8s.io" },
    spec: {
      group: "metrics.k8s.io",
      version: "v1beta1",
      groupPriorityMinimum: 1,
      versionPriority: 1,
      service: SERVICE,
    },
  },
  {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingWebhookConfiguration",
    metadata: { name: "refuses-all" },
    webhooks: [
      {
        name: "all.example.com",
        clientConfig: { service: SERVICE },
        rules: [{ apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*"] }],
        sideEffects: "None",
        admissionReviewVersions: ["v1"],
      },
    ],
  },
];

let backupsMade: Promise<void> | undefined;

async function makeBackups(programs: Readonly<Record<string, string>>): Promise<void> {
  writeConfig("right.json", "key1", "a");
  writeConfig("other-name.json", "key2", "a");
  writeConfig("other-secret.json", "key1", "b");
  writeFileSync(pathOf("tokens.csv"), "token,admin,admin,system:masters\n");
  writeFileSync(
    pathOf("sa.key"),
    generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ type: "sec1", format: "pem" }),
  );

  await using etcd = startLoneEtcd(programs["etcd"] ?? "", pathOf("data"));
  await etcd.isUp;

  const address = loopbackAddress();
  await using api = startProgram(programs["kube-apiserver"] ?? "", [
    ...[`--etcd-servers=${etcd.url}`, `--bind-address=${address}`, `--cert-dir=${pathOf("certs")}`],
    ...["--advertise-address=192.0.2.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/12"],
    ...[`--service-account-key-file=${pathOf("sa.key")}`, `--service-account-signing-key-file=${pathOf("sa.key")}`],
    ...["--service-account-issuer=test", `--token-auth-file=${pathOf("tokens.csv")}`],
    `--encryption-provider-config=${pathOf("right.json")}`,
  ]);

  const flags = [
    `--server=https://${address}:6443`,
    "--token=token",
    "--insecure-skip-tls-verify",
    `--cache-dir=${pathOf("cache")}`,
  ];

  const kubectl = async (args: string, items: readonly object[] = []) =>
    execa(programs["kubectl"] ?? "", [...flags, ...args.split(" ")], {
      input: JSON.stringify({ apiVersion: "v1", kind: "List", items }),
      env: { NO_PROXY: "*" },
    });

  await vi.waitFor(async () => kubectl("get service kubernetes"), { timeout: 120_000, interval: 1000 });
  await kubectl("create --validate=false -f -", OBJECTS);
  await kubectl("wait --for=condition=Established crd --all");
  await kubectl("create --validate=false -f -", LATER_OBJECTS);
  await api.kill();
  await etcd.ctl("snapshot", "save", pathOf("cluster.db"));
  await putKeys(etcd, ["/registry/secrets/default/secret-name"], "k8s:enc:kms:v2:vault:sealed");
  await putKeys(etcd, ["/registry/podsecuritypolicy/secret-name"], "k8s\0");
  await etcd.ctl("snapshot", "save", pathOf("kms.db"));
}

async function startInspect(context: TestContext, ...args: readonly string[]): Promise<DrillbookProcess> {
  const programs = await programsOrSkip(context, "etcd", "kube-apiserver", "kubectl");
  await (backupsMade ??= makeBackups(programs));
  vi.stubEnv("TMPDIR", pathOf("tmp"));
  return startDrillbook(["inspect", ...args], { cwd: root, stateDir: pathOf("state") });
}

test.for([
  [
    "without --restore",
    "cluster.db",
    0,
    [
      /by the newest timestamp inside/,
      /4 namespaces.* 1 nodes.* 1 secrets.* 1 widgets\.example\.com/,
      /encryption keys +aescbc:key1\n/,
    ],
  ],
  [
    "with the right key",
    "cluster.db --restore --encryption-config right.json",
    0,
    [
      /All 1 secrets were decrypted/,
      /webhooks of gadgets\.example\.com/,
      /aggregated API: metrics\.k8s\.io/,
      /ran Kubernetes 1\.31/,
      /^(?![^]*does not serve)/,
    ],
  ],
  [
    "with a missing key",
    "cluster.db --restore --encryption-config other-name.json",
    1,
    [/lacks the key aescbc:key1/, /cannot read all secrets/],
  ],
  [
    "with a wrong key of the same name",
    "cluster.db --restore --encryption-config other-secret.json",
    1,
    [/cannot read all secrets/],
  ],
  ["without a configuration", "cluster.db --restore", 4, [/Add --encryption-config/]],
  [
    "with KMS and a removed API",
    "kms.db --restore --encryption-config right.json",
    4,
    [/need a KMS plugin/, /1 podsecuritypolicy, which this API server does not serve/],
  ],
] as const)("inspects a Kubernetes backup %s", { timeout: 240_000 }, async ([, args, exitCode, patterns], context) => {
  await using inspect = await startInspect(context, ...args.split(" "));
  const ended = await inspect.ended;
  const output = inspect.out() + inspect.err();
  for (const pattern of patterns) expect(output).toMatch(pattern);
  expect(ended.exitCode, output).toBe(exitCode);
  expect(output).not.toMatch(/secret-(?:name|value)/);
  expect(readdirSync(pathOf("tmp"))).toEqual([]);
});

test.for(["SIGINT", "SIGKILL"] as const)(
  "leaves no copy and no process after %s",
  { timeout: 240_000 },
  async (signal, context) => {
    await using inspect = await startInspect(context, "cluster.db", "--restore");
    const [tokens = ""] = await vi.waitUntil(() => globSync(pathOf("tmp/*/tokens.csv")).at(0)?.split("\n"), 60_000);
    expect(statSync(join(tokens, "..")).mode & 0o077).toBe(0);

    const processes = globSync("/proc/[0-9]*").filter(
      (path) => tryOr(() => statSync(`${path}/cwd`).ino, 0) === statSync(join(tokens, "..")).ino,
    );
    expect(processes.length).toBeGreaterThan(2);

    // The table of routes has only its heading.
    expect(
      readFileSync(`${processes.at(-1)}/net/route`, "utf8")
        .trim()
        .split("\n"),
    ).toHaveLength(1);

    inspect.kill(signal);
    await vi.waitFor(() => expect(readdirSync(pathOf("tmp"))).toEqual([]), 20_000);
    await vi.waitFor(
      () => expect(processes.filter((path) => tryOr(() => statSync(`${path}/cwd`), null))).toEqual([]),
      20_000,
    );
  },
);
