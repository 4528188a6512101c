/**
 * Checks whether Kubernetes works. A restore brings back stale status fields, so each observer inspects the nodes or
 * makes a real request. An observer returns the problems that it finds, and throws if it cannot run its check.
 */
import { commandFromFile, messageOf } from "../../../core/index.ts";
import type { EntryOf, KubeadmCheckId } from "../../../ledger/index.ts";
import { currentHost, type ApiReply, type ClusterNode } from "../../../sandbox/store/index.ts";
import {
  FRESH,
  list,
  pathOf,
  SCALED,
  send,
  WITHOUT_GENERATED,
  type App,
  type ApiCall,
  type KubeObject,
  type Sample,
} from "./application.ts";
import { changedFields } from "./object-fields.ts";

/** The cluster during one round of observations. */
export interface Scene {
  /** The members' nodes, and the workers. */
  readonly nodes: readonly ClusterNode[];
  readonly members: readonly ClusterNode[];
  /** The nodes that have left the control plane. They may be gone, or may still get pods. */
  readonly formerMembers: readonly ClusterNode[];
  /** The user's name for a node. */
  hostOf(node: string): string;
  /** Calls any API server that answers. */
  readonly call: ApiCall;
  callOn(node: ClusterNode): ApiCall;
  /** The API's pods. */
  pods(): Promise<readonly KubeObject[]>;
  /** The pods that have a running container on the node, by uid, as NAMESPACE/NAME. Static pods are left out. */
  runningOn(node: ClusterNode): Promise<ReadonlyMap<string, string>>;
  readonly sample: Sample;
  /** The applications that must have a Service. The others may have been forgotten. */
  readonly required: readonly App[];
  /** The last known address of each Service, by path. */
  readonly addresses: Map<string, string>;
  /** The shop's objects from before the fault, by path. */
  readonly contents: ReadonlyMap<string, KubeObject>;
  /** Each node's last renewal when its lease was first read after the recovery. */
  readonly firstRenewals: Map<string, string>;
}

/** What an observer saw. The check holds if there are no problems. */
type Observation = Pick<EntryOf<"kubernetes-check">, "problems" | "reason">;

export const OBSERVERS: Readonly<Record<KubeadmCheckId, (scene: Scene) => Promise<Observation>>> = {
  "new-pods-run": observeNewPods,
  "services-routed": observeServices,
  "pods-match-api": observePods,
  "node-leases-renewed": observeLeases,
  "api-caches-current": observeCaches,
  "objects-intact": observeObjects,
  "credentials-accepted": observeCredentials,
};

const ASK_SERVICES = new URL("ask-services.sh", import.meta.url);
const TRY_TOKENS = new URL("try-tokens.sh", import.meta.url);
/** A placeholder for the address of a Service that was never seen. */
const NO_ADDRESS = "0.0.0.0:1";
/** What the API server says if no key fits (apiserver, pkg/storage/value). */
const DECRYPTION_ERRORS = [/transform/, /decrypt/, /no matching (?:key|prefix)/, /key .* not found/];
/** curl's exit code if the CA does not sign the server's certificate. */
const CURL_UNTRUSTED_SERVER = "60";

async function flatMapAsync<Item, Result>(
  items: readonly Item[],
  inspect: (item: Item) => Promise<readonly Result[]>,
): Promise<Result[]> {
  const results = await Promise.all(items.map(inspect));
  return results.flat();
}

function isPodOf({ name }: App, pod: string): boolean {
  return pod.includes(`${name}-`);
}

function isShownAsRunning({ status }: KubeObject): boolean {
  return status?.containerStatuses?.some(({ state }) => state.running) === true;
}

async function observeNewPods({ call, formerMembers, hostOf, nodes, pods, runningOn }: Scene): Promise<Observation> {
  const [listed, running] = await Promise.all([pods(), Promise.all(nodes.map(runningOn))]);

  const problems = nodes.flatMap(({ name: node }, index) => {
    if (running[index]?.values().some((pod) => isPodOf(FRESH, pod)) === true) return [];

    const isScheduled = listed.some(({ metadata, spec }) => isPodOf(FRESH, metadata.name) && spec?.nodeName === node);
    return isScheduled ? `${hostOf(node)} starts no pods` : `no new pod is scheduled to ${hostOf(node)}`;
  });

  const scaled = listed.filter(({ metadata }) => isPodOf(SCALED, metadata.name));
  const started = scaled.filter(isShownAsRunning);
  const otherNodes = formerMembers.filter(({ name }) => started.some(({ spec }) => spec?.nodeName === name));
  const runningElsewhere = await Promise.all(otherNodes.map(runningOn));

  const runningPods = [...running, ...runningElsewhere].flatMap((podsByUid) => [...podsByUid.values()]);
  if (!runningPods.some((pod) => isPodOf(SCALED, pod))) {
    problems.push(await explainFailedScaling({ call, hostOf }, scaled));
  }
  return { problems };
}

