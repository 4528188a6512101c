/** What kubeadm puts into the static pods by itself (cmd/kubeadm/app/phases/{controlplane,etcd}); checked against 1.34. */
import { unique } from "../../../core/index.ts";

const PKI = "/etc/kubernetes/pki";

interface Component {
  /** The name of its manifest. */
  readonly pod: string;
  /** Its place in a ClusterConfiguration. */
  readonly path: readonly string[];
  /** The flags whose values come from a node's name and address, or from other fields of the configuration. */
  readonly derivedFlags: readonly string[];
  readonly fixedFlags: readonly string[];
}

export const COMPONENTS: readonly Component[] = [
  {
    pod: "etcd",
    path: ["etcd", "local"],
    derivedFlags: [
      "advertise-client-urls",
      "data-dir",
      "initial-advertise-peer-urls",
      "initial-cluster",
      "initial-cluster-state",
      "listen-client-urls",
      "listen-peer-urls",
      "name",
    ],
    fixedFlags: [
      `cert-file=${PKI}/etcd/server.crt`,
      "client-cert-auth=true",
      "experimental-initial-corrupt-check=true",
      "experimental-watch-progress-notify-interval=5s",
      "feature-gates=InitialCorruptCheck=true",
      `key-file=${PKI}/etcd/server.key`,
      "listen-metrics-urls=http://127.0.0.1:2381",
      `peer-cert-file=${PKI}/etcd/peer.crt`,
      "peer-client-cert-auth=true",
      `peer-key-file=${PKI}/etcd/peer.key`,
      `peer-trusted-ca-file=${PKI}/etcd/ca.crt`,
      "snapshot-count=10000",
      `trusted-ca-file=${PKI}/etcd/ca.crt`,
      "watch-progress-notify-interval=5s",
    ],
  },
  {
    pod: "kube-apiserver",
    path: ["apiServer"],
    derivedFlags: ["advertise-address", "service-cluster-ip-range"],
    fixedFlags: [
      "allow-privileged=true",
      "authorization-mode=Node,RBAC",
      `client-ca-file=${PKI}/ca.crt`,
      "enable-admission-plugins=NodeRestriction",
      "enable-bootstrap-token-auth=true",
      `etcd-cafile=${PKI}/etcd/ca.crt`,
      `etcd-certfile=${PKI}/apiserver-etcd-client.crt`,
      `etcd-keyfile=${PKI}/apiserver-etcd-client.key`,
      "etcd-servers=https://127.0.0.1:2379",
      `kubelet-client-certificate=${PKI}/apiserver-kubelet-client.crt`,
      `kubelet-client-key=${PKI}/apiserver-kubelet-client.key`,
      "kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname",
      `proxy-client-cert-file=${PKI}/front-proxy-client.crt`,
      `proxy-client-key-file=${PKI}/front-proxy-client.key`,
      "requestheader-allowed-names=front-proxy-client",
      `requestheader-client-ca-file=${PKI}/front-proxy-ca.crt`,
      "requestheader-extra-headers-prefix=X-Remote-Extra-",
      "requestheader-group-headers=X-Remote-Group",
      "requestheader-username-headers=X-Remote-User",
      "secure-port=6443",
      "service-account-issuer=https://kubernetes.default.svc.cluster.local",
      `service-account-key-file=${PKI}/sa.pub`,
      `service-account-signing-key-file=${PKI}/sa.key`,
      `tls-cert-file=${PKI}/apiserver.crt`,
      `tls-private-key-file=${PKI}/apiserver.key`,
    ],
  },
  {
    pod: "kube-controller-manager",
    path: ["controllerManager"],
    derivedFlags: ["allocate-node-cidrs", "cluster-cidr", "cluster-name", "service-cluster-ip-range"],
    fixedFlags: [
      "authentication-kubeconfig=/etc/kubernetes/controller-manager.conf",
      "authorization-kubeconfig=/etc/kubernetes/controller-manager.conf",
      "bind-address=127.0.0.1",
      `client-ca-file=${PKI}/ca.crt`,
      `cluster-signing-cert-file=${PKI}/ca.crt`,
      `cluster-signing-key-file=${PKI}/ca.key`,
      "controllers=*,bootstrapsigner,tokencleaner",
      "kubeconfig=/etc/kubernetes/controller-manager.conf",
      "leader-elect=true",
      `requestheader-client-ca-file=${PKI}/front-proxy-ca.crt`,
      `root-ca-file=${PKI}/ca.crt`,
      `service-account-private-key-file=${PKI}/sa.key`,
      "use-service-account-credentials=true",
    ],
  },
  {
    pod: "kube-scheduler",
    path: ["scheduler"],
    derivedFlags: [],
    fixedFlags: [
      "authentication-kubeconfig=/etc/kubernetes/scheduler.conf",
      "authorization-kubeconfig=/etc/kubernetes/scheduler.conf",
      "bind-address=127.0.0.1",
      "kubeconfig=/etc/kubernetes/scheduler.conf",
      "leader-elect=true",
    ],
  },
];

/** The flags whose values are never credentials: those that kubeadm sets, and lists of Kubernetes' own keywords. */
export const PUBLIC_FLAGS: readonly string[] = unique([
  ...COMPONENTS.flatMap(({ derivedFlags }) => derivedFlags),
  ...COMPONENTS.flatMap(({ fixedFlags }) => fixedFlags.map((flag) => flag.replace(/=.*/, ""))),
  "disable-admission-plugins",
  "feature-gates",
  "runtime-config",
  "tls-cipher-suites",
  "tls-min-version",
]);

/** The derived flags that come from a setting which a site cannot have, each with the values of kubeadm and kind. */
export const USUAL_VALUES: Readonly<Record<string, RegExp>> = {
  "cluster-cidr": /^10\.244\.0\.0\/16$/,
  "cluster-name": /^kubernetes$/,
  "listen-client-urls": /^https:\/\/127\.0\.0\.1:2379,https:\/\/[^,]+:2379$/,
  "listen-peer-urls": /^https:\/\/[^,]+:2380$/,
  "service-cluster-ip-range": /^10\.96\.0\.0\/1[26]$/,
};

/** The names of the volumes. Most hold the host's CA certificates. */
export const DEFAULT_VOLUMES: ReadonlySet<string> = new Set([
  "ca-certs",
  "etc-ca-certificates",
  "etc-pki",
  "etc-pki-ca-trust",
  "etc-pki-tls-certs",
  "etcd-certs",
  "etcd-data",
  "flexvolume-dir",
  "k8s-certs",
  "kubeconfig",
  "usr-local-share-ca-certificates",
  "usr-share-ca-certificates",
]);
