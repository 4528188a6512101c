/**
 * Looks whether Kubernetes works. Status fields come back from a backup, so each observer looks at the nodes or makes a
 * real request. It returns the problems that it sees, and throws if it cannot look.
 */
import { messageOf } from "../../core/index.ts";
import type { KubernetesCheckId } from "../../ledger/index.ts";
import type { ClusterNode } from "../../store/index.ts";
import {
  ApiError,
  contentOf,
  FRESH,
  LATER,
  list,
  pathOf,
  RETIRED,
  SCALED,
  send,
  SHOP,
  type App,
  type Call,
  type KubeObject,
} from "./application.ts";

/** The cluster during one round of observations. */
export interface Scene {
  /** The members' nodes, and the workers. */
  readonly nodes: readonly ClusterNode[];
  readonly members: readonly ClusterNode[];
  /** The nodes that have left the control plane. They may be gone, or may still get pods. */
  readonly formerMembers: readonly ClusterNode[];
  /** Calls any API server that answers. */
  readonly call: Call;
  callOn(node: ClusterNode): Call;
  /** The API's pods. */
  pods(): Promise<readonly KubeObject[]>;
  /** The pods that have a running container on the node, by uid, as NAMESPACE/NAME. Static pods are left out. */
  runningOn(node: ClusterNode): Promise<ReadonlyMap<string, string>>;
  /** The applications that must have a Service. The others may have been forgotten. */
  readonly required: readonly App[];
  /** The last known address of each Service, by path. */
  readonly addresses: Map<string, string>;
  readonly contents: ReadonlyMap<string, string>;
  /** Each node's last renewal when its lease was first read after the recovery. */
  readonly firstRenewals: Map<string, string>;
}

type Observer = (scene: Scene) => Promise<readonly string[]>;

const flatMapAsync = async <T>(items: readonly T[], look: (item: T) => Promise<readonly string[]>): Promise<string[]> =>
  (await Promise.all(items.map(look))).flat();

