/** Every program that a drill may need: its sources, and how to read its version. */
import { etcdGroupAt } from "./etcd-3.4.ts";
import type { GoBuild, OfficialRelease, ProgramGroup, ProgramSpec } from "./program.ts";

// Each release's addresses are from the project's install instructions. The digests of etcd, kubectl and crictl are
// those in Kubespray's checksums.yml; those of kind, k6 and kubectl 1.37 are as other public projects pin them.

/** etcd and its tools, from 3.5 on. harness/sandbox/programs/pins/etcd/go.mod pins the default version. */
export const ETCD: ProgramGroup = {
  name: "etcd",
  programs: [
    {
      name: "etcd",
      goPackage: "go.etcd.io/etcd/server/v3",
      versionArguments: ["--version"],
      versionPattern: /^etcd Version: (\S+)$/m,
    },
    ...["etcdctl", "etcdutl"].map((name) => ({
      name,
      goPackage: `go.etcd.io/etcd/${name}/v3`,
      versionArguments: ["version"],
      versionPattern: new RegExp(`^${name} version: (\\S+)$`, "m"),
    })),
  ],
  minimum: { version: "3.5", reason: "etcdutl, which restores snapshots, does not exist before it" },
  at: etcdGroupAt,
  sources: ["release", "go", "path", "debian"],
  isOptional: false,
  release: {
    url: (version, arch) =>
      `https://github.com/etcd-io/etcd/releases/download/v${version}/etcd-v${version}-linux-${arch}.tar.gz`,
    checksumsUrl: (url) => new URL("SHA256SUMS", url).href,
    sha256: {
      "3.6.14": {
        amd64: "ffe840ff9295808e88cce2794a18a5ac87f12a5203c8314d0bf6aa119b41bac5",
        arm64: "fa1b80565ee6fc2df1ae6f57a508b221f3ecc7d591c317c581cd8281b0842b3e",
      },
      "3.5.21": {
        amd64: "adddda4b06718e68671ffabff2f8cee48488ba61ad82900e639d108f2148501c",
        arm64: "95bf6918623a097c0385b96f139d90248614485e781ec9bee4768dbb6c79c53f",
      },
    },
  },
  go: { module: "go.etcd.io/etcd/server/v3", buildTime: "1-2 minutes", buildsUnpinned: true },
  debian: {
    release: "trixie",
    reason: "its etcd (3.5.16) has etcdutl, and its programs run on Debian 12 as they are",
    packages: ["etcd-server", "etcd-client"],
    libraries: [],
  },
};

/** go-dqlite's demo server and SQL shell. Neither reports a version, so their Debian package's version is used. */
export const DQLITE: ProgramGroup = {
  name: "dqlite",
  programs: ["dqlite-demo", "dqlite"].map((name) => ({ name, versionArguments: ["--help"] })),
  minimum: { version: "1.18", reason: "the drills depend on that library's behaviour" },
  // Never from PATH: the programs' version does not tell which library they load.
  sources: ["debian"],
  isOptional: true,
  debian: {
    release: "trixie",
    reason: "it has dqlite 1.18, as MicroK8s does; with its own libc, it runs on any Linux",
    packages: ["go-dqlite"],
    libraries: ["libdqlite0", "libuv1t64", "libsqlite3-0", "liblz4-1", "libxxhash0", "libc6"],
  },
};

/** kine (etcd's API on SQL) with an embedded dqlite member, like MicroK8s' k8s-dqlite (harness/sandbox/programs/pins/kine). */
const KINE: ProgramGroup = {
  name: "kine",
  title: "MicroK8s model",
  programs: [
    {
      name: "kine-dqlite",
      goPackage: "drillbook.invalid/programs/kine-dqlite",
      versionArguments: ["--version"],
      versionPattern: /^kine (\S+)$/m,
    },
  ],
  minimum: { version: "0.17", reason: "older versions have not been tested" },
  sources: ["go"],
  isOptional: true,
  go: {
    module: "github.com/k3s-io/kine",
    buildTime: "2 minutes",
    linkerFlags: (version) => [`-X=main.version=${version}`],
    cgo: {
      // The same Debian release as for `dqlite-demo` above, so that both use the same version of dqlite.
      release: "trixie",
      packages: ["libdqlite-dev", "libsqlite3-dev", "libuv1-dev", "liblz4-dev", "libxxhash-dev"],
      staticLibraries: ["dqlite", "sqlite3", "uv", "lz4", "xxhash"],
      // These bindings still ask for libraft, which has become a part of libdqlite. They use one constant of it.
      files: { "libraft.a": "!<arch>\n", "raft.h": "#define RAFT_NOCONNECTION 16\n" },
      // Without this Go build tag, go-sqlite3 links its own copy of SQLite in addition to Debian's.
      tags: "libsqlite3",
    },
  },
};

