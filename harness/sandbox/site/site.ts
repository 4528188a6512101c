/** A site, after it was loaded and validated. */
import type { PlaybookOptions, ScriptOptions } from "../../core/index.ts";

/** The configuration of your hosts, loaded from a site directory. It includes the contents of their files. */
export interface Site {
  /** The absolute path of the site's folder. Undefined for the default machines of a platform. */
  readonly folder: string | undefined;
  /** The name of `site.yaml` in messages. */
  readonly file: string;
  readonly versions: SiteVersions;
  /** In the order of `site.yaml`. A site for `kind()` may have none. */
  readonly hosts: readonly SiteHost[];
  /** The size of etcd's database file on your hosts. It does not change how much data a drill uses. */
  readonly databaseBytes?: number | undefined;
  /** The users who log in, by name. */
  readonly users: Readonly<Record<string, SiteUser>>;
  /** Certificates to generate, in addition to those in the members' configuration. */
  readonly certificates: readonly SiteCertificate[];
  /** Whether each member's certificate is valid for all hosts. Default: only for its own. */
  readonly sharedCertificate?: boolean | undefined;
  /** Environment variables to set in every shell. */
  readonly variables: Readonly<Record<string, string>>;
  /** The names of the Debian packages for all machines, or on kind for the workstation. Default: none. */
  readonly packages?: readonly string[] | undefined;
  /** The programs, systemd units and URLs to replace with stubs. */
  readonly stubs: readonly SiteStub[];
  /**
   * The repository paths to copy to the workstation. `place` is where site.yaml lists each, as `FILE:LINE`. Default:
   * all, or none with `allowOutside`.
   */
  readonly trackedFiles?: readonly { readonly path: string; readonly place: string }[] | undefined;
  /** The absolute path of the repository on the workstation. Default: `/root/runbook`. */
  readonly repositoryPath?: string | undefined;
  /** The Python packages and collections to install for Ansible on the workstation. */
  readonly ansible?: {
    /** Requirements for pip, such as `netaddr==1.3.0`. Default: netaddr and jmespath. */
    readonly python: readonly string[] | undefined;
    /** Collections on Galaxy, each with a version or a range. Default: those of the package `ansible`. */
    readonly collections: readonly { readonly name: string; readonly version: string }[] | undefined;
  };
  /** The kubeadm configuration, used by `kind()`. Default: kubeadm's defaults. */
  readonly kubeadm?: SiteKubeadm | undefined;
  /** The absolute path of the script or playbook that runs once the cluster is up. It is inside the project. */
  readonly setup: string | undefined;
  /** The container image that the machines boot from, e.g. `debian:13`. Default: they share the host's /usr. */
  readonly baseImage?: string | undefined;
  /** The scripts and playbooks that install the cluster on blank machines, in order. Never empty. Default: none. */
  readonly install?: readonly SiteInstaller[] | undefined;
  /** The hosts that the machines may download from, e.g. `github.com` or `*.example.com`. Default: none. */
  readonly downloads?: readonly string[] | undefined;
  /** Set once `install` has run. The hosts' files, programs and versions are then those of the installed machines. */
  readonly installation?: SiteInstallation | undefined;
}

/** A script or a playbook that installs the cluster. */
export interface SiteInstaller {
  readonly form: "playbook" | "script";
  /** The absolute path of its file, which is inside the project. */
  readonly path: string;
  /** The name of its file in messages. */
  readonly file: string;
  /** Where `site.yaml` lists it, as `FILE:LINE`. */
  readonly place: string;
  /** As in `script()` or `playbook()`: `cwd` is relative to the file, and `inventory` to `cwd`. `args` has the tags. */
  readonly options: ScriptOptions & PlaybookOptions;
}

/** What a site's `install` has produced for the current command. */
export interface SiteInstallation {
  /** The absolute path of the private folder with the captured site and the machines' disks. */
  readonly folder: string;
  /** A certificate that the installer has left, and that the members accept from a client. Undefined without TLS. */
  readonly client: (SiteKeyPair & { readonly authority: string }) | undefined;
  /** The CAs of the members' certificates, if the installer has left their keys on a machine. */
  readonly authorities: readonly SiteKeyPair[];
  /** Copies of the installer's `etcdctl` and `etcdutl` on the host, by name. Run them only on a test machine. */
  readonly tools: Readonly<Record<string, string>>;
}