export const OBSERVERS: Readonly<Record<KubernetesCheckId, Observer>> = {
  "new-pods-run": async ({ call, formerMembers, nodes, pods, runningOn }) => {
    const [listed, running] = await Promise.all([pods(), Promise.all(nodes.map(runningOn))]);
    const isOf = ({ name }: App, pod: string): boolean => pod.includes(`${name}-`);
    const problems = nodes.flatMap(({ name: node }, index) => {
      if (running[index]?.values().some((pod) => isOf(FRESH, pod)) === true) return [];
      const isScheduled = listed.some(({ metadata, spec }) => isOf(FRESH, metadata.name) && spec?.nodeName === node);
      return isScheduled ? `${node} starts no pods` : `no new pod is scheduled to ${node}`;
    });
    const scaled = listed.filter(({ metadata }) => isOf(SCALED, metadata.name));
    const started = scaled.filter(({ status }) => status?.containerStatuses?.some(({ state }) => state.running));
    const others = formerMembers.filter(({ name }) => started.some(({ spec }) => spec?.nodeName === name));
    running.push(...(await Promise.all(others.map(runningOn))));
    if (running.some((own) => own.values().some((pod) => isOf(SCALED, pod)))) return problems;
    const cordoned = (await list(call, "/api/v1/nodes")).filter(({ spec }) => spec?.unschedulable === true);
    const reasons = [
      ...scaled.flatMap(({ spec }) => (spec?.nodeName ? `, and its pod does not run on ${spec.nodeName}` : [])),
      ...cordoned.map(({ metadata }) => `, and ${metadata.name} is cordoned`),
    ];
    return [...problems, `a Deployment does not scale${reasons.join("")}`];
  },

  "services-routed": async ({ addresses, call, nodes, required }) => {
    const listed = new Set<string>();
    for (const { metadata, spec } of await list(call, pathOf("services"))) {
      listed.add(pathOf("services", metadata));
      addresses.set(pathOf("services", metadata), spec?.clusterIP ?? "");
    }
    const dns = addresses.get(pathOf("services", { namespace: "kube-system", name: "kube-dns" }));
    const apps = [...new Set([...required, RETIRED, LATER])];
    const ask = (app: App): string => String.raw`{
      ip=$(timeout 1 busybox nslookup -type=a ${app.name}.${app.namespace}.svc.cluster.local ${dns} | awk '/^Name/ { getline; print $2; exit }')
      echo "${app.name},$ip,$(curl -sm1 http://${addresses.get(pathOf("services", app)) ?? "0.0.0.0:1"}/healthz || true)"; } &`;
    return flatMapAsync(nodes, async (node) => {
      const output = await node.run(`${apps.map(ask).join("\n")}\nwait`);
      return apps.flatMap((app) => {
        const [, ip = "", body = ""] = new RegExp(`^${app.name},(.*),(.*)`, "m").exec(output) ?? [];
        const path = pathOf("services", app);
        const label = app === FRESH ? "a new Service" : `the Service ${app.namespace}/${app.name}`;
        if (!listed.has(path) && !required.includes(app))
          return ip === "" && body !== app.name ? [] : `${label} is gone from the API, and ${node.name} still finds it`;
        if (body !== app.name) return `${label} does not answer from ${node.name}`;
        return ip === addresses.get(path) ? [] : `the name of ${label} does not resolve from ${node.name}`;
      });
    });
  },

  "pods-match-api": async ({ nodes, pods, runningOn }) =>
    flatMapAsync(nodes, async (node) => {
      const [all, running] = await Promise.all([pods(), runningOn(node)]);
      const listed = all.filter(
        ({ metadata, spec }) => spec?.nodeName === node.name && !metadata.annotations?.["kubernetes.io/config.mirror"],
      );
      const missing = listed.filter(
        ({ metadata, status }) =>
          !metadata.deletionTimestamp &&
          !running.has(metadata.uid) &&
          status?.containerStatuses?.some(({ state }) => state.running),
      );
      const forgotten = [...running].filter(([uid]) => listed.every(({ metadata }) => metadata.uid !== uid));
      return [
        ...missing.map(
          ({ metadata }) =>
            `${node.name} does not run ${metadata.namespace}/${metadata.name}, which it shows as Running`,
        ),
        ...forgotten.map(([, pod]) => `${node.name} still runs ${pod}, which it has forgotten`),
      ];
    }),

  "node-leases-renewed": async ({ call, firstRenewals, nodes }) =>
    flatMapAsync(nodes, async ({ name }) => {
      const lease = await send(call, { path: pathOf("leases", { namespace: "kube-node-lease", name }) });
      const renewal = lease?.spec?.renewTime ?? "";
      if (!firstRenewals.has(name)) firstRenewals.set(name, renewal);
      return renewal === firstRenewals.get(name) ? [`the kubelet on ${name} does not renew its lease`] : [];
    }),

  // Since 1.31 a consistent list may come from the cache too (KEP-2340). Only a read of one object always goes to etcd.
  "api-caches-current": async ({ callOn, members }) =>
    flatMapAsync(members, async (node) => {
      const cached = await list(callOn(node), `${pathOf("configmaps")}?resourceVersion=0`);
      return flatMapAsync([SHOP, RETIRED, LATER, FRESH], async (app) => {
        const path = pathOf("configmaps", app);
        const stored = await send(callOn(node), { path });
        const copy = cached.find(({ metadata }) => pathOf("configmaps", metadata) === path);
        if (copy?.metadata.resourceVersion === stored?.metadata.resourceVersion) return [];
        return [
          `the cache of the API server on ${node.name} differs from etcd (ConfigMap ${app.namespace}/${app.name})`,
        ];
      });
    }),

  "objects-intact": async ({ call, contents }) =>
    flatMapAsync([...contents], async ([path, content]) => {
      const [namespace, resource = "", name] = path.split("/").slice(-3);
      const label = `the ${resource.slice(0, -1)} ${namespace}/${name}`;
      try {
        const object = await send(call, { path });
        return object === null
          ? [`${label} is gone`]
          : contentOf(object) === content
            ? []
            : [`${label} has other contents`];
      } catch (error) {
        // These words are the API server's if no key fits (apiserver, pkg/storage/value).
        if (!/transform|decrypt|no matching (?:key|prefix)|key .* not found/.test(messageOf(error))) throw error;
        return [`${label} cannot be decrypted`];
      }
    }),

  "credentials-accepted": async ({ members, nodes, pods, runningOn }) => {
    const listed = await pods().catch((error: unknown) => {
      const { body, status } = error instanceof ApiError ? error.reply : { body: "", status: 0 };
      if (status === 401 || (status === null && /CERT|SIGNATURE|ERR_SSL/.test(String(body)))) return null;
      throw error;
    });
    if (listed === null) return ["the old kubeconfig is not accepted"];
    const answers = await flatMapAsync(nodes, async (node) => {
      const uids = [...(await runningOn(node))].filter(([uid]) => listed.some(({ metadata }) => metadata.uid === uid));
      const ask = ([uid, pod]: [string, string]): string => String.raw`
        for folder in /var/lib/kubelet/pods/${uid}/volumes/kubernetes.io~projected/kube-api-access-*; do
          [ ! -e "$folder/token" ] || curl -so /dev/null -m2 --cacert "$folder/ca.crt" -H "Authorization: Bearer $(cat "$folder/token")" \
            -w '%{http_code} %{exitcode} ${pod} on ${node.name}\n' https://${members[0]?.machine.address}:6443/api || true
        done`;
      return (await node.run(`:${uids.map(ask).join("")}`)).match(/.+/g) ?? [];
    });
    // curl exits with 60 if the pod's CA does not sign the server's certificate.
    const refusals = answers.flatMap((answer) => /^(?:401 0|000 60) (.+)/.exec(answer)?.[1] ?? []);
    if (refusals.length === 0 && !answers.some((answer) => answer.startsWith("200 ")))
      throw new Error("no pod's token got a reply");
    return refusals.map((pod) => `the token of ${pod} is not accepted`);
  },
};

interface Container {
  readonly labels: Readonly<Record<string, string>>;
}

/** Asks the node's container runtime. See `Scene.runningOn`. */
export async function listRunningPods(node: ClusterNode): Promise<ReadonlyMap<string, string>> {
  const { containers } = JSON.parse(await node.run("crictl ps --output=json 2>/dev/null")) as {
    containers: Container[];
  };
  const pods = containers.map(({ labels }) => {
    const [uid = "", namespace, name] = ["uid", "namespace", "name"].map(
      (field) => labels[`io.kubernetes.pod.${field}`],
    );
    return [uid, `${namespace}/${name}`] as const;
  });
  // A static pod's uid is a digest of its manifest, without dashes.
  return new Map(pods.filter(([uid]) => uid.includes("-")));
}