async function explainFailedScaling(
  { call, hostOf }: Pick<Scene, "call" | "hostOf">,
  pods: readonly KubeObject[],
): Promise<string> {
  const clauses = ["a Deployment does not scale"];

  for (const { spec } of pods) {
    if (spec?.nodeName) clauses.push(`its pod does not run on ${hostOf(spec.nodeName)}`);
  }
  for (const { metadata, spec } of await list(call, pathOf("nodes"))) {
    if (spec?.unschedulable === true) clauses.push(`${hostOf(metadata.name)} is cordoned`);
  }
  return clauses.join(", and ");
}

async function observeServices({ addresses, call, hostOf, nodes, required, sample }: Scene): Promise<Observation> {
  const listed = new Set<string>();
  for (const { metadata, spec } of await list(call, pathOf("services"))) {
    const path = pathOf("services", metadata);
    listed.add(path);
    addresses.set(path, spec?.clusterIP ?? "");
  }

  const apps = [...new Set([...required, sample.retired, sample.later])];
  const addressOf = (app: App): string => addresses.get(pathOf("services", app)) ?? NO_ADDRESS;
  const command = commandFromFile(ASK_SERVICES, {
    variables: {
      DNS: addressOf({ namespace: "kube-system", name: "kube-dns" }),
      SERVICES: apps.map((app) => `${app.name},${app.namespace},${addressOf(app)}`).join(" "),
    },
  });

  const problems = await flatMapAsync(nodes, async (node) => {
    const output = await node.run(command);

    return apps.flatMap((app) => {
      const [, resolved = "", body] = new RegExp(`^${app.name},(.*),(.*)`, "m").exec(output) ?? [];
      const hasAnswered = body === app.name;
      const label = app === FRESH ? "a new Service" : `the Service ${app.namespace}/${app.name}`;

      const isForgotten = !listed.has(pathOf("services", app)) && !required.includes(app);
      if (isForgotten) {
        return resolved === "" && !hasAnswered
          ? []
          : `${label} is gone from the API, but still resolves or answers from ${hostOf(node.name)}`;
      }
      if (!hasAnswered) return `${label} does not answer from ${hostOf(node.name)}`;
      return resolved === addressOf(app) ? [] : `the name of ${label} does not resolve from ${hostOf(node.name)}`;
    });
  });
  return { problems };
}

async function observePods({ hostOf, nodes, pods, runningOn }: Scene): Promise<Observation> {
  const problems = await flatMapAsync(nodes, async (node) => {
    const [allPods, running] = await Promise.all([pods(), runningOn(node)]);
    const listed = allPods.filter(
      ({ metadata, spec }) => spec?.nodeName === node.name && !metadata.annotations?.["kubernetes.io/config.mirror"],
    );

    const missing = listed
      .filter(isShownAsRunning)
      .filter(({ metadata }) => !metadata.deletionTimestamp && !running.has(metadata.uid))
      .map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
    const forgotten = [...running].filter(([uid]) => listed.every(({ metadata }) => metadata.uid !== uid));

    return [
      ...missing.map((pod) => `${hostOf(node.name)} does not run ${pod}, which the API shows as Running`),
      ...forgotten.map(([, pod]) => `${hostOf(node.name)} still runs ${pod}, which the API no longer lists`),
    ];
  });
  return { problems };
}

async function observeLeases({ call, firstRenewals, hostOf, nodes }: Scene): Promise<Observation> {
  const problems = await flatMapAsync(nodes, async ({ name }) => {
    const lease = await send(call, { path: pathOf("leases", { namespace: "kube-node-lease", name }) });
    const renewal = lease?.spec?.renewTime ?? "";

    if (!firstRenewals.has(name)) firstRenewals.set(name, renewal);
    const isRenewed = lease !== null && renewal !== firstRenewals.get(name);
    return isRenewed ? [] : [`the kubelet on ${hostOf(name)} does not renew its lease`];
  });
  return { problems };
}

