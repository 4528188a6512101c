/** The applications of a drill on Kubernetes, and the calls that manage them. */
import { randomBytes } from "node:crypto";
import { DrillError, waitUntil, type RunContext } from "../../../core/index.ts";
import { GENERATED_LABEL } from "../../../sandbox/cluster/index.ts";
import type { ApiReply, ApiRequest } from "../../../sandbox/store/index.ts";
import { FIELD_MANAGER, type ComparableObject } from "./object-fields.ts";

/** The parts of Kubernetes' objects that the checks read. */
export interface KubeObject {
  readonly kind?: string;
  readonly metadata: ComparableObject["metadata"] & {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly resourceVersion: string;
    readonly creationTimestamp?: string;
    readonly ownerReferences?: readonly { readonly kind: string; readonly name: string; readonly uid: string }[];
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly data?: object;
  readonly spec?: {
    readonly clusterIP?: string;
    readonly containers?: readonly { readonly image: string }[];
    readonly initContainers?: readonly { readonly image: string }[];
    readonly nodeName?: string;
    readonly ports?: readonly { readonly nodePort?: number }[];
    readonly replicas?: number;
    readonly renewTime?: string;
    readonly taints?: readonly { readonly key: string; readonly effect: string }[];
    readonly unschedulable?: boolean;
  };
  readonly status?: { readonly containerStatuses?: readonly { readonly state: { readonly running?: object } }[] };
}

export type ApiCall = (request: ApiRequest) => Promise<ApiReply>;

/** One Deployment or DaemonSet, with a Service, a ConfigMap and a Secret of the same name. */
export interface App {
  readonly namespace: string;
  readonly name: string;
}

/** The parts of the sample application, which share a namespace. */
export interface Sample {
  /**
   * The application that exists before the backup and never changes. A client outside the cluster sends it requests.
   */
  readonly shop: App;
  /** It is deleted between the backup and the fault, so a restore brings it back. */
  readonly retired: App;
  /** It is created between the backup and the fault, so a restore forgets it. */
  readonly later: App;
}

/** Every object and pod that `create` makes has this label. */
const SAMPLE_LABEL = "drillbook/sample";

/** The shop in its usual namespace. On kubeadm, `chooseSample` decides where it runs. */
export const SHOP: App = { namespace: "shop", name: "shop" };
/** An application that is created after the recovery, with a pod on each node. */
export const FRESH: App = { namespace: "default", name: "drillbook-new" };
/** An application that has no pods until it is scaled up after the recovery. */
export const SCALED: App = { namespace: "default", name: "drillbook-scaled" };

/**
 * The prefix of every password. Its length is a multiple of three, so its base64 form does not depend on what follows.
 */
const PASSWORD_START = "drillbook-password";
/** Regular expressions that find an export of the applications' Secrets, in base64 or decoded. */
export const SECRET_PATTERNS = [Buffer.from(PASSWORD_START).toString("base64"), `${PASSWORD_START}[0-9a-f]`];

const RETRY_PAUSE_MS = 500;

/** As process 1, httpd would ignore SIGTERM, and so delay each reboot and each `kubectl drain`. */
const SERVE = "trap exit TERM; /busybox httpd -f -p 8080 -h /www & wait $!";

/** The resources outside the core group. */
const API_GROUPS: Readonly<Record<string, string>> = {
  deployments: "apis/apps",
  daemonsets: "apis/apps",
  statefulsets: "apis/apps",
  clusterroles: "apis/rbac.authorization.k8s.io",
  clusterrolebindings: "apis/rbac.authorization.k8s.io",
  roles: "apis/rbac.authorization.k8s.io",
  rolebindings: "apis/rbac.authorization.k8s.io",
  tokenreviews: "apis/authentication.k8s.io",
  leases: "apis/coordination.k8s.io",
  networkpolicies: "apis/networking.k8s.io",
};

export function pathOf(resource: string, { name, namespace }: Partial<App> = {}): string {
  const group = API_GROUPS[resource] ?? "api";
  const scope = namespace ? `/namespaces/${namespace}` : "";
  const collection = `/${group}/v1${scope}/${resource}`;

  return name ? `${collection}/${name}` : collection;
}

/** A listing's query that leaves out the generated objects, which may take hundreds of megabytes. */
export const WITHOUT_GENERATED: string = `labelSelector=!${GENERATED_LABEL}`;

/** An unexpected reply of the API, or none. */
export class ApiError extends Error {
  readonly reply: ApiReply;

