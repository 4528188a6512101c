/** A password-protected image registry, like Deckhouse's. The first master pulls its images from here. */
import type { Platform, Site } from "drillbook";

/** The CNCF's registry server. */
const IMAGE = "registry:2";

/** Makes containerd read each registry's address from a file (containerd, docs/hosts.md). */
const HOSTS_PATCH = `[plugins."io.containerd.grpc.v1.cri".registry]
  config_path = "/etc/containerd/certs.d"`;

/** These credentials are not secret: the registry holds public images, and only the run's network can reach it. */
const LOGIN = "drill";
const HTPASSWD = "drill:$2b$04$drillbookdrillbookdrieJQhAtANp/iAejoZ6/XMfvkE42hYo9wW\n";
const CONFIG_DIR = "/etc/docker/registry";

export function withPrivateRegistry(base: Platform): Platform {
  return {
    ...base,
    kind: { config: { ...base.kind?.config, containerdConfigPatches: [HOSTS_PATCH] }, images: [IMAGE] },
    setup: async (site) => startRegistry(site).then(async () => base.setup(site)),
  };
}

/** Starts the registry, and pushes the first node's images to it. As in Deckhouse, all but the static pods get its login from a Secret. */
async function startRegistry(site: Site): Promise<void> {
  const config = {
    version: "0.1",
    http: { addr: ":5000" },
    storage: { filesystem: { rootdirectory: "/var/lib/registry" } },
    auth: { htpasswd: { realm: "drill", path: `${CONFIG_DIR}/htpasswd` } },
  };
  const files = { [`${CONFIG_DIR}/config.yml`]: JSON.stringify(config), [`${CONFIG_DIR}/htpasswd`]: HTPASSWD };
  const registry = `${await site.startContainer(IMAGE, files)}:5000`;
  // The images keep their names. The `server` line in hosts.toml redirects all their pulls to this registry.
  // containerd 1.7 ignores a hosts.toml that has no `[host]` table.
  const script = `until curl --silent ${registry}; do sleep 0.2; done >/dev/null
for image in $(crictl images --output=json | jq -r '.images[].repoTags[] | select(test("^(registry.k8s.io|docker.io)/"))'); do
  ctr --namespace=k8s.io images push --plain-http --user=${LOGIN}:${LOGIN} "${registry}/\${image#*/}" "$image" >/dev/null
done
mkdir -p /etc/containerd/certs.d/{registry.k8s.io,docker.io}
printf '%s\\n' 'server = "http://${registry}"' '[host]' | tee /etc/containerd/certs.d/{registry.k8s.io,docker.io}/hosts.toml
kubectl create namespace d8-system
login() {
  kubectl create secret docker-registry "$1" --namespace="$2" --docker-server="$3" --docker-username=${LOGIN} --docker-password=${LOGIN}
}
login deckhouse-registry d8-system registry.k8s.io
login k8s kube-system registry.k8s.io
login docker kube-system docker.io
for workload in $(kubectl get daemonsets,deployments --namespace=kube-system --output=name); do
  kubectl patch "$workload" --namespace=kube-system --patch='{"spec":{"template":{"spec":{"imagePullSecrets":[{"name":"k8s"},{"name":"docker"}]}}}}'
done
kubectl rollout status daemonsets,deployments --namespace=kube-system`;
  await site.node("master-0").run(script, { timeout: "5m" });
}
