import { expect, test } from "vitest";
import { makeAuthority, type KeyPair } from "../../store/index.ts";
import type { Platform } from "../platform.ts";
import { requireAddressesInCertificates, selectCertificates, type PemFile } from "./installed-certificates.ts";

const UNIT =
  "[Service]\nExecStart=/usr/bin/etcd --cert-file=/server.crt --peer-cert-file=/peer.crt --trusted-ca-file=/ca.crt\n";
const HOST = { name: "kv-1", folder: "kv-1:", files: { "/etc/systemd/system/etcd.service": { content: UNIT } } };
const PLATFORM = { store: "etcd", site: { hosts: [HOST] } } as unknown as Platform;

const authority = await makeAuthority("installer");
const server = await authority.issue({ name: "server", addresses: ["192.0.2.21"], usages: ["server"] });
const peer = await authority.issue({ name: "peer" });
const client = await authority.issue({ name: "client", usages: ["client"] });

function filesOf(machine: string, name: string, { certificate, key }: KeyPair): readonly PemFile[] {
  return [
    { machine, path: `/${name}.crt`, text: certificate },
    { machine, path: `/private/${name}.key`, text: key },
  ];
}

const ON_MEMBER = [
  { machine: "kv-1", path: "/ca.crt", text: authority.certificate },
  ...filesOf("kv-1", "server", server),
  ...filesOf("kv-1", "peer", peer),
];

test("uses a member's peer certificate if there is no client's, and never one that is only for servers", () => {
  const { authorities, clients } = selectCertificates(ON_MEMBER, PLATFORM);

  expect(clients.map(({ place }) => place)).toEqual(["kv-1:/peer.crt"]);
  expect(clients[0]?.authority.trim()).toBe(authority.certificate.trim());
  expect(authorities).toEqual([]);
});

test("prefers a client's certificate, and finds the key of the CA on the workstation", () => {
  const onWorkstation = [...filesOf("workstation", "ca", authority), ...filesOf("workstation", "admin", client)];

  const { authorities, clients } = selectCertificates([...ON_MEMBER, ...onWorkstation], PLATFORM);

  expect(clients.slice(0, 2).map(({ place }) => place)).toEqual(["workstation:/admin.crt", "kv-1:/peer.crt"]);
  expect(authorities).toHaveLength(1);
});

test("leaves out a certificate of another CA, and one without its key", async () => {
  const otherAuthority = await makeAuthority("installer");
  const stranger = await otherAuthority.issue({ name: "stranger" });
  const others = [
    ...filesOf("app", "stranger", stranger),
    { machine: "app", path: "/a.crt", text: client.certificate },
  ];

  const { clients } = selectCertificates([...ON_MEMBER, ...others], PLATFORM);

  expect(clients.map(({ place }) => place)).toEqual(["kv-1:/peer.crt"]);
});

test("refuses a member's certificate that is not valid for its address", () => {
  const requireAddress = (address: string) => () =>
    requireAddressesInCertificates(ON_MEMBER, { ...PLATFORM, addresses: { "kv-1": address } });

  expect(requireAddress("192.0.2.21")).not.toThrow();
  expect(requireAddress("192.0.2.22")).toThrow("the certificate kv-1:/server.crt is not valid for 192.0.2.22");
});
