/** `run --context`: probes the user's own Kubernetes cluster, read-only, and checks that drills are allowed there. */
import { homedir } from "node:os";
import { resolve } from "node:path";
import { AuthorizationV1Api, StorageV1Api, VersionApi } from "@kubernetes/client-node";
import { badInput, exitCodeOf, finishesWithin, messageOf, systemClock } from "../core/index.ts";
import { openKubeContext, type KubeClient, type KubeContext } from "../machine/index.ts";
import type { RunOptions } from "./request.ts";
import { printable, type OutputStream, type Terminal } from "./terminal.ts";

/** Long enough for a login in the browser, which the first request may start. */
const PROBE_TIMEOUT_MS = 60_000;

/** The permissions that a drill needs in the user's cluster, as `VERB RESOURCE[/SUBRESOURCE][.GROUP]`. */
const REQUIRED_PERMISSIONS = Object.entries({
  create:
    "namespaces resourcequotas secrets services serviceaccounts serviceaccounts/token statefulsets.apps rolebindings.rbac.authorization.k8s.io",
  get: "pods/log pods/portforward",
  list: "namespaces pods",
  delete: "namespaces pods persistentvolumeclaims",
}).flatMap(([verb, resources]) => resources.split(" ").map((resource) => `${verb} ${resource}`));

/** Read-only probes. Each returns what it found, or throws the reason why no drill can run. */
const PROBES: Readonly<Record<string, (client: KubeClient) => Promise<string>>> = {
  "API server": async ({ config }) => {
    if (config.getCurrentCluster()?.proxyUrl !== undefined) throw new Error("proxy-url is not supported");
    return `Kubernetes ${(await config.makeApiClient(VersionApi).getCode()).gitVersion}`;
  },
  nodes: async ({ core }) => {
    const { items } = await core.listNode();
    const conditions = items.flatMap(({ status }) => status?.conditions ?? []);
    const readyCount = conditions.filter(({ status, type }) => type === "Ready" && status === "True").length;
    if (readyCount === 0) throw new Error(`none of ${items.length} is ready`);
    return `${readyCount} of ${items.length} ready`;
  },
  storage: async ({ config }) => {
    const { items } = await config.makeApiClient(StorageV1Api).listStorageClass();
    const defaultClasses = items.filter(
      ({ metadata }) => metadata?.annotations?.["storageclass.kubernetes.io/is-default-class"] === "true",
    );
    const names = defaultClasses.map(({ metadata }) => metadata?.name).join(", ");
    if (defaultClasses.length === 0) throw new Error("no storage class is the default, so etcd would get no volumes");
    if (defaultClasses.some(({ reclaimPolicy }) => reclaimPolicy !== "Delete"))
      throw new Error(`the default class ${names} retains volumes, so they would outlive the drill`);
    return `default class ${names}`;
  },
  rights: async ({ config }) => {
    const missingRights: string[] = [];
    for (const right of REQUIRED_PERMISSIONS) {
      const [, verb = "", resource = "", subresource = "", group = ""] = /(\w+) (\w+)\/?(\w*)\.?(.*)/.exec(right) ?? [];
      const body = { spec: { resourceAttributes: { verb, resource, subresource, group } } };
      const { status } = await config.makeApiClient(AuthorizationV1Api).createSelfSubjectAccessReview({ body });
      if (status?.allowed !== true) missingRights.push(right);
    }
    if (missingRights.length > 0) throw new Error(`the context may not ${missingRights.join(", ")}`);
    return "sufficient";
  },
};

/**
 * Prints the probes' results. Changes nothing in the cluster.
 * @returns the context if drills may run there, or else the exit code.
 * @throws DrillError `usage` for an unknown context, or if `--allow-destructive` names another cluster.
 */
export async function probeExistingCluster(
  { allowDestructive, context: name = "" }: RunOptions,
  { cwd, environment }: Terminal,
  output: OutputStream,
): Promise<KubeContext | number> {
  const files = (environment["KUBECONFIG"] || `${homedir()}/.kube/config`).split(":").filter(Boolean);
  const context = { name, kubeconfig: files.map((file) => resolve(cwd, file)).join(":") };
  const client = await openKubeContext(context);
  const { name: cluster = "", server = "" } = client.config.getCurrentCluster() ?? {};
  if (allowDestructive !== undefined && allowDestructive !== cluster)
    throw badInput(
      `--allow-destructive names ${allowDestructive}, but the context ${name} uses the cluster ${cluster}.`,
    );
  const print = (line: string): boolean => output.write(`${printable(line)}\n`);
  print(`Cluster ${cluster} at ${server}`);
  let hasFailed = false;
  for (const [subject, probe] of Object.entries(PROBES)) {
    try {
      const finding = probe(client);
      if (!(await finishesWithin(systemClock(), finding, PROBE_TIMEOUT_MS))) throw new Error("no answer");
      print(`  ok      ${subject}: ${await finding}`);
    } catch (error) {
      hasFailed = true;
      print(`  failed  ${subject}: ${reasonOf(error)}`);
    }
  }
  if (hasFailed) {
    print("BROKEN  No drill can run on this cluster. Nothing was changed.");
    return exitCodeOf("broken");
  }
  if (allowDestructive !== undefined) return { ...context, server };
  print("SKIPPED  Only the probes ran. Nothing was changed.");
  print(`To start etcd in a new namespace there, break it and delete it, add: --allow-destructive ${cluster}`);
  return exitCodeOf("inconclusive");
}

/** The API's own message if it refused the request, or else the network error. */
function reasonOf(error: unknown): string {
  const text = messageOf((error as Error).cause ?? error);
  return /\\"message\\":\\"(.*?)\\",/.exec(text)?.[1]?.replaceAll("\\", "") ?? text;
}