/** A certificate and its private key, as PEM. */
export interface SiteKeyPair {
  readonly certificate: string;
  readonly key: string;
}

export interface SiteVersions {
  readonly etcd?: string | undefined;
  readonly etcdctl?: string | undefined;
  readonly kubernetes?: string | undefined;
}

/** One machine of a site. */
export interface SiteHost {
  readonly name: string;
  /** The host's IPv4 address. If undefined, Drillbook assigns one. */
  readonly address: string | undefined;
  /** Additional names that resolve to this host. */
  readonly aliases: readonly string[];
  /** The names that the site's `install` has given the host in etcd's URLs. Drillbook does not make them resolve. */
  readonly installedNames?: readonly string[] | undefined;
  /** Whether the host is a spare, which is configured but is not a cluster member when the drill starts. */
  readonly isSpare: boolean;
  /** Its role in Kubernetes. Default: `control-plane`. */
  readonly role?: "control-plane" | "worker" | undefined;
  /** The absolute paths of the directories that are mount points. Default: none. */
  readonly mounts?: readonly string[] | undefined;
  /**
   * The absolute paths of `etcd`, `etcdctl` and `etcdutl`, by name. An empty list means that the program is absent.
   * Default for each: in /usr/local/bin, and in the directory that the unit's `ExecStart=` names.
   */
  readonly programs?: Readonly<Record<string, readonly string[]>> | undefined;
  /** Its own files, by their absolute paths on the machine. */
  readonly files: Readonly<Record<string, SiteFile>>;
  /** Where `site.yaml` lists it, as `FILE:LINE`. */
  readonly place: string;
  /** The name of its folder in messages, e.g. `site/hosts/kv-1`. */
  readonly folder: string;
}

export interface SiteFile {
  /** A string for UTF-8 files, and bytes for all others. */
  readonly content: string | Uint8Array;
  /** 0o755 or 0o644, because git only tracks the executable bit. */
  readonly mode: number;
}

export interface SiteUser {
  readonly sudo?: boolean | undefined;
  /** Whether the user gets a copy of root's ~/.kube/config, on each machine where root has one. */
  readonly kubeconfig?: boolean | undefined;
  /** Additional paths on the workstation at which to install the user's private SSH key. */
  readonly keys?: readonly string[] | undefined;
}

/** A stub, which replaces a program, systemd unit or URL. It always succeeds and does nothing. */
export interface SiteStub {
  readonly kind: "program" | "unit" | "url";
  /** A program's name or absolute path, a unit's name with its type, or a URL without its path. */
  readonly name: string;
  /** Where `site.yaml` lists it, as `FILE:LINE`. */
  readonly place: string;
}

/** The settings from a kubeadm ClusterConfiguration. */
export interface SiteKubeadm {
  /** The version without a leading `v`, e.g. `1.36.4`. */
  readonly kubernetesVersion: string | undefined;
  /** `HOST` or `HOST:PORT`. Undefined if the nodes call the control plane by its own address. */
  readonly controlPlaneEndpoint: string | undefined;
  /** etcd's data directory. */
  readonly dataDir: string | undefined;
  /** Additional subject alternative names for the API server's certificate. */
  readonly certSANs: readonly string[];
  readonly etcd: KubeadmComponent;
  readonly apiServer: KubeadmComponent;
  readonly controllerManager: KubeadmComponent;
  readonly scheduler: KubeadmComponent;
  /** The names of the other fields that are set, and the kinds of the file's other documents. */
  readonly otherFields: readonly string[];
}

export interface KubeadmComponent {
  readonly extraArgs: readonly { readonly name: string; readonly value: string }[];
  readonly extraVolumes: readonly {
    readonly name: string;
    readonly hostPath: string;
    readonly mountPath: string;
    readonly readOnly?: boolean | undefined;
    readonly pathType?: string | undefined;
  }[];
}

/** The absolute paths of a certificate, its key and its CA's certificate. */
export interface SiteCertificate {
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly ca?: string | undefined;
  /** Default: both. */
  readonly usage?: "client" | "server" | undefined;
  /** The hosts that have it, or `workstation`. Default: all machines. */
  readonly on?: readonly string[] | undefined;
}

/** Whether `site.yaml` says that the real host does not have a program, given by its name or its path. */
export function isMarkedAbsent({ programs = {} }: SiteHost, program: string): boolean {
  return Object.entries(programs).some(([name, paths]) => paths.length === 0 && `/${program}`.endsWith(`/${name}`));
}
