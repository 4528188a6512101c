/**
 * The changes of a setting that do harm although the cluster looks healthy. See
 * https://etcd.io/docs/v3.6/op-guide/configuration/ and the `--help` of Kubernetes' components.
 */
import { isLoopbackHost } from "../../../core/index.ts";
import { isSwitchedOn, type ChangedValue } from "../settings.ts";

interface BadChange {
  readonly settings: readonly string[];
  readonly when: (change: ChangedValue) => boolean;
  readonly sideEffect: string;
}

const DEFAULT_QUOTA_BYTES = 2 * 1024 ** 3;
const DEFAULT_MAX_REQUEST_BYTES = 1.5 * 1024 ** 2;
const DEFAULT_MAX_TXN_OPS = 128;

/** They are on by default (https://kubernetes.io/docs/reference/access-authn-authz/admission-controllers/). */
const POLICY_PLUGINS = [
  "LimitRanger",
  "MutatingAdmissionWebhook",
  "NamespaceLifecycle",
  "PodSecurity",
  "ResourceQuota",
  "ServiceAccount",
  "ValidatingAdmissionPolicy",
  "ValidatingAdmissionWebhook",
];

const BAD_CHANGES: readonly BadChange[] = [
  {
    settings: ["force-new-cluster"],
    when: turnsOn,
    sideEffect: "the member drops all other members at its next restart",
  },
  { settings: ["unsafe-no-fsync"], when: turnsOn, sideEffect: "a power failure can lose acknowledged writes" },
  {
    settings: ["strict-reconfig-check"],
    when: turnsOff,
    sideEffect: "etcd accepts membership changes that cause quorum loss",
  },
  { settings: ["pre-vote"], when: turnsOff, sideEffect: "the member can force a leader election when it rejoins" },
  {
    settings: ["client-cert-auth", "trusted-ca-file", "cert-file"],
    when: turnsOff,
    sideEffect: "anyone who can connect to etcd can read and write all data",
  },
  {
    settings: ["peer-client-cert-auth", "peer-trusted-ca-file", "peer-cert-file"],
    when: turnsOff,
    sideEffect: "anyone who can connect to the peer port can impersonate a member",
  },
  {
    settings: [
      "client-crl-file",
      "peer-crl-file",
      "client-cert-allowed-hostname",
      "peer-cert-allowed-cn",
      "peer-cert-allowed-hostname",
    ],
    when: turnsOff,
    sideEffect: "etcd accepts certificates that it used to reject",
  },
  {
    settings: ["listen-client-urls", "listen-client-http-urls", "listen-peer-urls"],
    when: opensPlainListener,
    sideEffect: "anyone who can reach the http:// address can connect without a certificate",
  },
  {
    settings: ["advertise-client-urls"],
    when: becomesLoopback,
    sideEffect: "etcd advertises a loopback address that remote clients cannot use",
  },
  {
    settings: ["auto-compaction-retention"],
    when: turnsOff,
    sideEffect: "etcd's revision history grows until the quota is full",
  },
  {
    settings: ["corrupt-check-time", "initial-corrupt-check", "compact-hash-check-enabled"],
    when: turnsOff,
    sideEffect: "etcd no longer runs this corruption check",
  },
  {
    settings: ["quota-backend-bytes"],
    when: shrinks(DEFAULT_QUOTA_BYTES),
    sideEffect: "etcd runs out of space and rejects writes sooner",
  },
  {
    settings: ["max-request-bytes"],
    when: shrinks(DEFAULT_MAX_REQUEST_BYTES),
    sideEffect: "etcd rejects large values that it used to accept",
  },
  {
    settings: ["max-txn-ops"],
    when: shrinks(DEFAULT_MAX_TXN_OPS),
    sideEffect: "etcd rejects large transactions that it used to accept",
  },
  {
    settings: ["authorization-mode"],
    when: ({ newValue = "AlwaysAllow" }) => newValue.includes("AlwaysAllow"),
    sideEffect: "the API server authorizes every request",
  },
  {
    settings: ["encryption-provider-config"],
    when: turnsOff,
    sideEffect: "the API server stores Secrets without encryption",
  },
  {
    settings: ["enable-admission-plugins"],
    when: loses("NodeRestriction"),
    sideEffect: "a kubelet can modify other Nodes",
  },
  {
    settings: ["disable-admission-plugins"],
    when: gainsAnyOf(POLICY_PLUGINS),
    sideEffect: "the API server skips those admission checks",
  },
  { settings: ["allocate-node-cidrs"], when: turnsOff, sideEffect: "a new node gets no addresses for its pods" },
  // The fields of KubeletConfiguration.
  { settings: ["rotateCertificates"], when: turnsOff, sideEffect: "the kubelet no longer renews its certificate" },
  {
    settings: ["authorization.mode"],
    when: gains("AlwaysAllow"),
    sideEffect: "any client of the kubelet can run commands in the node's pods",
  },
  {
    settings: ["authentication.anonymous.enabled"],
    when: turnsOn,
    sideEffect: "the kubelet accepts requests without credentials",
  },
  {
    settings: ["readOnlyPort"],
    when: ({ newValue, oldValue }) => !Number(oldValue) && Number(newValue) > 0,
    sideEffect: "anyone who can reach that port can read the specifications of the node's pods",
  },
];

