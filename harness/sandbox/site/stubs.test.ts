import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { definePlatform } from "../../extend.ts";
import { etcd, kind, withBucket } from "../../index.ts";
import { loadSite } from "./load-site.ts";

/** The stub is in line 5. */
function siteWith(stub: string) {
  const yaml = `hosts:\n  cp-1: { address: 192.0.2.1, aliases: [cp.example.com] }\nstubs:\n  - yum\n  - ${stub}\n`;
  return loadSite(".", writeFiles({ "site.yaml": yaml, "hosts/cp-1/opt/own.sh": "" }));
}

test.for([
  ["apt-get", "program", "apt-get"],
  ["/opt/bin/notify.sh", "program", "/opt/bin/notify.sh"],
  ["etcd-backup.timer", "unit", "etcd-backup.timer"],
  ["https://Hooks.example.com:443/T000/secret", "url", "https://hooks.example.com"],
] as const)("reads %s as a %s", ([stub, expectedKind, name]) => {
  expect(siteWith(stub).stubs[1]).toMatchObject({ kind: expectedKind, name });
});

test.for([
  ["etcdutl", "part of the store"],
  ["/opt/etcd/etcdctl", "part of the store"],
  ["etcd.service", "part of the store"],
  ["systemctl", "part of systemd"],
  ["ssh", "part of SSH"],
  ["sshd.socket", "part of SSH"],
  ["rm", "what Drillbook needs"],
  ["https://cp.example.com:2379", "part of the drill"],
  ["http://192.0.2.1:8008", "part of the drill"],
  ["http://localhost:2379", "part of the drill"],
  ["http://workstation:9000", "part of the drill"],
  ["https://10.96.0.1", "part of the drill"],
  ["ftp://example.com", "expected a URL"],
  ["tools/notify.sh", "expected a program"],
  ["/opt/../usr/bin/yum", "expected a program"],
  ["/usr/bin/apt-get", "List it as apt-get"],
  ["data.mount", "only a service, a socket or a timer"],
  ["/opt/own.sh", "the site also has"],
  ["yum", "is a stub already"],
] as const)("refuses the stub %s with its line", ([stub, message]) => {
  expect(() => siteWith(stub)).toThrow(new RegExp(String.raw`site\.yaml:5: stubs\.1: .*${message}`));
});

test.for(["aws", "mc", "rclone"])("refuses the stub %s only if the drill has a bucket", (stub) => {
  const platform = kind({ site: siteWith(stub) });

  expect(() => withBucket(platform)).toThrow(`site.yaml:5: stubs: no stub may replace ${stub}`);
});

test.for(["kubeadm", "crictl", "kubelet.service"])("refuses the stub %s only if the drill runs Kubernetes", (stub) => {
  const site = siteWith(stub);

  expect(() => definePlatform({ ...etcd(), site })).not.toThrow();
  expect(() => kind({ site })).toThrow(`site.yaml:5: stubs: no stub may replace ${stub}`);
});
