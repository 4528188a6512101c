/** Reads the proxy settings by curl's rules (https://everything.curl.dev/usingcurl/proxies/env.html). */
import { BlockList, isIP } from "node:net";
import { unescape } from "node:querystring";
import { tryOr } from "../../core/index.ts";
import type { ToolHost } from "./program.ts";

type Environment = ToolHost["environment"];

/** The variables that name a proxy. Docker passes them to a build without recording them in the image. */
export const PROXY_VARIABLES: readonly string[] = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"].flatMap(
  (name) => [name, name.toLowerCase()],
);

/** The first variable that is not empty counts. curl ignores `HTTP_PROXY`, but many users set no other for HTTP. */
const VARIABLES_OF_SETTING = {
  http_proxy: ["http_proxy", "all_proxy", "ALL_PROXY", "HTTP_PROXY"],
  https_proxy: ["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"],
  no_proxy: ["no_proxy", "NO_PROXY"],
};

const DEFAULT_PROXY_PORT = 1080;

const IPV4 = { family: "ipv4", allBits: 32 } as const;
const IPV6 = { family: "ipv6", allBits: 128 } as const;

/**
 * The settings in a form that every program reads alike: full URLs, and each name in both cases.
 * For example, apt reads only `http_proxy` and needs a scheme there, and Go ignores `ALL_PROXY`.
 */
export function proxySettingsOf(environment: Environment): Readonly<Record<string, string>> {
  const settings: Record<string, string> = {};

  for (const [name, variables] of Object.entries(VARIABLES_OF_SETTING)) {
    const value = variables.map((variable) => environment[variable]).find(Boolean);
    if (value === undefined) continue;

    const setting = name === "no_proxy" ? value : fullProxyUrl(value);
    settings[name.toUpperCase()] = setting;
    settings[name] = setting;
  }

  return settings;
}

/** The proxy for a request, or undefined for a direct connection. @throws if the setting is not a URL. */
export function proxyFor(address: URL, environment: Environment): URL | undefined {
  const settings = proxySettingsOf(environment);
  const name = address.protocol === "https:" ? "https_proxy" : "http_proxy";
  const value = settings[name];
  if (value === undefined || isExempt(address, settings["no_proxy"] ?? "")) return undefined;

  // The message must not quote the value, which may hold a password.
  const proxy = URL.parse(value);
  if (proxy === null) throw new Error(`the proxy in ${name.toUpperCase()} or ALL_PROXY is not a valid URL`);
  return proxy;
}

/** Adds curl's default scheme and port. An invalid value stays as it is, so that only a download fails on it. */
function fullProxyUrl(value: string): string {
  const url = URL.parse(value.includes("://") ? value : `http://${value}`);
  if (url === null) return value;

  // `URL` drops a port that is the scheme's default, such as 80.
  const writtenPort = /:(\d+)\/?$/.exec(value)?.[1];
  const port = url.port || (writtenPort ?? (url.protocol === "https:" ? 443 : DEFAULT_PROXY_PORT));

  const parts = [url.username, url.password].map((part) => encodeURIComponent(unescape(part)));
  const credentials = url.username === "" ? "" : `${parts.join(":")}@`;
  return `${url.protocol}//${credentials}${url.hostname}:${port}`;
}

/** Whether NO_PROXY lists the host. undici's own matcher knows no ranges, such as `10.0.0.0/8`. */
function isExempt({ hostname }: URL, noProxy: string): boolean {
  if (noProxy === "*") return true;

  const host = hostname.replaceAll(/^\[|\]$|\.$/g, "");
  const entries = noProxy.toLowerCase().match(/[^\s,]+/g) ?? [];
  return entries.some((entry) => (isIP(host) === 0 ? isInDomain(host, entry) : isInRange(host, entry)));
}

function isInDomain(host: string, entry: string): boolean {
  const domain = entry.replaceAll(/^\.|\.$/g, "");
  return host === domain || host.endsWith(`.${domain}`);
}

/** @param entry an address, or a range in CIDR notation. Anything else matches nothing. */
function isInRange(address: string, entry: string): boolean {
  const { family, allBits } = isIP(address) === 4 ? IPV4 : IPV6;
  const [network = "", bits = allBits] = entry.split("/");

  return tryOr(() => {
    const range = new BlockList();
    range.addSubnet(network, Number(bits), family);
    return range.check(address, family);
  }, false);
}