const KUBERNETES_RELEASE: OfficialRelease = {
  // The default of microk8s() and rke(), which are tested only on 1.34. A drill on kind always names its version.
  version: "1.34.4",
  url: (version, arch, program) => `https://dl.k8s.io/release/v${version}/bin/linux/${arch}/${program}`,
  checksumsUrl: (url) => `${url}.sha256`,
};

const KUBERNETES_BUILD: GoBuild = {
  pins: "kubernetes",
  module: "k8s.io/kubernetes",
  buildTime: "10 to 20 minutes on two cores",
  // Without these linker flags, the programs report no version.
  linkerFlags: (version) => {
    const [major = "", minor = ""] = version.split(".");
    const values = { gitVersion: `v${version}`, gitMajor: major, gitMinor: minor, gitTreeState: "archive" };
    // Set the version in the same Go packages as Kubernetes' own build does (hack/lib/version.sh).
    return ["k8s.io/component-base/version", "k8s.io/client-go/pkg/version"].flatMap((name) =>
      Object.entries(values).map(([variable, value]) => `-X=${name}.${variable}=${value}`),
    );
  },
};

/** The programs of Kubernetes' nodes. harness/sandbox/programs/pins/kubernetes pins the versions that Go builds. */
export const KUBERNETES: ProgramGroup = {
  name: "kubernetes",
  programs: [
    ...["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "kubelet"].map((name) =>
      kubernetesProgram(name, ["--version"], /^Kubernetes v(\S+)$/m),
    ),
    kubernetesProgram("kubeadm", ["version", "--output=short"], /\bv(\S+)$/m),
  ],
  minimum: { version: "1.34", reason: "older versions have not been tested" },
  sources: ["release", "conda", "go"],
  isOptional: true,
  release: KUBERNETES_RELEASE,
  conda: {
    version: "1.34.3",
    sha256: {
      "kubernetes-server": "631a0431adb3dde7c9599b4dc0f8b8b2c53d2c7bb3b1dc558f66adef0024c907",
      "kubernetes-node": "d1f62e267993e810823d9feecd9937b0295115d285a703e345630a9df4131c16",
    },
  },
  go: KUBERNETES_BUILD,
};

/** kubectl stands alone, because the drills on kind need no other program of Kubernetes on the host. */
const KUBECTL: ProgramGroup = {
  ...KUBERNETES,
  name: "kubectl",
  follows: "kubernetes",
  programs: [kubernetesProgram("kubectl", ["version", "--client"], /^Client Version: v(\S+)$/m)],
  release: {
    ...KUBERNETES_RELEASE,
    sha256: {
      "1.37.2": { amd64: "c04487523e7aa7d1493f7808174c899db93d7a9cf57531420cd76b9bd415f8f4" },
      "1.34.4": {
        amd64: "d50c359d95e0841eaad08ddc27c7be37cba8fdccfba5c8e2ded65e121ff112db",
        arm64: "5b982c0644ab1e27780246b9085a5886651b4a7ed86243acbb2bacc1bea01dda",
      },
    },
  },
  conda: {
    version: "1.34.3",
    sha256: { "kubernetes-client": "1d64241b9bc5bd6513094543b98e19ce80918b9df392cee6e001aebaafadcc8e" },
  },
};

function kubernetesProgram(name: string, versionArguments: readonly string[], versionPattern: RegExp): ProgramSpec {
  return { name, goPackage: `k8s.io/kubernetes/cmd/${name}`, versionArguments, versionPattern };
}