/** Since 1.31 a consistent list may come from the cache too (KEP-2340). Only a read of one object always goes to etcd. */
async function observeCaches({ callOn, hostOf, members, sample }: Scene): Promise<Observation> {
  const problems = await flatMapAsync(members, async (node) => {
    const cached = await list(callOn(node), `${pathOf("configmaps")}?resourceVersion=0&${WITHOUT_GENERATED}`);

    return flatMapAsync([sample.shop, sample.retired, sample.later, FRESH], async (app) => {
      const path = pathOf("configmaps", app);
      const stored = await send(callOn(node), { path });
      const copy = cached.find(({ metadata }) => pathOf("configmaps", metadata) === path);

      if (copy?.metadata.resourceVersion === stored?.metadata.resourceVersion) return [];
      return [
        `the cache of the API server on ${hostOf(node.name)} differs from etcd (ConfigMap ${app.namespace}/${app.name})`,
      ];
    });
  });
  return { problems };
}

export async function observeObjects({ call, contents }: Pick<Scene, "call" | "contents">): Promise<Observation> {
  const problems = await flatMapAsync([...contents], async ([path, original]) => {
    const [namespace, resource = "", name] = path.split("/").slice(-3);
    const label = `the ${resource.slice(0, -1)} ${namespace}/${name}`;

    try {
      const object = await send(call, { path });
      if (object === null) return [`${label} is gone`];
      return changedFields(original.kind ?? "", original, object).length === 0
        ? []
        : [`${label} has different contents than before the fault`];
    } catch (error) {
      if (!DECRYPTION_ERRORS.some((pattern) => pattern.test(messageOf(error)))) throw error;
      return [`${label} cannot be decrypted`];
    }
  });
  return { problems };
}

async function observeCredentials({ callOn, hostOf, members, nodes, pods, runningOn }: Scene): Promise<Observation> {
  let listed: readonly KubeObject[];
  try {
    listed = await pods();
  } catch (error) {
    // The error above comes only from the last member. That one may be down while another has a new CA, so ask each.
    const isRefusedBy = async (node: ClusterNode): Promise<boolean> =>
      refusesCredentials(await callOn(node)({ path: "/api" }));
    const refusals = await Promise.all(members.map(isRefusedBy));
    if (!refusals.includes(true)) throw error;

    return { reason: "kubeconfig-refused", problems: ["the old kubeconfig is not accepted"] };
  }

  const replies = await flatMapAsync(nodes, async (node) => {
    const running = await runningOn(node);
    const knownPods = [...running].filter(([uid]) => listed.some(({ metadata }) => metadata.uid === uid));
    const command = commandFromFile(TRY_TOKENS, {
      variables: {
        API_URL: `https://${currentHost(members[0]?.machine.address ?? "")}:6443/api`,
        PODS: knownPods.map(([uid, pod]) => `${uid},${pod}`).join(" "),
      },
    });

    const output = await node.run(command);
    return output.split("\n").map((line) => {
      const [status, exitCode, pod] = line.split(" ");
      const isRefused = (status === "401" && exitCode === "0") || exitCode === CURL_UNTRUSTED_SERVER;
      return { node: node.name, pod, isAccepted: status === "200", isRefused };
    });
  });

  const refusals = replies.filter(({ isRefused }) => isRefused);
  if (refusals.length === 0 && !replies.some(({ isAccepted }) => isAccepted)) {
    throw new Error("the API server answered no request that used a pod's token");
  }
  return { problems: refusals.map(({ node, pod }) => `the token of ${pod} on ${hostOf(node)} is not accepted`) };
}

function refusesCredentials({ body, status }: ApiReply): boolean {
  // We call a node by its address. A kubeconfig may use a name, for which the certificate is still valid.
  if (body === "ERR_TLS_CERT_ALTNAME_INVALID") return false;

  return status === 401 || (status === null && /CERT|SIGNATURE|ERR_SSL/.test(String(body)));
}

interface Container {
  readonly labels: Readonly<Record<string, string>>;
}

/** Asks the node's container runtime. See `Scene.runningOn`. */
export async function listRunningPods(node: ClusterNode): Promise<ReadonlyMap<string, string>> {
  const output = await node.run("crictl ps --output=json");
  const { containers } = JSON.parse(output) as { containers: Container[] };

  const pods = new Map<string, string>();
  for (const { labels } of containers) {
    const uid = labels["io.kubernetes.pod.uid"];
    // A static pod's uid is a digest of its manifest, without dashes.
    if (uid?.includes("-")) {
      pods.set(uid, `${labels["io.kubernetes.pod.namespace"]}/${labels["io.kubernetes.pod.name"]}`);
    }
  }
  return pods;
}