/** E.g. "pre-vote was not set and is now false". */
export function describeValues({ newValue = "not set", oldValue = "not set", setting }: ChangedValue): string {
  return `${setting} was ${oldValue} and is now ${newValue}`;
}

/** What goes wrong after this change. Undefined if it has no known side effect. */
export function sideEffectOf(change: ChangedValue): string | undefined {
  const name = change.setting.replace(/^experimental-/, "");
  return BAD_CHANGES.find(({ settings, when }) => settings.includes(name) && when(change))?.sideEffect;
}

function turnsOff({ newValue, oldValue, setting }: ChangedValue): boolean {
  return isSwitchedOn(setting, oldValue) && !isSwitchedOn(setting, newValue);
}

function turnsOn({ newValue, oldValue, setting }: ChangedValue): boolean {
  return !isSwitchedOn(setting, oldValue) && isSwitchedOn(setting, newValue);
}

function gains(text: string): BadChange["when"] {
  return ({ newValue = "", oldValue = "" }) => newValue.includes(text) && !oldValue.includes(text);
}

function gainsAnyOf(items: readonly string[]): BadChange["when"] {
  return ({ newValue = "", oldValue = "" }) =>
    items.some((item) => newValue.split(",").includes(item) && !oldValue.split(",").includes(item));
}

function loses(text: string): BadChange["when"] {
  return ({ newValue = "", oldValue = "" }) => oldValue.includes(text) && !newValue.includes(text);
}

function shrinks(defaultLimit: number): BadChange["when"] {
  const limitOf = (value: string | undefined): number => Number(value) || defaultLimit;
  return ({ newValue, oldValue }) => limitOf(newValue) < limitOf(oldValue);
}

/** Whether any new http:// URL lets in clients that no old one did. A host may differ, since a member may have moved. */
function opensPlainListener({ newValue, oldValue }: ChangedValue): boolean {
  const oldUrls = listedUrls(oldValue);
  const oldPlainUrls = oldUrls.filter(({ isPlain }) => isPlain);
  const hadTls = oldUrls.length > oldPlainUrls.length;

  const wasOpen = (url: ListedUrl): boolean => {
    if (isLoopbackHost(url.host)) return oldPlainUrls.length > 0;

    const oldListeners = oldPlainUrls.filter((old) => !isLoopbackHost(old.host));
    if (!hadTls) return oldListeners.length > 0;

    return oldListeners.some(({ host, port }) => port === url.port && (isWildcard(host) || !isWildcard(url.host)));
  };

  return listedUrls(newValue).some((url) => url.isPlain && !wasOpen(url));
}

function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || host === "[::]";
}

function becomesLoopback({ newValue, oldValue }: ChangedValue): boolean {
  const isLoopback = (value: string | undefined): boolean =>
    listedUrls(value).every(({ host }) => isLoopbackHost(host));
  return isLoopback(newValue) && !isLoopback(oldValue);
}

/** Each `HOST:PORT` on which a member listened for clients with the old value, and does not with the new one. */
export function droppedAddresses({ newValue, oldValue, setting }: ChangedValue): readonly string[] {
  if (setting !== "listen-client-urls" && setting !== "listen-metrics-urls") return [];

  const isKept = (old: ListedUrl): boolean =>
    listedUrls(newValue).some(({ host, port }) => port === old.port && (host === old.host || isWildcard(host)));

  // Only a probe can tell what a wildcard stood for.
  const dropped = listedUrls(oldValue).filter((old) => !isWildcard(old.host) && !isKept(old));
  return dropped.map(({ host, port }) => `${host}:${port}`);
}

interface ListedUrl {
  readonly isPlain: boolean;
  readonly host: string;
  readonly port: string;
}

function listedUrls(value = ""): readonly ListedUrl[] {
  const urls = value.split(",").flatMap((url) => URL.parse(url) ?? []);
  return urls.map(({ hostname, port, protocol }) => ({
    isPlain: protocol === "http:",
    host: hostname === "localhost" ? "127.0.0.1" : hostname,
    port,
  }));
}