/** kind, which runs Kubernetes nodes as Docker containers (https://kind.sigs.k8s.io). */
const KIND: ProgramGroup = {
  name: "kind",
  programs: [
    { name: "kind", goPackage: "sigs.k8s.io/kind", versionArguments: ["version"], versionPattern: /^kind v(\S+)/m },
  ],
  minimum: { version: "0.33", reason: "older ones cannot start Kubernetes 1.37" },
  sources: ["release", "go", "path"],
  isOptional: true,
  release: {
    url: (version, arch) => `https://kind.sigs.k8s.io/dl/v${version}/kind-linux-${arch}`,
    checksumsUrl: (url) => `${url}.sha256sum`,
    sha256: {
      "0.33.0": {
        amd64: "aee6151561422756b764a4ae28e7f44cda5af5a9eead3cc9985112b1de8d8e0d",
        arm64: "20022bee6cfcd5086cb7234d218e3454e6090022f2a8f55d1fa7fcf42c3867a2",
      },
    },
  },
  go: { module: "sigs.k8s.io/kind", buildTime: "10 seconds" },
};

/** crictl, the CLI for a Kubernetes node's container runtime (https://github.com/kubernetes-sigs/cri-tools). */
const CRICTL: ProgramGroup = {
  name: "crictl",
  programs: [
    {
      name: "crictl",
      goPackage: "sigs.k8s.io/cri-tools/cmd/crictl",
      versionArguments: ["--version"],
      versionPattern: /^crictl version v?(\S+)/m,
    },
  ],
  minimum: { version: "1.34", reason: "older versions have not been tested" },
  sources: ["release", "go", "path"],
  isOptional: true,
  release: {
    url: (version, arch) =>
      `https://github.com/kubernetes-sigs/cri-tools/releases/download/v${version}/crictl-v${version}-linux-${arch}.tar.gz`,
    checksumsUrl: (url) => `${url}.sha256`,
    sha256: {
      "1.34.0": {
        amd64: "a8ff2a3edb37a98daf3aba7c3b284fe0aa5bff24166d896ab9ef64c8913c9f51",
        arm64: "c31d252e203df5f4cf37f314bd3092eb79087e791631c1e607087c74b6d0423f",
      },
    },
  },
  go: {
    module: "sigs.k8s.io/cri-tools",
    buildTime: "2 minutes",
    linkerFlags: (version) => [`-X=sigs.k8s.io/cri-tools/pkg/version.Version=${version}`],
  },
};

/** Gardener's etcd operator, and a stand-in for the containers in its etcd pods (harness/sandbox/programs/pins/etcd-druid). */
const DRUID: ProgramGroup = {
  name: "etcd-druid",
  programs: [
    { name: "etcd-druid", goPackage: "github.com/gardener/etcd-druid", versionArguments: [] },
    { name: "druid-stand-in", goPackage: "drillbook.invalid/programs/druid-stand-in", versionArguments: [] },
  ],
  minimum: { version: "0.25", reason: "older versions have not been tested" },
  sources: ["go"],
  isOptional: true,
  go: { module: "github.com/gardener/etcd-druid", buildTime: "3 minutes", assets: "charts/druid" },
};

/** The load generator (https://k6.io). Only drills with a k6 script and the benchmark need it. */
const K6: ProgramGroup = {
  name: "k6",
  programs: [{ name: "k6", goPackage: "go.k6.io/k6", versionArguments: ["version"], versionPattern: /^k6 v(\S+)/m }],
  minimum: { version: "1.0", reason: "scripts are written for it" },
  sources: ["release", "conda", "go", "path"],
  release: {
    url: (version, arch) =>
      `https://github.com/grafana/k6/releases/download/v${version}/k6-v${version}-linux-${arch}.tar.gz`,
    checksumsUrl: (url, version) => new URL(`k6-v${version}-checksums.txt`, url).href,
    sha256: { "1.8.1": { amd64: "b02cd649a0e391576909502e9b7760d3fb9e1fd14d179e3da18ee4a185f4c583" } },
  },
  conda: { version: "1.2.3", sha256: { k6: "ffc500c445c26afabeb83b708b39685fb6057748c2514f619807c089d2dbcdf7" } },
  isOptional: true,
  go: { module: "go.k6.io/k6", buildTime: "2-3 minutes" },
};

