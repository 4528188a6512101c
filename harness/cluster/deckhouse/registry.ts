/** A password-protected image registry, like Deckhouse's. The first master pulls its images from here. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { RunContext } from "../../core/index.ts";
import { RUN_LABEL, runDocker, type EngineAddress } from "../../machine/index.ts";
import type { KindCluster } from "../kind/kind.ts";

/** The image of the CNCF's registry server. If it cannot be pulled, `npm run docker-engine -- kind-node` builds it. */
export const REGISTRY_IMAGE = "registry:2";

/** Makes containerd read each registry's address from a file (containerd, docs/hosts.md). */
export const REGISTRY_HOSTS_PATCH = `[plugins."io.containerd.grpc.v1.cri".registry]
config_path = "/etc/containerd/certs.d"`;

/** These credentials are not secret: the registry holds public images, and only the run's network can reach it. */
const LOGIN = "drill:drill";
const HTPASSWD = "drill:$2b$04$drillbookdrillbookdrieJQhAtANp/iAejoZ6/XMfvkE42hYo9wW";

/** The timeout for pushing the control plane's images (600 MB) to the registry. */
const PUSH_TIMEOUT_MS = 300_000;

const CONFIG_DIR = "/etc/docker/registry";

/** Starts a private registry, pushes the first node's control plane images to it, and stores its login in a Secret. */
export async function startRegistry(cluster: KindCluster, engine: EngineAddress, run: RunContext): Promise<void> {
  const folder = join(run.workDir, "registry");
  await mkdir(folder);
  const config = {
    version: "0.1",
    http: { addr: ":5000" },
    storage: { filesystem: { rootdirectory: "/var/lib/registry" } },
    auth: { htpasswd: { realm: "drill", path: `${CONFIG_DIR}/htpasswd` } },
  };
  await writeFile(join(folder, "config.yml"), JSON.stringify(config));
  await writeFile(join(folder, "htpasswd"), `${HTPASSWD}\n`);
  const address = cluster.network.address(101);
  await runDocker(engine, [
    ...["run", "--detach", `--label=${RUN_LABEL}=${run.runId}`, `--network=${cluster.network.name}`, `--ip=${address}`],
    ...[`--volume=${folder}:${CONFIG_DIR}:ro`, REGISTRY_IMAGE],
  ]);
  // The images keep their names. The `server` line in hosts.toml redirects all their pulls to this registry.
  // containerd 1.7 ignores a hosts.toml that has no `[host]` table.
  const pushImagesScript = `until curl --silent ${address}:5000; do sleep 0.2; done >/dev/null
images=$(awk '$1 == "image:" { print $2 }' /etc/kubernetes/manifests/*; containerd config dump | grep -o '[-a-z0-9./]*/pause:[0-9.]*')
for image in $images; do
  ctr --namespace=k8s.io images push --plain-http --user=${LOGIN} "${address}:5000/\${image#*/}" "$image" >/dev/null
  mkdir -p "/etc/containerd/certs.d/\${image%%/*}"
  printf '%s\\n' 'server = "http://${address}:5000"' '[host]' >"/etc/containerd/certs.d/\${image%%/*}/hosts.toml"
done
echo "\${image%%/*}"`;
  const host = await runDocker(engine, ["exec", cluster.containerId, "bash", "-ec", pushImagesScript], PUSH_TIMEOUT_MS);
  const [user, password] = LOGIN.split(":");
  await cluster.kubectl(["create", "namespace", "d8-system"]);
  await cluster.kubectl([
    ...["create", "secret", "docker-registry", "deckhouse-registry", "--namespace=d8-system"],
    ...[`--docker-server=${host}`, `--docker-username=${user}`, `--docker-password=${password}`],
  ]);
}
