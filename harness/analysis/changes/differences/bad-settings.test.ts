import { expect, test } from "vitest";
import { droppedAddresses, sideEffectOf } from "./bad-settings.ts";

const TLS = "https://192.0.2.1:2379";
const LOCAL = "http://127.0.0.1:2379";

test.for<[string, string, string]>([
  ["is the first one", TLS, `${TLS},${LOCAL}`],
  ["is added beside one on loopback", `${TLS},${LOCAL}`, `${TLS},${LOCAL},http://0.0.0.0:4001`],
  ["used to have TLS", `${TLS},http://10.0.0.1:4001`, "http://192.0.2.1:2379,http://10.0.0.1:4001"],
  ["now covers every address", `${TLS},http://10.0.0.1:4001`, `${TLS},http://0.0.0.0:4001`],
  ["now covers every IPv6 address", `${TLS},http://10.0.0.1:4001`, `${TLS},http://[::]:4001`],
  ["was only on loopback", LOCAL, "http://192.0.2.1:2379"],
  ["was only on IPv6's loopback", "http://[::1]:2379", "http://192.0.2.1:2379"],
  ["was only on localhost", "http://localhost:2379", "http://192.0.2.1:2379"],
])("reports a listener without TLS that %s", ([, oldValue, newValue]) => {
  expect(sideEffectOf({ setting: "listen-client-urls", oldValue, newValue })).toContain("without a certificate");
});

test.for<[string, string, string]>([
  ["stays on loopback", `${TLS},${LOCAL}`, `${TLS},http://localhost:4001`],
  ["has moved with its member", "http://192.0.2.1:2379", "http://192.0.2.9:2379"],
  ["has another port in a cluster without TLS", "http://192.0.2.1:2379", "http://192.0.2.1:4001"],
  ["covered every address before", `${TLS},http://0.0.0.0:4001`, `${TLS},http://[::]:4001`],
  ["has moved beside one with TLS", `${TLS},http://10.0.0.1:4001,http://10.0.0.1:4002`, `${TLS},http://10.0.0.9:4001`],
])("accepts a listener without TLS that %s", ([, oldValue, newValue]) => {
  expect(sideEffectOf({ setting: "listen-client-urls", oldValue, newValue })).toBeUndefined();
});

type Value = string | undefined;

test.for<[setting: string, safe: Value, unsafe: Value]>([
  ["force-new-cluster", undefined, "true"],
  ["unsafe-no-fsync", undefined, "true"],
  ["strict-reconfig-check", undefined, "false"],
  ["pre-vote", undefined, "false"],
  ["client-cert-auth", "true", undefined],
  ["trusted-ca-file", "/pki/ca.crt", undefined],
  ["cert-file", "/pki/server.crt", undefined],
  ["peer-client-cert-auth", "true", undefined],
  ["peer-trusted-ca-file", "/pki/ca.crt", undefined],
  ["peer-cert-file", "/pki/peer.crt", undefined],
  ["client-crl-file", "/pki/revoked.crl", undefined],
  ["peer-crl-file", "/pki/revoked.crl", undefined],
  ["client-cert-allowed-hostname", "api", undefined],
  ["peer-cert-allowed-cn", "etcd", undefined],
  ["peer-cert-allowed-hostname", "etcd", undefined],
  ["listen-client-http-urls", TLS, "http://192.0.2.1:2379"],
  ["listen-peer-urls", "https://192.0.2.1:2380", "http://192.0.2.1:2380"],
  ["advertise-client-urls", `${TLS},${LOCAL}`, "http://localhost:2379"],
  ["advertise-client-urls", TLS, "https://127.0.1.1:2379"],
  ["advertise-client-urls", TLS, "https://[::1]:2379"],
  ["auto-compaction-retention", "1h", "0"],
  ["corrupt-check-time", "1h", undefined],
  ["experimental-initial-corrupt-check", "true", "false"],
  ["compact-hash-check-enabled", "true", undefined],
  ["quota-backend-bytes", undefined, "2147483647"],
  ["quota-backend-bytes", "2147483649", undefined],
  ["max-request-bytes", undefined, "1572863"],
  ["max-request-bytes", "1572865", undefined],
  ["max-txn-ops", undefined, "127"],
  ["authorization-mode", "Node,RBAC", undefined],
  ["encryption-provider-config", "/etc/kubernetes/encryption.yaml", undefined],
  ["enable-admission-plugins", "NodeRestriction", "Priority"],
  ["disable-admission-plugins", "Priority", "Priority,PodSecurity"],
  ["allocate-node-cidrs", "true", undefined],
  ["rotateCertificates", "true", undefined],
  ["authorization.mode", "Webhook", "AlwaysAllow"],
])("reports a change of %s from %s to %s, but not the reverse", ([setting, safe, unsafe]) => {
  expect(sideEffectOf({ setting, oldValue: safe, newValue: unsafe })).toBeDefined();
  expect(sideEffectOf({ setting, oldValue: unsafe, newValue: safe })).toBeUndefined();
});

test.for<[string, string[]]>([
  [`${TLS},https://127.0.0.1:2379`, []],
  ["https://0.0.0.0:2379", []],
  [TLS, ["127.0.0.1:2379"]],
  ["https://0.0.0.0:4001", ["192.0.2.1:2379", "127.0.0.1:2379"]],
])("lists the addresses that a member drops if it now listens on %s", ([newValue, dropped]) => {
  const change = { oldValue: `${TLS},https://localhost:2379`, newValue };

  expect(droppedAddresses({ ...change, setting: "listen-client-urls" })).toEqual(dropped);
  expect(droppedAddresses({ ...change, setting: "listen-metrics-urls" })).toEqual(dropped);
  expect(droppedAddresses({ ...change, setting: "listen-peer-urls" })).toEqual([]);
});
