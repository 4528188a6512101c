/**
 * The two etcd clusters of a Gardener control plane, `etcd-main` and `etcd-events`, run on kind by the real etcd-druid
 * operator. The containers in the members' pods are stand-ins (docs/fidelity.md).
 */
import { execFile } from "node:child_process";
import { globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { fileHash } from "../../core/index.ts";
import { recorderOfSecondCluster } from "../../ledger/index.ts";
import { runDocker } from "../../machine/index.ts";
import type { Cluster, ProvisionOptions, System } from "../cluster.ts";
import {
  createKindHost,
  ETCD_IMAGE,
  hostedEtcd,
  LOW_RATE_SETTINGS,
  startApiServers,
  startEtcd,
  tlsSecret,
  type Host,
  type HostedEtcdOptions,
} from "../kind/hosted-etcd.ts";

/** Must be `default`, because some commands in etcd-druid's runbook do not specify a namespace. */
const NAMESPACE = "default";
const MAIN_ETCD = { name: "etcd-main", memberNames: ["etcd-main-0", "etcd-main-1", "etcd-main-2"] };
/** The etcd cluster for Kubernetes events. One member saves CPU, and is enough to show whether a runbook harms it. */
const EVENTS_ETCD = { name: "etcd-events", memberNames: ["etcd-events-0"] };

const IMAGE = "drillbook/druid:latest";
const IMAGE_PROGRAMS = ["etcd", "etcdctl", "etcdutl", "etcd-druid", "druid-stand-in"];
const MANIFESTS_DIR = new URL("../../../fixtures/druid/", import.meta.url);

/** The backup folder on the kind node: etcd-druid's default for the provider `Local`, plus etcd.yaml's bucket name. */
const BACKUP_BUCKET_DIR = "etc/gardener/local-backupbuckets/backups";

/** The etcd-druid operator on kind, with two etcd clusters: etcd-main (three members) and etcd-events (one). */
export function druid({ workloadKind }: HostedEtcdOptions): System {
  const system = hostedEtcd(workloadKind, MAIN_ETCD.memberNames);
  return {
    ...system,
    id: "druid",
    programs: [...system.programs, ...IMAGE_PROGRAMS],
    secondCluster: EVENTS_ETCD,
    // A recovery under etcd-druid takes minutes, so the drill can afford lower rates and longer timeouts.
    settings: { ...system.settings, ...LOW_RATE_SETTINGS },
    provision: async (options) => provision(workloadKind, options),
  };
}

async function provision(workloadKind: HostedEtcdOptions["workloadKind"], options: ProvisionOptions): Promise<Cluster> {
  const host = await createKindHost(options, NAMESPACE);
  await loadImage(host, options.programs);
  mkdirSync(join(host.cluster.rootDir, BACKUP_BUCKET_DIR), { recursive: true });
  await installChart(host, join(dirname(options.programs["etcd-druid"] ?? ""), "assets"));
  // Create the `Etcd` resources before etcd-druid starts: once running, it sometimes never reconciled a new one.
  await Promise.all([createEtcdResource(host, MAIN_ETCD), createEtcdResource(host, EVENTS_ETCD)]);
  const [SHELL_REPOSITORY = "", SHELL_TAG = ""] = ETCD_IMAGE.split(":");
  const [store, secondCluster] = await Promise.all([
    awaitMembers(host, MAIN_ETCD),
    awaitMembers({ ...host, recorder: recorderOfSecondCluster(host.recorder, EVENTS_ETCD.name) }, EVENTS_ETCD),
    host.applyFile(new URL("operator.yaml", MANIFESTS_DIR), { IMAGE, SHELL_REPOSITORY, SHELL_TAG }),
  ]);
  const mainCluster =
    workloadKind === "keys"
      ? store
      : await (
          await startApiServers(host, store, `${MAIN_ETCD.name}-client`, store.nodes.length)
        )();
  return {
    ...mainCluster,
    secondCluster,
    platformChanges: async () => findSafeguardsLeftOff(host),
    [Symbol.asyncDispose]: async () => {
      await secondCluster[Symbol.asyncDispose]();
      await mainCluster[Symbol.asyncDispose]();
    },
  };
}

/** A runbook turns off reconciliation and the webhook's protection by annotations, and must remove them at its end. */
async function findSafeguardsLeftOff({ cluster }: Host): Promise<readonly string[]> {
  const annotations = await cluster.kubectl(["get", "etcd", "--output=jsonpath={.items[*].metadata.annotations}"]);
  const names = annotations.match(/(?<=")druid\.gardener\.cloud\/(suspend|disable|ignore)-[a-z-]+/g) ?? [];
  return names.map((name) => `An Etcd resource still has the annotation ${name}`);
}

/** Packs etcd, etcd-druid and their tools into an image and loads it into the kind node. Docker stores no copy. */
async function loadImage({ cluster, run }: Host, programs: ProvisionOptions["programs"]): Promise<void> {
  const folder = join(cluster.rootDir, "image");
  mkdirSync(folder);
  const tar = async (archive: string, args: readonly string[]): Promise<unknown> =>
    promisify(execFile)("tar", ["--create", "--dereference", `--file=${archive}`, ...args], { cwd: folder });
  const paths = IMAGE_PROGRAMS.map((name) => programs[name] ?? "");
  await tar("layer.tar", ["--mode=755", ...paths.flatMap((path) => ["-C", dirname(path), basename(path)])]);
  const files = {
    "manifest.json": [{ Config: "config.json", RepoTags: [IMAGE], Layers: ["layer.tar"] }],
    "config.json": {
      os: "linux",
      architecture: process.arch === "x64" ? "amd64" : process.arch,
      config: { Entrypoint: ["/druid-stand-in"], Env: ["PATH=/", `DRILL=${run.runId}`] },
      rootfs: { type: "layers", diff_ids: [`sha256:${await fileHash(join(folder, "layer.tar"))}`] },
    },
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), JSON.stringify(content));
  await tar("image.tar", ["layer.tar", ...Object.keys(files)]);
  const importCommand = ["ctr", "--namespace=k8s.io", "images", "import", "/image/image.tar"];
  await runDocker(cluster.engine, ["exec", cluster.containerId, ...importCommand]);
}

/** Installs the CRDs, permissions and webhook rules from etcd-druid's Helm chart, without running Helm. */
async function installChart(host: Host, chart: string): Promise<void> {
  const templateGlob = "{charts/crds/templates/*,templates/{clusterrole,rolebinding,serviceaccount,validating-*}}.yaml";
  const manifests = globSync(join(chart, templateGlob)).map((file) =>
    readFileSync(file, "utf8")
      // Render the templates by hand: drop the `{{ if }}` lines, which all hold here, and fill in the few values.
      .replaceAll(/^ *\{\{.*\}\}$/gm, "")
      .replaceAll("{{ .Release.Namespace }}", NAMESPACE)
      .replaceAll(/\{\{ \S+\.webhook\.port \}\}/g, "9443")
      .replaceAll(/(?<=caBundle: ).*/g, btoa(host.authority.certificate)),
  );
  await host.apply(manifests.join("\n---\n"));
  await host.apply([await tlsSecret(host, "etcd-druid", [`etcd-druid.${NAMESPACE}.svc`])]);
  await host.cluster.kubectl(["wait", "crd", "--all", "--for=condition=Established"]);
}

/** Creates an `Etcd` custom resource, from which etcd-druid builds a cluster, and the Secrets with its certificates. */
async function createEtcdResource(host: Host, { memberNames, name }: typeof MAIN_ETCD): Promise<void> {
  const peerDnsNames = memberNames.map((pod) => `${pod}.${name}-peer.${NAMESPACE}.svc`);
  await host.apply([
    await tlsSecret(host, `${name}-tls`, ["127.0.0.1", host.cluster.address, `${name}-client`]),
    await tlsSecret(host, `${name}-peer-tls`, peerDnsNames),
  ]);
  await host.applyFile(new URL("etcd.yaml", MANIFESTS_DIR), { IMAGE, NAME: name, MEMBERS: String(memberNames.length) });
}

/** Waits until etcd-druid has started the members of an `Etcd` custom resource, and returns them as a cluster. */
async function awaitMembers(host: Host, { memberNames: members, name }: typeof MAIN_ETCD): Promise<Cluster> {
  const processTagOf = (pod: string): string => `/var/etcd/data/${host.run.runId}-${pod}.json`;
  const layout = { name, members, service: `${name}-peer`, claim: name, dataDir: "new.etcd", processTagOf };
  return startEtcd(host, layout, async () => host.awaitReady(name, members.length));
}
