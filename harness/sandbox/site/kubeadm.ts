/** Reads a site's kubeadm configuration (https://kubernetes.io/docs/reference/config-api/kubeadm-config.v1beta4/). */
import { z } from "zod";
import { badInput, issuesOf, parseYaml, YAML_BOOLEAN, type YamlFile } from "../../core/index.ts";
import type { KubeadmComponent, SiteKubeadm } from "./site.ts";

/** YAML reads `dns:` without a value as an empty text. */
function section<Shape extends z.ZodRawShape>(shape: Shape) {
  return z.preprocess((value) => (value === "" || value === undefined ? {} : value), z.looseObject(shape));
}

const path = z.string().regex(/^\//, "expected an absolute path.");
const ARGUMENT = z.strictObject({ name: z.string(), value: z.string() });
/** A component's `extraArgs`. v1beta3 has a map, and v1beta4 a list. */
export const ARGUMENTS: z.ZodType<KubeadmComponent["extraArgs"]> = z.preprocess(
  (value) => (isMap(value) ? Object.entries(value).map(([name, text]) => ({ name, value: text })) : value || []),
  z.array(ARGUMENT),
);
const VOLUME = z.object({
  name: z.string(),
  hostPath: path,
  mountPath: path,
  readOnly: YAML_BOOLEAN.optional(),
  pathType: z.string().optional(),
});
const COMPONENT = { extraArgs: ARGUMENTS, extraVolumes: z.array(VOLUME).default([]) };

const CLUSTER_CONFIGURATION = z.looseObject({
  kubernetesVersion: z.string().optional(),
  controlPlaneEndpoint: z.string().optional(),
  etcd: section({
    local: section({ dataDir: path.optional(), extraArgs: ARGUMENTS }),
    external: z.never("kind runs etcd on its control planes. Drill an external one with etcd({ site }).").optional(),
  }),
  apiServer: section({ ...COMPONENT, certSANs: z.array(z.string()).default([]) }),
  controllerManager: section(COMPONENT),
  scheduler: section(COMPONENT),
});

/** kubeadm prints these defaults into every configuration, and kind keeps them. */
const DEFAULTS: Readonly<Record<string, string>> = {
  "apiServer.timeoutForControlPlane": "4m0s",
  caCertificateValidityPeriod: "87600h0m0s",
  certificateValidityPeriod: "8760h0m0s",
  certificatesDir: "/etc/kubernetes/pki",
  encryptionAlgorithm: "RSA-2048",
  imageRepository: "registry.k8s.io",
  "networking.dnsDomain": "cluster.local",
  "networking.podSubnet": "10.244.0.0/16",
  "networking.serviceSubnet": "10.96.0.0/16",
};

/**
 * @param file its name in messages.
 * @throws DrillError `usage` with the line of a mistake.
 */
export function parseKubeadm(file: string, text: string): SiteKubeadm {
  const documents = documentsOf(file, text);
  const cluster = documents.find((document) => kindOf(document) === "ClusterConfiguration");
  if (cluster === undefined) throw badInput(`${file}:1: expected a document of the kind ClusterConfiguration.`);

  const [issue] = issuesOf(CLUSTER_CONFIGURATION, cluster.value);
  if (issue !== undefined) {
    throw badInput(`${file}:${cluster.lineOf(issue.path)}: ${issue.path.join(".")}: ${issue.message}`);
  }

  const { apiVersion: _version, kind: _kind, ...config } = CLUSTER_CONFIGURATION.parse(cluster.value);
  const { apiServer, controllerManager, etcd, kubernetesVersion = "", scheduler, ...otherOfCluster } = config;
  const { certSANs, ...apiServerComponent } = apiServer;
  const { dataDir, ...etcdComponent } = etcd.local;

  const otherFields = [
    ...fieldsOf(otherOfCluster),
    ...otherFieldsOf(etcdComponent, "etcd.local"),
    ...otherFieldsOf(apiServerComponent, "apiServer"),
    ...otherFieldsOf(controllerManager, "controllerManager"),
    ...otherFieldsOf(scheduler, "scheduler"),
    ...documents.filter((document) => document !== cluster).flatMap((document) => kindOf(document) ?? []),
  ];

  return {
    kubernetesVersion: /^v?(\d+\.\d+(?:\.\d+)?)/.exec(kubernetesVersion)?.[1],
    controlPlaneEndpoint: config.controlPlaneEndpoint || undefined,
    dataDir,
    certSANs,
    etcd: { extraArgs: etcdComponent.extraArgs, extraVolumes: [] },
    apiServer: componentOf(apiServer),
    controllerManager: componentOf(controllerManager),
    scheduler: componentOf(scheduler),
    otherFields,
  };
}

/** Each document is padded, so that its lines keep their numbers. */
function documentsOf(file: string, text: string): readonly YamlFile[] {
  const documents: YamlFile[] = [];
  let linesAbove = 0;

  for (const part of text.split(/^(?=---\s)/m)) {
    documents.push(parseYaml(file, "\n".repeat(linesAbove) + part));
    linesAbove += part.split("\n").length - 1;
  }
  return documents;
}

function kindOf({ value }: YamlFile): string | undefined {
  return z.object({ kind: z.string() }).safeParse(value).data?.kind;
}

function componentOf({ extraArgs, extraVolumes }: KubeadmComponent): KubeadmComponent {
  return { extraArgs, extraVolumes };
}

function otherFieldsOf(component: Readonly<Record<string, unknown>>, name: string): readonly string[] {
  const { extraArgs: _args, extraVolumes: _volumes, ...others } = component;
  return fieldsOf(others, `${name}.`);
}

/** Names each field that has a value other than kubeadm's default, such as `networking.podSubnet`. */
function fieldsOf(fields: Readonly<Record<string, unknown>>, prefix = ""): readonly string[] {
  return Object.entries(fields).flatMap(([key, value]) => {
    const name = prefix + key;
    if (isMap(value)) return fieldsOf(value, `${name}.`);
    return String(value) === "" || value === DEFAULTS[name] ? [] : name;
  });
}

function isMap(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
