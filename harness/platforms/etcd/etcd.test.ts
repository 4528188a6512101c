/** What `etcd({ site })` derives from a site, and what it refuses. fixtures/suites/sites.slow.test.ts runs such sites. */
import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { findService, loadSite, type Platform } from "../../platform-api.ts";
import { etcd } from "./etcd.ts";
import type { EtcdOptions } from "./options.ts";

const UNIT = "/etc/systemd/system/kv.service";

interface Variation extends EtcdOptions {
  /** Appended to the command of the first host. */
  readonly args?: string;
  /** Appended to the unit of the first host. */
  readonly lines?: string;
  /** Further fields of the first host in site.yaml. */
  readonly fields?: string;
  readonly files?: Readonly<Record<string, string>>;
}

function unitOf(number: number, args = "", lines = ""): string {
  const urls = `--listen-client-urls http://0.0.0.0:4001 --listen-peer-urls http://192.0.2.${number}:7001`;
  return `[Install]\nWantedBy=multi-user.target\n[Service]\nExecStart=/usr/bin/etcd --name m${number} ${urls} ${args}\n${lines}\n`;
}

function platformWith({ args, fields = "", files, lines, ...options }: Variation = {}): Platform {
  const folder = writeFiles({
    "site.yaml": `versions: { etcd: 3.5.21 }\nhosts:\n  backup:\n  a: { address: 192.0.2.1, ${fields} }\n  b: { address: 192.0.2.2 }\n`,
    [`hosts/a${UNIT}`]: unitOf(1, args, lines),
    [`hosts/b${UNIT}`]: unitOf(2),
    ...files,
  });
  return etcd({ ...options, site: loadSite(".", folder) });
}

test("takes the members, their unit, ports, folders and version from the site", () => {
  expect(platformWith({ lines: "WorkingDirectory=/srv" })).toMatchObject({
    members: ["a", "b"],
    spares: ["backup"],
    addresses: { a: "192.0.2.1", b: "192.0.2.2" },
    programs: { etcd: { version: "3.5.21" } },
    files: expect.arrayContaining([UNIT, "/usr/bin/etcdctl"]) as string[],
    member: {
      runsAs: { service: "kv" },
      ports: { client: 4001, peer: 7001 },
      tls: { client: false, peer: false },
      pathsByNode: { a: { dataDir: "/srv/m1.etcd", configFile: UNIT }, b: { dataDir: "/m2.etcd" } },
    },
  });
});

test.for([
  ["--auto-tls", { selfSigned: true }],
  ["--auto-tls --cert-file /etc/kv.crt --key-file /etc/kv.key", {}],
] as const)("takes a certificate for self-signed only if etcd makes it: %s", ([flags, expected]) => {
  const args = `--listen-client-urls https://0.0.0.0:4001 ${flags}`;
  const { member } = platformWith({ args, files: { [`hosts/b${UNIT}`]: unitOf(2, args) } });

  expect(member.tls).toEqual({ client: true, peer: false, ...expected });
});

test("varies a site with members, version and flags, and leaves its unit unchanged", () => {
  const { members, programs, site, spares } = platformWith({
    members: 1,
    version: "3.6.14",
    flags: ["--snapshot-count=5"],
  });
  const host = site?.hosts.find(({ name }) => name === "a");

  expect({ members, spares }).toEqual({ members: ["a"], spares: ["b", "backup"] });
  expect(programs["etcd"]).toEqual({ version: "3.6.14" });
  expect(host?.files[UNIT]?.content).toBe(unitOf(1));
  expect(host && findService(host, "etcd")?.settings).toMatchObject({ "snapshot-count": "5" });
});

test("accepts wal-dir, and lists a real-time priority as not applied", () => {
  expect(platformWith({ args: "--wal-dir /fast/wal", lines: "IOSchedulingClass=realtime" })).toMatchObject({
    member: { pathsByNode: { a: { walDir: "/fast/wal" }, b: { walDir: undefined } } },
    notApplied: ["IOSchedulingClass=realtime"],
  });
});

test("accepts a unit that requires one of its host's mounts", () => {
  expect(() => platformWith({ lines: "[Unit]\nRequires=srv-kv.mount", fields: "mounts: [/srv/kv]" })).not.toThrow();
});

test("adds a stub for a network service that the unit requires", () => {
  const { site } = platformWith({ lines: "[Unit]\nRequires=network.service" });

  expect(site?.stubs).toMatchObject([{ kind: "unit", name: "network.service" }]);
});

test.for<Variation>([
  { args: "--data-dir /usr/local/etcd/data" },
  { lines: "X-Owner=ops\n[X-Tool]\nanything" },
  { files: { [`hosts/a${UNIT}`]: `\ufeff${unitOf(1).replaceAll("\n", "\r\n")}` } },
  { lines: "EnvironmentFile=/etc/kv", files: { "hosts/a/etc/kv": "\ufeff# a=b\r\nTITLE='a – b # c'\r\n" } },
  { fields: "spare: true", files: { [`hosts/a${UNIT}`]: "[Service]\nExecStart=/usr/bin/docker start kv\n" } },
])("accepts %j", (variation) => {
  expect(platformWith(variation).members).toContain("b");
});

test.for([
  ["\ufeffETCD_DEBUG=1", "byte order mark"],
  ["export ETCD_DEBUG=1", "starts with export"],
  ['ETCD_DEBUG="1" # for now', "takes the comment"],
  ['ETCD_DEBUG="1', "its quote is not closed"],
  ["ETCD_DEBUG=“1”", "typographic quote"],
  ["ETCD_DEBUG=1\\\r\n2", "followed by CRLF"],
  ["ETCD_DEBUG", "has no ="],
] as const)("names the line %j of an environment file", ([text, cause]) => {
  const variation = { lines: "EnvironmentFile=/etc/kv", files: { "hosts/a/etc/kv": text } };

  expect(() => platformWith(variation)).toThrow(new RegExp(`hosts/a/etc/kv:1: .*${cause}`));
});

