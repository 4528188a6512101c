/** What `etcd({ site })` makes of a site with `install`, before and after the installer has run. */
import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { disastersOf } from "../../drill/fault/index.ts";
import { defineDrill, expireCertificates, kind, loseData } from "../../index.ts";
import { loadSite, type Platform, type Site } from "../../platform-api.ts";
import { refuseUnfitForInstall } from "../../sandbox/cluster/index.ts";
import { asInstalled, type InstallationRecord, type InstalledHost } from "../../sandbox/site/index.ts";
import { etcd } from "./etcd.ts";

const HOSTS = "hosts:\n  app: { address: 192.0.2.9 }\n  a: { address: 192.0.2.1 }\n  b: { address: 192.0.2.2 }\n";

function siteWith(install = "install: { script: install.sh }\n"): Site {
  const folder = writeFiles({ "site.yaml": `${install}baseImage: debian:13\n${HOSTS}`, "install.sh": "#!/bin/sh\n" });
  return loadSite(".", folder);
}

function hostWith(name: string, clientUrl: string, version = "3.5.16"): InstalledHost {
  const peerUrls = `--listen-peer-urls http://0.0.0.0:7001 --initial-advertise-peer-urls http://${name}.internal:7001`;
  const command = `/opt/etcd --name ${name} --data-dir /data --listen-client-urls ${clientUrl} ${peerUrls}`;
  const content = `[Unit]\nRequires=chrony.service\n[Service]\nExecStart=${command}\n`;

  return {
    files: { "/etc/systemd/system/kv.service": { content, mode: 0o644 } },
    installedNames: [`${name}.internal`],
    version,
  };
}

function installedPlatform(fields: Partial<InstallationRecord> = {}): Platform {
  const hostByName = { a: hostWith("a", "http://0.0.0.0:4001"), b: hostWith("b", "http://0.0.0.0:4001", "3.5.9") };
  const record = { folder: "/", hostByName, tools: { etcdctl: "/etcdctl" }, authorities: [], client: undefined };
  return etcd({ site: asInstalled(siteWith(), { ...record, ...fields }) });
}

test("counts every host as a member before the install, and adds no program", () => {
  const { members, programs } = etcd({ site: siteWith() });

  expect(members).toEqual(["app", "a", "b"]);
  expect(programs).toEqual({});
});

test("takes the members, their unit, ports and oldest version from the installed machines", () => {
  const platform = installedPlatform();

  expect(platform.programs).toEqual({});
  expect(platform).toMatchObject({
    members: ["a", "b"],
    spares: ["app"],
    site: { versions: { etcd: "3.5.9" } },
    member: { runsAs: { service: "kv" }, dataDir: "/data", ports: { client: 4001, peer: 7001 } },
  });
});

test("fetches an etcdctl for its own commands only if the installer has left none", () => {
  expect(installedPlatform({ tools: {} }).programs).toEqual({ etcdctl: "built-in" });
});

test("names an unsupported setting by its machine and path", () => {
  const hostByName = { a: hostWith("a", "http://127.0.0.1:2379") };

  expect(() => installedPlatform({ hostByName })).toThrow("a:/etc/systemd/system/kv.service:4: etcd listens only on");
});

test.for([{ version: "3.5.21" }, { image: "etcd" }, { flags: ["--debug"] }, { auth: true }, { members: 1 }])(
  "refuses the option %o, which the installer decides",
  (options) => {
    expect(() => etcd({ ...options, site: siteWith() })).toThrow(/^etcd: \w+: the installer at \S+site.yaml:1 decides/);
  },
);

test("refuses install and baseImage on kind", () => {
  expect(() => kind({ site: siteWith() })).toThrow("site.yaml:1: install: works only on etcd()");
  expect(() => kind({ site: siteWith("") })).toThrow("baseImage: the members of kind run in containers");
});

test("refuses allowOutside, an upgrade and another version", () => {
  const cluster = etcd({ site: siteWith() });
  const drill = { title: "A drill", cluster, fault: loseData({ targets: "one" }) };

  expect(() => defineDrill({ ...drill, allowOutside: true })).toThrow("install: cannot be combined with allowOutside");
  expect(() => defineDrill({ ...drill, checkUpgrade: true })).toThrow("cannot be combined with --upgrade");
  expect(() => refuseUnfitForInstall(cluster, { versions: { etcd: "3.6.14" } })).toThrow("with --with etcd");
});

test("refuses --data if no member has a tool that restores a snapshot", () => {
  const data = { snapshot: "/backup.db" };

  expect(() => refuseUnfitForInstall({ ...installedPlatform({ tools: {} }), data }, {})).toThrow("Install etcdutl");
  expect(() => refuseUnfitForInstall({ ...installedPlatform(), data }, {})).not.toThrow();
});

test("lets certificates expire only if the installer may have left the key of its CA", () => {
  const drillOn = (cluster: Platform) => () => defineDrill({ title: "A drill", cluster, fault: expireCertificates() });

  expect(drillOn(etcd({ site: siteWith() }))).not.toThrow();
  expect(drillOn(installedPlatform({ authorities: [{ certificate: "", key: "" }] }))).not.toThrow();
  expect(drillOn(installedPlatform())).toThrow("needs the key of the CA");
});

test("keeps what was installed in the disaster join-fails", () => {
  const faultsOn = (platform: Platform): readonly (string | undefined)[] =>
    disastersOf(platform).flatMap(({ fault, name }) => (name === "join-fails" ? fault.name : []));

  expect(faultsOn(etcd({ site: siteWith() }))).toEqual(["loseData"]);
  expect(faultsOn(etcd())).toEqual(["loseMachines"]);
});
