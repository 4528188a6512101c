/** The schema of `site.yaml`. */
import { z } from "zod";
import { PLAYBOOK_OPTION_SCHEMAS, SCRIPT_OPTION_SCHEMAS, WHOLE_VERSION, YAML_BOOLEAN } from "../../core/index.ts";

/** Every drill has machines of these names. */
export const BUILT_IN_HOST_NAMES: readonly string[] = ["workstation", "localhost"];

const text = z.string().trim().min(1);
const hostName = z
  .string()
  .regex(/^[a-z\d][a-z\d.-]{0,62}$/, "expected a name such as node-1, in lower case.")
  // Hosts are looked up by name in plain objects, which all inherit `constructor`.
  .refine((name) => !(name in Object.prototype), "is a reserved name.");
const alias = z.string().regex(/^[a-z\d][a-z\d.-]{0,252}$/i, "expected a host name such as kv-1.example.com.");
const userName = z.string().regex(/^[a-z_][\w.-]{0,31}$/, "expected a user name such as ops.");
const variableName = z.string().regex(/^[A-Za-z_]\w*$/, "expected a name such as ETCDCTL_CACERT.");
// apt removes a package whose name is followed by a hyphen.
const packageName = z
  .string()
  .regex(/^[a-z\d][a-z\d+.-]*[a-z\d+]$/, "expected the name of a Debian package, without a version, such as git.");
const wholeVersion = z.string().regex(WHOLE_VERSION, "expected a full version such as 3.5.21.");
const machinePath = z
  .string()
  .regex(/^(?:\/(?!\.\.?(?:\/|$))[\w.@+-]+)+$/, "expected an absolute path without `..`, such as /etc/kv/ca.pem.");

const BYTES_EXPECTED = "expected a number of bytes, such as 536870912.";

/** A size, which `site.yaml` and a host's answer both give as text. */
export const BYTE_COUNT: z.ZodType<number> = z.coerce
  .number(BYTES_EXPECTED)
  .int(BYTES_EXPECTED)
  .positive(BYTES_EXPECTED);

/** YAML reads `kv-1:` without a value as an empty text. */
function orEmpty<T>(schema: z.ZodType<T>): z.ZodType<T> {
  return z.preprocess((value) => (value === "" ? {} : value), schema);
}

const VERSIONS = z.strictObject({
  etcd: wholeVersion.describe("The version of etcd and its tools."),
  etcdctl: wholeVersion.describe("On kind: the version of `etcdctl` and `etcdutl`."),
  kubernetes: z
    .string()
    .regex(/^\d+\.\d+(?:\.\d+)?$/, "expected a version such as 1.34.")
    .describe("On kind: the version of Kubernetes."),
});

/** The programs whose paths a host can state. */
export const STATED_PROGRAMS = ["etcd", "etcdctl", "etcdutl"] as const;

const mountPoint = machinePath.regex(
  /^(?!\/(?:bin|dev|lib|lib64|proc|run|sbin|sys|tmp|usr|var\/run)(?:\/|$))/,
  "is a directory of the operating system, where a drill cannot mount anything. Remove it.",
);
const programPaths = z.union([z.literal("absent"), machinePath, z.array(machinePath)], {
  error: "expected an absolute path such as /usr/bin/etcdctl, a list of paths, or `absent`.",
});

const HOST = z.strictObject({
  address: z
    .ipv4("expected an IPv4 address such as 192.0.2.21.")
    .regex(/^(?!0\.|127\.|198\.18\.|2(?:2[4-9]|[3-5]\d)\.)/, "is a reserved address.")
    .describe("The host's IPv4 address. It is only used inside the drill's isolated network."),
  aliases: z.array(alias).describe("Additional names that resolve to this host."),
  mounts: z.array(mountPoint).describe("The directories that are mount points, such as etcd's data directory."),
  programs: z
    .partialRecord(z.enum(STATED_PROGRAMS), programPaths)
    .describe("Where etcd and its tools are installed: a path, a list of paths, or `absent`."),
  spare: YAML_BOOLEAN.describe(
    "Marks a spare host, which is configured for etcd but is not a cluster member when the drill starts.",
  ),
  role: z.enum(["control-plane", "worker"]).describe("On kind: its role. Default: `control-plane`."),
});

const HOSTS = z
  .record(hostName, orEmpty(HOST.partial()))
  .default({})
  .describe(
    "The machines, by host name. Put each host's files under `hosts/NAME/`, such as `hosts/kv-1/etc/default/etcd`. Optional on kind.",
  );

const USER = z.strictObject({
  sudo: YAML_BOOLEAN.describe("The user may run anything with sudo."),
  kubeconfig: YAML_BOOLEAN.describe("On kind: the user has an administrator's `~/.kube/config`."),
  keys: z
    .array(z.string().regex(/^(?:~\/)?[\w./][\w./@+-]*$/, "expected a path such as ~/.ssh/production."))
    .describe("The paths on the workstation at which commands expect the user's private key."),
});

const CERTIFICATE = z
  .strictObject({
    cert: machinePath.describe("The path of the certificate."),
    key: machinePath.describe("The path of the private key."),
    ca: machinePath.describe("The path of the CA certificate."),
    usage: z.enum(["client", "server"]).describe("Default: both."),
    on: z.array(hostName).describe("The hosts that have it, or `workstation`. Default: all machines."),
  })
  .partial()
  .refine(({ ca, cert, key }) => (cert ?? key ?? ca) !== undefined, "expected cert and key, or ca.")
  .refine(({ cert, key }) => (cert === undefined) === (key === undefined), "expected both cert and key.");