test("asks for the version of a site whose etcd has --enable-v2", () => {
  const files = { "site.yaml": "hosts: { a: { address: 192.0.2.1 }, b: { address: 192.0.2.2 } }" };

  expect(() => platformWith({ args: "--enable-v2", files })).toThrow("Add your version");
  expect(() => platformWith({ args: "--enable-v2", files, version: "3.5.21" })).not.toThrow();
});

test("accepts a unit without WantedBy=", () => {
  expect(() => platformWith({ lines: "[Install]\nWantedBy=" })).not.toThrow();
});

test.for([
  { args: "", port: 2380 },
  { args: "--listen-peer-urls http://127.0.0.1:7001 --initial-advertise-peer-urls http://127.0.0.1:7001", port: 7001 },
])("accepts a single member whose peer port $port is on loopback", ({ args, port }) => {
  const folder = writeFiles({
    "site.yaml": "hosts: { solo: }",
    [`hosts/solo${UNIT}`]: `[Service]\nExecStart=/usr/bin/etcd --listen-client-urls http://0.0.0.0:4001 ${args}\n`,
  });

  expect(etcd({ site: loadSite(".", folder) }).member.ports).toEqual({ client: 4001, peer: port });
});

test.for<readonly [Variation, string]>([
  [{ args: "--discovery-srv example.com" }, `${UNIT}:4: a drill cannot run etcd with discovery-srv`],
  [{ args: "--wal-dir /fast", fields: "mounts: [/fast]" }, "cannot create its WAL directly on a mount point"],
  [{ fields: "mounts: [/m1.etcd/member]" }, "a mount point inside the data directory"],
  [{ fields: "mounts: [/proc/sys]" }, "is a directory of the operating system"],
  [{ fields: "programs: { etcd: /opt/etcd }" }, "the unit starts /usr/bin/etcd, which a lacks"],
  [{ fields: "programs: { etcdutl: missing }" }, "expected an absolute path"],
  [{ args: "--data-dir /tmp/etcd" }, "cannot keep etcd's data in /tmp/etcd"],
  [{ args: "--listen-client-urls http://localhost:4001" }, "listens only on loopback"],
  [{ args: "--listen-client-urls https://0.0.0.0:4001" }, "has no cert-file"],
  [{ args: "--listen-client-urls http://0.0.0.0:2379" }, "the same unit name, ports and use of TLS"],
  [
    { args: "--initial-advertise-peer-urls http://192.0.2.9:7001" },
    "has 192.0.2.9, which is not a known name or address of a. Add it as its address",
  ],
  [{ args: "--initial-advertise-peer-urls http://a.example.com:7001" }, "one of its aliases"],
  [{ args: "--name m2" }, "have the name m2"],
  [{ args: "--snapshot-count 9", flags: ["--snapshot-count=5"] }, "cannot replace --snapshot-count"],
  [{ args: "--data-dir /usr/lib/etcd" }, "belongs to the operating system"],
  [{ args: "--listen-client-urls http://127.0.1.1:4001" }, "listens only on loopback"],
  [{ lines: "[Install]\nUser=kv" }, `${UNIT}:6: systemd skips this line, because User= is in [Install]`],
  [{ lines: "Restrat=always" }, "Did you mean Restart?"],
  [{ lines: "\u00a0User=kv" }, `${UNIT}:5: The line has a no-break`],
  [{ args: "\\ ", lines: "--pre-vote=true" }, `${UNIT}:5: systemd skips this line, because it is not Key=value`],
  [{ lines: "Environment=A=b c" }, "each word that is not NAME=value"],
  [
    { lines: "ExecStart=/usr/bin/etcd --listen-client-urls http://0.0.0.0:4001 --listen-peer-urls http://a:7001" },
    "a second ExecStart=",
  ],
  [{ files: { [`hosts/a${UNIT}`]: unitOf(1).replace("[Service]", "[service]") } }, `${UNIT}:3: systemd knows only`],
  [{ files: { [`hosts/a${UNIT}`]: "[Service]\nExecStart=/usr/bin/docker start kv\n" } }, "finds no start of etcd"],
  [{ args: "--initial-cluster m1=http://a:7001,m3=http://backup:7001" }, "no unit of backup starts etcd"],
  [{ lines: "Environment=ETCD_NAME=m1" }, "both --name and ETCD_NAME"],
  [{ files: { "site.yaml": "hosts: { a: , b: }\nvariables:\n  CA: “/ca.pem”" } }, "typographic quote"],
  [{ lines: "Type=forking" }, "Type=forking"],
  [{ lines: "[Unit]\nRequires=network-online.target data.mount" }, "names data.mount, which the site lacks"],
  [{ args: "--listen-peer-urls http://127.0.0.1:7001" }, "listens for peers only on loopback"],
  [{ args: "--initial-advertise-peer-urls http://localhost:7001" }, "to reach it on loopback"],
  [{ files: { "hosts/a/usr/bin/etcd": "#!/bin/sh\n" } }, "the drill puts its own etcd at /usr/bin/etcd"],
  [{ files: { [`hosts/a${UNIT}`]: "", [`hosts/b${UNIT}`]: "" } }, "no member's unit starts a program named etcd"],
  [{ members: 3 }, "has only 2"],
  [{ auth: true }, "has no TLS"],
])("refuses %j", ([variation, message]) => {
  expect(() => platformWith(variation)).toThrow(message);
});
