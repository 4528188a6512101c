/** Reads the entries of `stubs`. See docs/reference/site.md. */
import { posix } from "node:path";
import { isLoopbackHost } from "../../core/index.ts";
import type { SiteHost, SiteStub } from "./site.ts";

const UNIT_TYPE = /\.(?:service|socket|timer)$/;
const OTHER_UNIT_TYPE = /\.(?:target|mount|automount|path|slice|scope|swap|device)$/;
const NAME = /^\w[\w.@+-]*$/;
const PATH = /^(?:\/(?!\.\.?(?:\/|$))[\w.@+-]+)+$/;
/** A machine cannot change the programs in these folders. */
const SYSTEM_PATH = /^\/(?:usr(?!\/local\/)|bin|sbin|lib)\//;

/** The programs and units that a drill tests or needs, by what they belong to. */
const RESERVED_NAMES: Readonly<Record<string, RegExp>> = {
  "the store": /^(?:etcd(?:ctl|utl)?(?:-[\d.]+)?|(?:k8s-)?dqlite(?:-demo)?|kine)$/,
  systemd: /^(?:systemctl|journalctl|service|systemd(?:-.+)?)$/,
  SSH: /^(?:sshd?|scp|sftp)$/,
  "what Drillbook needs on a machine": new RegExp(
    `^(?:${[
      "drillbook-.+|sessions|bash|sh|env|sudo|perl|python3|script|stty|timeout|sleep|ip|iptables|ss|ps|pgrep|getent",
      "awk|cat|chmod|chown|cksum|cp|date|find|grep|head|install|ls|mkdir|mkfifo|mktemp|mv|readlink|rm|sed|stat|tail|xargs",
    ].join("|")})$`,
  ),
};

/** A URL stands for all paths of its host and port. The path is dropped, since that of a webhook is a secret. */
export function parseStub(text: string, place: string): SiteStub {
  if (text.includes("://")) return { kind: "url", name: URL.parse(text)?.origin ?? text, place };
  return { kind: UNIT_TYPE.test(text) ? "unit" : "program", name: text, place };
}

/** Says why a site cannot have this stub. Undefined if it can. */
export function stubProblem(stub: SiteStub, hosts: readonly SiteHost[]): string | undefined {
  const { kind, name } = stub;
  if (kind === "url") return urlProblem(name, hosts);

  if (OTHER_UNIT_TYPE.test(name)) return "only a service, a socket or a timer can be a stub.";
  if (!NAME.test(name) && !(kind === "program" && PATH.test(name))) {
    return "expected a program such as apt-get or /opt/bin/notify, a unit such as patroni.service, or a URL.";
  }

  const [owner] = Object.entries(RESERVED_NAMES).find(([, names]) => names.test(baseNameOf(stub))) ?? [];
  if (owner !== undefined) return `no stub may replace ${name}: it is part of ${owner}. Remove it.`;
  if (SYSTEM_PATH.test(name)) {
    return `${name} is in a system directory. List it as ${baseNameOf(stub)}, without the path.`;
  }

  const path = kind === "unit" ? `/etc/systemd/system/${name}` : name;
  const host = hosts.find(({ files }) => path in files);
  return host && `the site also has ${host.folder}${path}. Remove either.`;
}

/** A program's name without its folder, or a unit's without its type. */
export function baseNameOf({ name }: SiteStub): string {
  return posix.basename(name).replace(UNIT_TYPE, "");
}

function urlProblem(origin: string, hosts: readonly SiteHost[]): string | undefined {
  const { hostname = "", protocol = "" } = URL.parse(origin) ?? {};
  if (!/^https?:$/.test(protocol) || !/^\w[\w.-]*$/.test(hostname)) {
    return "expected a URL such as https://hooks.example.com.";
  }

  const names = hosts.flatMap(({ address = "", aliases, name }) => [name, address, ...aliases]);
  const isOfSite = names.some((name) => name.toLowerCase() === hostname);
  // The last three are the drill's own network, and kind's Services and pods.
  const isOfEveryDrill =
    isLoopbackHost(hostname) ||
    /^(?:workstation|kubernetes(?:\.default)?)$|\.(?:svc|cluster\.local)$/.test(hostname) ||
    /^(?:0\.0|198\.1[89]|10\.96|10\.244)\.\d+\.\d+$/.test(hostname);
  return isOfSite || isOfEveryDrill
    ? `no stub may replace ${hostname}: it is part of the drill. Remove it.`
    : undefined;
}