/** An S3 server and client (https://rclone.org), for `withBucket`. Its releases are zip files, which no source opens. */
const RCLONE: ProgramGroup = {
  name: "rclone",
  programs: [
    {
      name: "rclone",
      goPackage: "drillbook.invalid/programs/rclone",
      versionArguments: ["version"],
      versionPattern: /^rclone v([\d.]+)/m,
    },
  ],
  minimum: { version: "1.65", reason: "older ones cannot serve S3" },
  sources: ["conda", "path", "go"],
  go: { module: "github.com/rclone/rclone", buildTime: "3 minutes" },
  conda: { version: "1.73.3", sha256: { rclone: "62d4238a154f04d6c925a80912dc4c7622e7366c8395f6ed819466c99c778dd1" } },
  isOptional: true,
};

/** MinIO's client. It is never taken from PATH, where `mc` is mostly Midnight Commander. */
const MC: ProgramGroup = {
  name: "mc",
  programs: [
    {
      name: "mc",
      goPackage: "github.com/minio/mc",
      versionArguments: ["--version"],
      versionPattern: /^mc version (\S+)/m,
    },
  ],
  minimum: { version: "0", reason: "its versions are dates" },
  sources: ["conda", "go"],
  go: {
    module: "github.com/minio/mc",
    buildTime: "2 minutes",
    linkerFlags: (version) => [`-X=github.com/minio/mc/cmd.ReleaseTag=${version}`],
  },
  conda: {
    version: "2025.08.13.08.35.41",
    sha256: { "minio-client": "5dc8fdb7306c97d7243328350cc43b44a7f4e1c08b3d0bf22df18d3adb476c39" },
  },
  isOptional: true,
};

const VELERO_MODULE = "github.com/vmware-tanzu/velero";

export const VELERO_BUILD: GoBuild = {
  pins: "velero",
  module: VELERO_MODULE,
  buildTime: "6 minutes on two cores",
  // `velero install` takes the tag of its image from this version.
  linkerFlags: (version) => [`-X=${VELERO_MODULE}/pkg/buildinfo.Version=v${version}`],
};

/** Velero's CLI, which is also its server (https://velero.io). The names of its files are from its .goreleaser.yml. */
export const VELERO: ProgramGroup = {
  name: "velero",
  programs: [
    {
      name: "velero",
      goPackage: `${VELERO_MODULE}/cmd/velero`,
      versionArguments: ["version", "--client-only"],
      versionPattern: /Version: v(\S+)/,
    },
  ],
  minimum: { version: "1.10", reason: "older ones have no node agent" },
  // Never from PATH: its version decides which image the cluster needs.
  sources: ["release", "go"],
  isOptional: true,
  release: {
    url: (version, arch) =>
      `https://${VELERO_MODULE}/releases/download/v${version}/velero-v${version}-linux-${arch}.tar.gz`,
    checksumsUrl: (url) => new URL("CHECKSUM", url).href,
  },
  go: VELERO_BUILD,
};

const HELM_VERSION = "4.2.0";

/** Helm (https://helm.sh). */
const HELM: ProgramGroup = {
  name: "helm",
  programs: [{ name: "helm", versionArguments: ["version", "--short"], versionPattern: /^v?([\d.]+)/m }],
  minimum: { version: "3.0", reason: "older ones need Tiller" },
  sources: ["release", "conda", "path"],
  isOptional: true,
  release: {
    version: HELM_VERSION,
    url: (version, arch) => `https://get.helm.sh/helm-v${version}-linux-${arch}.tar.gz`,
    checksumsUrl: (url) => `${url}.sha256sum`,
  },
  conda: {
    version: HELM_VERSION,
    sha256: { "kubernetes-helm": "3ffe57d53a8e727ac8c896efad0c2cd334bda2aa9d79332a0b63beccbbff693b" },
  },
};

/** The AWS CLI. Only version 1 is on PyPI. */
const AWS: ProgramGroup = {
  name: "aws",
  programs: [{ name: "aws", versionArguments: ["--version"], versionPattern: /^aws-cli\/(\S+)/m }],
  minimum: { version: "1.29", reason: "older ones read no endpoint_url from their settings" },
  sources: ["pypi"],
  isOptional: true,
  pypi: { name: "awscli", range: ">=1.29,<2", module: "awscli" },
};

