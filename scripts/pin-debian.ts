/** Writes the digests of the Debian packages that other distributions download. Run it on Debian: apt checks the signature. */
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { debianMirrorOf, writeAptConfiguration } from "../harness/sandbox/programs/debian-packages.ts";
import { PINS_FILE, type DebianPins, type PinnedPackage } from "../harness/sandbox/programs/debian-pins.ts";
import { ETCD, PROGRAM_GROUPS } from "../harness/sandbox/programs/families.ts";
import { groupAt, localHost } from "../harness/sandbox/programs/program.ts";
import { packagesFor } from "../harness/sandbox/programs/source-debian.ts";

const host = localHost();
const requests = [...PROGRAM_GROUPS, groupAt(ETCD, "3.4")].flatMap(({ debian, go }) =>
  debian ? packagesFor(debian, undefined) : (go?.cgo ?? []),
);
const packages: Record<string, PinnedPackage> = {};

for (const [release, ofRelease] of Map.groupBy(requests, (request) => request.release)) {
  const names = ofRelease.flatMap((request) => request.packages);
  for (const arch of ["amd64", "arm64"]) await pin(release, arch, names);
}

const pins: DebianPins = { pinnedAt: new Date().toISOString().replaceAll(/[-:]|\.\d+/g, ""), packages };
writeFileSync(join(host.pinsDir, PINS_FILE), `${JSON.stringify(pins, null, 2)}\n`);

async function pin(release: string, arch: string, names: readonly string[]): Promise<void> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-pins-"));
  const apt = execa({ env: { APT_CONFIG: writeAptConfiguration(host, folder.path, debianMirrorOf(host), release) } });
  const flags = ["-o", `APT::Architecture=${arch}`, "-o", `APT::Architectures=${arch}`];

  await apt`apt-get ${flags} update --error-on=any`;
  const { stdout } = await apt`apt-cache ${flags} show --no-all-versions ${names}`;

  for (const stanza of stdout.trim().split("\n\n")) {
    const field = (name: string): string => new RegExp(`^${name}: (.*)$`, "m").exec(stanza)?.[1] ?? "";
    const key = `${release}/${arch}/${field("Package")}`;
    const glibc = /\blibc6 \(>= ([\d.]+)/.exec(`${field("Pre-Depends")}, ${field("Depends")}`)?.[1];
    packages[key] = { version: field("Version"), path: field("Filename"), sha256: field("SHA256"), glibc };
  }
}