  constructor({ method = "GET", path }: ApiRequest, reply: ApiReply) {
    const { message = reply.body } = Object(reply.body) as { message?: string };
    super(`${method} ${path}: ${reply.status ?? "no reply"}, ${String(message)}`);
    this.reply = reply;
  }
}

/** Returns the body, or null for the status `tolerated`. @throws ApiError. */
export async function send<T = KubeObject>(call: ApiCall, request: ApiRequest, tolerated = 404): Promise<T | null> {
  const reply = await call(request);
  if (reply.status === tolerated) return null;
  if (reply.status === null || reply.status >= 300) throw new ApiError(request, reply);
  return reply.body as T;
}

/** Empty if the API has no such resource. @throws ApiError, also for a reply that cannot be parsed. */
export async function list<T = KubeObject>(call: ApiCall, path: string): Promise<readonly T[]> {
  const body = await send<{ items: T[] | null } | undefined>(call, { path });
  if (body === undefined) throw new ApiError({ path }, { status: 200, body: "the reply is not JSON" });

  return body?.items ?? [];
}

/** Tries the API server of each node in turn. */
export function firstToAnswer<Node>(
  nodes: readonly Node[],
  callOn: (node: Node, request: ApiRequest) => Promise<ApiReply>,
): ApiCall {
  return async (request) => {
    let reply: ApiReply = { status: null, body: "there is no member" };
    for (const node of nodes) {
      if (reply.status === null || reply.status >= 500) reply = await callOn(node, request);
    }
    return reply;
  };
}

/** Repeats a request that a slow API server has not answered. Use it only for requests that may take effect twice. */
export function untilAnswered(call: ApiCall, run: Pick<RunContext, "clock" | "signal">, withinMs: number): ApiCall {
  return async (request) => {
    let reply: ApiReply = { status: null, body: "it was not sent" };
    const isAnswered = async (): Promise<boolean> => {
      reply = await call(request);
      return reply.status !== null;
    };

    await waitUntil(run, withinMs, isAnswered, RETRY_PAUSE_MS);
    return reply;
  };
}

/**
 * Keeps the sample application out of the user's own namespace `shop`. There, their names could collide, and a fault
 * that deletes the namespace would hit an application that the runbook knows nothing about.
 */
export async function chooseSample(call: ApiCall): Promise<Sample> {
  const existing = await send(call, { path: pathOf("namespaces", { name: SHOP.namespace }) });
  const namespace = existing === null ? SHOP.namespace : "drillbook-shop";

  return { shop: { ...SHOP, namespace }, retired: { namespace, name: "retired" }, later: { namespace, name: "later" } };
}

/** Whether an object or a pod belongs to one of Drillbook's own applications. */
export function isSample({ labels = {} }: Pick<KubeObject["metadata"], "labels">): boolean {
  return SAMPLE_LABEL in labels;
}

export async function createNamespace(call: ApiCall, name: string): Promise<void> {
  const created = await send(call, { method: "POST", path: pathOf("namespaces"), body: { metadata: { name } } }, 409);
  if (created === null) {
    throw new DrillError(
      "usage",
      "setup",
      `the namespace ${name} is reserved for Drillbook. Use another in your manifests`,
    );
  }
}

/** How the applications run on this cluster. */
export interface PodSettings {
  /** The sandbox image, which every node has. The program is the node's static busybox. */
  readonly image: string;
  readonly runsOnControlPlane: boolean;
}

/** Creates the objects that are missing. The application answers /healthz with its name. Null `replicas`: on each node. */
export async function create(call: ApiCall, app: App, replicas: number | null, settings: PodSettings): Promise<void> {
  const { name, namespace } = app;
  const labels = { app: name, [SAMPLE_LABEL]: "true" };

  const container = {
    name,
    image: settings.image,
    command: ["/busybox", "sh", "-c", SERVE],
    envFrom: [{ secretRef: { name } }],
    volumeMounts: [
      { name: "busybox", mountPath: "/busybox" },
      { name: "www", mountPath: "/www" },
    ],
  };
  const spec = {
    containers: [container],
    volumes: [
      { name: "busybox", hostPath: { path: "/bin/busybox" } },
      { name: "www", configMap: { name } },
    ],
    terminationGracePeriodSeconds: 1,
    tolerations:
      replicas === null || settings.runsOnControlPlane ? [{ key: "node-role.kubernetes.io/control-plane" }] : [],
  };

  const workload = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } };
  const type = name === SHOP.name ? "NodePort" : "ClusterIP";
  const objects = {
    configmaps: { data: { healthz: name } },
    secrets: { stringData: { PASSWORD: PASSWORD_START + randomBytes(16).toString("hex") } },
    services: { spec: { type, selector: labels, ports: [{ port: 80, targetPort: 8080 }] } },
    ...(replicas === null ? { daemonsets: { spec: workload } } : { deployments: { spec: { ...workload, replicas } } }),
  };

  for (const [resource, fields] of Object.entries(objects)) {
    const body = { metadata: { name, labels }, ...fields };
    const path = `${pathOf(resource, { namespace })}?fieldManager=${FIELD_MANAGER}`;
    await send(call, { method: "POST", path, body }, 409);
  }
}

const RESOURCES = ["deployments", "services", "configmaps", "secrets"];

export async function remove(call: ApiCall, app: App): Promise<void> {
  for (const resource of RESOURCES) await send(call, { method: "DELETE", path: pathOf(resource, app) });
}

/** The shop's objects, by path. */
export async function readContents(call: ApiCall, shop: App): Promise<ReadonlyMap<string, KubeObject>> {
  const contents = new Map<string, KubeObject>();

  for (const resource of RESOURCES) {
    const path = pathOf(resource, shop);
    const object = await send(call, { path });
    if (object === null) throw new Error(`the sample application lacks ${path}`);

    contents.set(path, object);
  }
  return contents;
}
