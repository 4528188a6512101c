import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { pinnedVersions, workerNamesOf, type Platform } from "../../sandbox/cluster/index.ts";
import { etcd, kind } from "../../index.ts";
import { loadSite } from "../../extend.ts";

const HOSTS = `hosts:
  cp-a: { address: 192.0.2.1, aliases: [cp-a.example.com] }
  w-a: { role: worker }
  w-b: { role: worker }
`;

function siteWith(kubeadm: string, files: Readonly<Record<string, string>> = {}, yaml = "") {
  const siteYaml = `${HOSTS}kubeadm: kubeadm.yaml\n${yaml}`;
  return loadSite(".", writeFiles({ "site.yaml": siteYaml, "kubeadm.yaml": kubeadm, ...files }));
}

function patchOf(platform: Platform): unknown {
  return JSON.parse(platform.kind?.config?.kubeadmConfigPatches?.[0] ?? "");
}

test("changes nothing in kind's configuration without a site", () => {
  expect(patchOf(kind())).toEqual({ kind: "ClusterConfiguration" });
});

test("takes the site's names and versions, and none of its addresses", () => {
  const site = siteWith(
    "kind: ClusterConfiguration\nkubernetesVersion: v1.35.2\n",
    {},
    "versions: { etcdctl: 3.5.21 }",
  );

  const platform = kind({ site });

  expect([platform.members, workerNamesOf(platform)]).toEqual([["cp-a"], ["w-a", "w-b"]]);
  expect(pinnedVersions(platform)).toEqual({ kubernetes: "1.35", etcd: "3.5.21" });
  expect(platform.addresses).toBeUndefined();
  expect(platform.notApplied).toEqual([]);
});

test.for([
  ["v1beta3", '{ snapshot-count: "500", quota-backend-bytes: "1" }'],
  ["v1beta4", '[{ name: snapshot-count, value: "500" }, { name: quota-backend-bytes, value: "1" }]'],
])("applies etcd's folder and arguments of %s, below the drill's flags", ([, extraArgs]) => {
  const site = siteWith(
    `kind: ClusterConfiguration\netcd: { local: { dataDir: /data/etcd, extraArgs: ${extraArgs} } }`,
  );

  const platform = kind({ site, etcdFlags: { "quota-backend-bytes": "2" } });

  expect(platform.member.dataDir).toBe("/data/etcd");
  expect(patchOf(platform)).toMatchObject({
    etcd: { local: { dataDir: "/data/etcd", extraArgs: { "snapshot-count": "500", "quota-backend-bytes": "2" } } },
  });
});

test("gives the API server the site's file for an argument, and a key of the drill", () => {
  const kubeadm = `kind: ClusterConfiguration
apiServer:
  extraArgs: { audit-policy-file: /config/policy.yaml, encryption-provider-config: /config/enc.yaml }
  extraVolumes: [{ name: config, hostPath: /etc/api, mountPath: /config, readOnly: true }]`;

  const { kind: settings, notApplied } = kind({
    site: siteWith(kubeadm, { "hosts/cp-a/etc/api/policy.yaml": "rules" }),
  });

  expect(settings?.files).toEqual({
    "/etc/api/policy.yaml": "rules",
    "/etc/api/enc.yaml": expect.stringContaining("secretbox"),
  });
  expect(notApplied).toEqual([]);
});

test("names all that it does not apply", () => {
  const kubeadm = `kind: KubeletConfiguration
---
kind: ClusterConfiguration
certificatesDir: /etc/kubernetes/pki
dns: {}
networking: { podSubnet: 10.32.0.0/12 }
etcd: { local: { extraArgs: { listen-metrics-urls: "http://192.0.2.1:2381" } } }
apiServer: { extraArgs: { oidc-ca-file: /etc/kubernetes/pki/oidc.pem, secure-port: "443", profiling: "false" } }`;
  const site = siteWith(kubeadm, { "hosts/cp-a/etc/kubernetes/manifests/vip.yaml": "" });

  const platform = kind({ site, workers: 1 });

  expect(platform.notApplied).toEqual([
    "the host w-b",
    "/etc/kubernetes/manifests/vip.yaml",
    "etcd --listen-metrics-urls",
    "apiServer --oidc-ca-file",
    "apiServer --secure-port",
    "networking.podSubnet",
    "KubeletConfiguration",
  ]);
  expect(JSON.stringify(patchOf(platform))).not.toMatch(/192\.0|oidc|443/);
  expect(platform.site?.hosts.map(({ files }) => files)).toEqual([{}, {}]);
});

test.for([
  [
    "kind: InitConfiguration\n---\nkind: ClusterConfiguration\netcd:\n  external: { endpoints: [a] }",
    "5: etcd.external",
  ],
  ["kind: ClusterConfiguration\netcd:\n  local:\n    dataDir: data", "4: etcd.local.dataDir: expected an absolute"],
  ["kind: InitConfiguration", "1: expected a document of the kind ClusterConfiguration"],
] as const)("refuses a kubeadm configuration with its line: %#", ([kubeadm, message]) => {
  expect(() => siteWith(kubeadm)).toThrow(`kubeadm.yaml:${message}`);
});

test("refuses more control planes than the site has", () => {
  expect(() => kind({ site: siteWith("kind: ClusterConfiguration"), controlPlanes: 3 })).toThrow("has only 1");
});

test("uses the default nodes for a site without hosts, which etcd() refuses", () => {
  const site = loadSite(".", writeFiles({ "site.yaml": "variables: { TEAM: a }" }));

  const platform = kind({ site, workers: 2 });

  expect([platform.members, workerNamesOf(platform)]).toEqual([["master-0"], ["worker-0", "worker-1"]]);
  expect(platform.site).toMatchObject({ folder: site.folder, variables: { TEAM: "a" } });
  expect(() => etcd({ site })).toThrow("hosts: is required for etcd()");
});

test.for([
  { mistake: "no Chart.yaml", changes: [{ path: "." }], message: "expected a directory with a Chart.yaml" },
  { mistake: "a missing values file", changes: [{ values: ["missing.yaml"] }], message: "there is no such file" },
  { mistake: "a flag for a name", changes: [{ release: "--wait" }], message: "expected a name" },
  { mistake: "a repeated release", changes: [{}, {}], message: "the same release" },
  { mistake: "a stub for helm", changes: [{}], siteYaml: "stubs: [helm]", message: "needs the real helm" },
])("refuses a chart with $mistake", ({ changes, message, siteYaml = "" }) => {
  const path = writeFiles({ "Chart.yaml": "", "site.yaml": siteYaml });
  const charts = changes.map((change) => ({ path, release: "web", ...change }));

  expect(() => kind({ charts, site: loadSite(".", path) })).toThrow(message);
});

test.for([
  { endpoint: "", byAddress: true },
  { endpoint: "192.0.2.1:6443", byAddress: true },
  { endpoint: "192.0.2.100:6443", byAddress: false },
  { endpoint: "api.example.com", byAddress: false },
])("lets the nodes call the API as the site's endpoint '$endpoint' does", ({ byAddress, endpoint }) => {
  const site = siteWith(`kind: ClusterConfiguration\ncontrolPlaneEndpoint: "${endpoint}"\n`);

  expect(kind({ site }).kind?.callsApiByAddress).toBe(byAddress);
});
