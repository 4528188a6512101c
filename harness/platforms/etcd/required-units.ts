/** The units without which systemd does not start a member's unit. */
import { posix } from "node:path";
import type { Site } from "../../platform-api.ts";
import type { EtcdMember } from "./member.ts";

/** On a real host, one of these brings up the network. A test machine has its network from the start. */
const NETWORK_SERVICES = new Set([
  "network.service",
  "networking.service",
  "NetworkManager.service",
  "NetworkManager-wait-online.service",
]);

/** Lists the required units that the member's machine would lack, each with the key that names it. */
export function missingUnitsOf(
  { host, service }: EtcdMember,
  { stubs }: Site,
): readonly { readonly key: string; readonly unit: string }[] {
  const known = new Set([
    ...Object.keys(host.files).map((path) => posix.basename(path)),
    ...stubs.map((stub) => stub.name),
    ...(host.mounts ?? []).map(mountUnitOf),
  ]);

  return ["Requires", "Requisite", "BindsTo"].flatMap((key) => {
    const units = service.directives[key]?.flatMap((value) => value.split(/\s+/)) ?? [];
    return units.filter((unit) => !unit.endsWith(".target") && !known.has(unit)).map((unit) => ({ key, unit }));
  });
}

/** Stubs for the network services that the members require. An installer's machines get none. */
export function networkStubsOf(members: readonly EtcdMember[], site: Site): Site["stubs"] {
  if (site.install !== undefined) return [];

  const placeByUnit = new Map<string, string>();
  for (const member of members) {
    for (const { unit } of missingUnitsOf(member, site)) {
      if (NETWORK_SERVICES.has(unit)) placeByUnit.set(unit, member.service.place);
    }
  }
  return [...placeByUnit].map(([name, place]) => ({ kind: "unit", name, place }));
}

/** `var-lib-etcd.mount` for /var/lib/etcd (systemd.unit(5)). systemd has such a unit for every mount point. */
function mountUnitOf(path: string): string {
  const escaped = path.slice(1).replaceAll("-", String.raw`\x2d`);
  return `${escaped.replaceAll("/", "-")}.mount`;
}
