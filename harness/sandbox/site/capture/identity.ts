/** Decides which host of the site an answer is about, and which names and address that host has. */
import { isIP, isIPv4 } from "node:net";
import { badInput, tryOr, unique } from "../../../core/index.ts";
import { BUILT_IN_HOST_NAMES, isAlias, isHostAddress, isHostName, type SiteYaml } from "../schema.ts";
import { findService } from "../service.ts";
import type { Answer } from "./answer.ts";
import { siteHostOf } from "./expected-files.ts";
import { controlPlaneOf } from "./kubeadm.ts";
import type { CaptureRecord } from "./record.ts";

/** The settings with a member's own URLs. The address at which its peers reach it comes first. */
const OWN_URL_SETTINGS = [
  "initial-advertise-peer-urls",
  "listen-peer-urls",
  "advertise-client-urls",
  "listen-client-urls",
];

export interface IdentityReply {
  /** `HOST` or `USER@HOST`, as the user gave it. */
  readonly destination: string;
  readonly answer: Answer;
}

export interface CapturedHost extends IdentityReply {
  /** Its name in the site. */
  readonly name: string;
  readonly address: string | undefined;
  /** Its further names, without those of other hosts. */
  readonly aliases: readonly string[];
}

/** @throws DrillError `usage` if a host says that it is another one, whose folder it would then overwrite. */
export function identifyHosts(
  replies: readonly IdentityReply[],
  listed: SiteYaml["hosts"],
  record: CaptureRecord,
): readonly CapturedHost[] {
  const ownerByWord = new Map<string, string>();
  for (const [name, { address, aliases = [] }] of Object.entries(listed)) {
    const words = [name, address, record[name]?.reachedAt, ...aliases].filter((word) => word !== undefined);
    for (const word of words) ownerByWord.set(word, name);
  }

  const destinationByName = new Map<string, string>();
  const named = replies.map(({ answer, destination }) => {
    const listedName = ownerByWord.get(hostOf(destination));
    const name = listedName ?? answer.name;
    if (!isHostName(name)) {
      const fix = `List the host in site.yaml, with ${hostOf(destination)} as its name or one of its aliases.`;
      throw badInput(`${destination} reports the host name ${name}, which is a reserved name. ${fix}`);
    }

    const earlier = destinationByName.get(name);
    if (earlier !== undefined) throw badInput(`${earlier} and ${destination} are both ${name}. Name each host once.`);
    if (listedName === undefined && ownerByWord.has(name)) {
      const fix = `If it is the same host, add ${hostOf(destination)} to its aliases in site.yaml.`;
      throw badInput(`${destination} reports the host name ${name}, which is already in the site. ${fix}`);
    }

    destinationByName.set(name, destination);
    return { answer, destination, name };
  });
  for (const { name } of named) ownerByWord.set(name, name);

  return named.map(({ answer, destination, name }) => {
    const ownHosts = ownHostsOf(answer);
    const aliases = unique([answer.name, hostOf(destination), ...ownHosts]).filter(
      (word) => isIP(word) === 0 && !BUILT_IN_HOST_NAMES.includes(word) && isAlias(word) && !ownerByWord.has(word),
    );
    for (const alias of aliases) ownerByWord.set(alias, name);

    return { answer, destination, name, aliases, address: addressAmong([...ownHosts, ...answer.addresses]) };
  });
}

/** Only the likeliest address counts. If a site cannot have it, the next may be that of a bridge for pods. */
function addressAmong(candidates: readonly string[]): string | undefined {
  const address = candidates.find((word) => isIPv4(word) && !/^(?:0|127)\./.test(word));
  return address !== undefined && isHostAddress(address) ? address : undefined;
}

export function hostOf(destination: string): string {
  return destination.slice(destination.lastIndexOf("@") + 1);
}

/** The names and addresses that the host's settings give it. */
export function ownHostsOf(answer: Answer): readonly string[] {
  if (answer.role === "control-plane") return [controlPlaneOf(answer).address ?? ""];

  // The files are written all the same, and loading the site then says what is wrong with them.
  const settings = tryOr(() => findService(siteHostOf(answer), "etcd")?.settings, undefined) ?? {};

  const urls = OWN_URL_SETTINGS.flatMap((setting) => settings[setting]?.split(",") ?? []);
  return urls.flatMap((url) => URL.parse(url)?.hostname ?? []);
}