const REPOSITORY_PATH = machinePath
  .regex(/^(?!\/(?:usr(?!\/local\/)|bin|sbin|lib|dev|proc|run|sys)(?:\/|$))/, "is in a system directory.")
  .regex(/^(?!\/(?:etc|root|var)$)/, "expected a directory of its own, such as /etc/kubeasz.");

const ANSIBLE = z.strictObject({
  python: text.describe("Your requirements.txt, relative to this file. Default: netaddr and jmespath."),
  collections: text.describe("Your requirements.yml, relative to this file. Default: those of the package `ansible`."),
});

const BASE_IMAGE = z
  .string()
  .regex(/^[a-z\d][\w.:/-]*(?:@sha256:[a-f\d]{64})?$/, "expected a container image such as debian:13.");

const DOWNLOAD_HOST = z
  .string()
  .regex(
    /^(?:\*\.(?=.+\.))?[a-z\d][a-z\d-]*(?:\.[a-z\d][a-z\d-]*)*$/,
    'expected a host name in lower case, such as github.com or "*.example.com", without a scheme, port or path.',
  );

const installerFile = text.describe("The file, relative to this file.");
const installerCwd = text.describe("The working directory, relative to this file. Default: that of the installer.");

/** The schema of an entry of `install`, by the field that names its file. */
export const INSTALLER_SCHEMAS: Readonly<Record<"playbook" | "script", z.ZodType>> = {
  playbook: z
    .strictObject({ playbook: installerFile, ...PLAYBOOK_OPTION_SCHEMAS, cwd: installerCwd })
    .partial()
    .required({ playbook: true }),
  script: z
    .strictObject({ script: installerFile, ...SCRIPT_OPTION_SCHEMAS, cwd: installerCwd })
    .partial()
    .required({ script: true }),
};

const INSTALLER = z.union([INSTALLER_SCHEMAS.playbook, INSTALLER_SCHEMAS.script]);

export const SITE_SCHEMA = z
  .strictObject({
    baseImage: BASE_IMAGE.describe("The container image that the machines boot from, such as `debian:13`."),
    install: z
      .union([INSTALLER, z.array(INSTALLER)])
      .describe("Your playbook or script that installs the cluster on blank machines, or a list of them."),
    downloads: z
      .array(DOWNLOAD_HOST)
      .describe("The hosts that the machines may download from, besides the package repositories of `baseImage`."),
    versions: VERSIONS.partial().describe("The versions that the hosts run."),
    hosts: HOSTS,
    databaseBytes: BYTE_COUNT.describe("The size of etcd's database file. The verdict says if a drill used less."),
    users: z.record(userName, orEmpty(USER.partial())).describe("The users who log in, by name."),
    certificates: z
      .array(CERTIFICATE)
      .describe("Additional certificates to generate. Those in etcd's configuration are generated automatically."),
    sharedCertificate: YAML_BOOLEAN.describe(
      "Whether each member's certificate is valid for all hosts. Default: false.",
    ),
    variables: z
      .record(variableName, z.string())
      .describe("Environment variables to set in every shell, such as `ETCDCTL_CACERT`."),
    packages: z
      .array(packageName)
      .describe(
        "Debian packages for all machines, or on kind for the workstation. They are never installed on your host.",
      ),
    stubs: z
      .array(text)
      .describe("Programs, systemd units and URLs to replace with stubs, which always succeed and do nothing."),
    trackedFiles: z
      .array(text)
      .describe("The paths in your repository to copy to the workstation. Default: all, or none with `allowOutside`."),
    repositoryPath: REPOSITORY_PATH.describe("Where the workstation has your repository. Default: /root/runbook."),
    ansible: ANSIBLE.partial().describe("The Python libraries and the collections that Ansible has."),
    kubeadm: text.describe("On kind: the file with kubeadm's ClusterConfiguration, relative to this file."),
    setup: text.describe("A script or playbook that runs once the cluster is up, relative to this file."),
  })
  .partial()
  .extend({ hosts: HOSTS });

/** The content of a `site.yaml`. */
export type SiteYaml = z.infer<typeof SITE_SCHEMA>;

/** The JSON Schema that is published in docs/. */
export function siteJsonSchema(): object {
  // zod describes the parsed value, in which `hosts` always has its default.
  const { required: _required, ...schema } = z.toJSONSchema(SITE_SCHEMA);
  return schema;
}

/** Whether a host may have this name. */
export function isHostName(word: string): boolean {
  return hostName.safeParse(word).success && !BUILT_IN_HOST_NAMES.includes(word);
}

/** Whether a host may have this address. */
export function isHostAddress(word: string): boolean {
  return HOST.shape.address.safeParse(word).success;
}

/** Whether a host may have this further name. */
export function isAlias(word: string): boolean {
  return alias.safeParse(word).success;
}

/** Whether `packages` may list this name. */
export function isPackageName(word: string): boolean {
  return packageName.safeParse(word).success;
}

/** Whether a host may list this directory under `mounts`. */
export function isMountPoint(path: string): boolean {
  return mountPoint.safeParse(path).success;
}

/** Whether a shell finds the program at this path by its name. */
export function isOnDefaultPath(path: string): boolean {
  return /^(?:\/usr(?:\/local)?)?\/s?bin\//.test(path);
}