/** Ansible, for playbooks. 2.19 has changed how templates work, and refuses many older playbooks. */
const ANSIBLE: ProgramGroup = {
  name: "ansible",
  programs: [{ name: "ansible-playbook", versionArguments: ["--version"], versionPattern: /\[core (\S+)\]/ }],
  minimum: { version: "2.14", reason: "older ones do not run on today's Python" },
  sources: ["pypi"],
  isOptional: true,
  pypi: { name: "ansible-core", range: ">=2.14,<2.19", module: "ansible.cli.playbook" },
};

/** OpenSSH's server, which every machine of a run has. */
const OPENSSH: ProgramGroup = {
  name: "openssh",
  // Before 9.2, as on Ubuntu 22.04, sshd has no -V.
  programs: [{ name: "sshd", versionArguments: ["-V"], versionPattern: /^OpenSSH_([\d.]+)/m, hasVersionInUsage: true }],
  minimum: { version: "8.0", reason: "older versions do not support SetEnv" },
  sources: ["path", "debian"],
  isOptional: false,
  debian: {
    reason: "it must fit the host's libraries",
    packages: [],
    libraries: ["openssh-server", "libwrap0"],
    librariesOf: { trixie: ["libwtmpdb0"], other: ["libssl3", "libnsl2", "libtirpc3"] },
  },
};

/** sudo, which every machine has. A copy cannot run on the host, so it is never asked for its version. */
const SUDO: ProgramGroup = {
  name: "sudo",
  programs: [{ name: "sudo", versionArguments: [] }],
  minimum: { version: "1.9", reason: "older ones have no audit plugin" },
  // Always use a copy. sudo insists that root owns its files, and an ordinary user's machine has another root.
  sources: ["host", "debian"],
  isOptional: false,
  debian: {
    reason: "it must fit the host's libraries",
    packages: [],
    libraries: ["sudo"],
    librariesOf: { other: ["libapparmor1"] },
  },
};

/** The daemon of each machine's own D-Bus. */
const DBUS: ProgramGroup = {
  name: "dbus",
  programs: [{ name: "dbus-daemon", versionArguments: ["--version"], versionPattern: /Bus Daemon ([\d.]+)/ }],
  minimum: { version: "1.12", reason: "older versions have not been tested" },
  sources: ["path", "debian"],
  isOptional: false,
  debian: {
    reason: "it must fit the host's libraries",
    packages: [],
    libraries: ["dbus-daemon", "libdbus-1-3", "libexpat1", "libapparmor1"],
  },
};

/** `vi` and `less` for the user's shell. It is linked statically, so it runs on every machine. */
const BUSYBOX: ProgramGroup = {
  name: "busybox",
  programs: [{ name: "busybox", versionArguments: ["--help"], versionPattern: /^BusyBox v([\d.]+)/ }],
  minimum: { version: "1.35", reason: "older versions have not been tested" },
  sources: ["debian"],
  isOptional: true,
  debian: { release: "trixie", reason: "it needs no library", packages: ["busybox-static"], libraries: [] },
};

/** The tools for SquashFS, the format of a snap. */
const SQUASHFS: ProgramGroup = {
  name: "squashfs-tools",
  programs: ["unsquashfs", "mksquashfs"].map((name) => ({ name, versionArguments: ["-help"] })),
  minimum: { version: "4.5.1", reason: "with older ones, an archive can write outside its directory (CVE-2021-41072)" },
  // Never from PATH: Ubuntu 22.04 has 4.5, and a distribution may build them without the compression of a snap.
  sources: ["debian"],
  isOptional: true,
  debian: {
    release: "bookworm",
    reason: "its programs run on most distributions",
    packages: ["squashfs-tools"],
    libraries: ["liblzo2-2", "liblz4-1"],
  },
};

/** All external programs that Drillbook can provide, grouped by project. */
export const PROGRAM_GROUPS: readonly ProgramGroup[] = [
  ETCD,
  DQLITE,
  KINE,
  KUBERNETES,
  KUBECTL,
  KIND,
  CRICTL,
  DRUID,
  K6,
  RCLONE,
  MC,
  VELERO,
  HELM,
  AWS,
  ANSIBLE,
  OPENSSH,
  SUDO,
  DBUS,
  BUSYBOX,
  SQUASHFS,
];
