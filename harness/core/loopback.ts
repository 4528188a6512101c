import { isIPv4 } from "node:net";

/** Whether a host name or an address, such as `localhost` or `127.0.1.1`, leads only to the machine that uses it. */
export function isLoopbackHost(host: string): boolean {
  if (isIPv4(host)) return host.startsWith("127.");
  return ["localhost", "::1", "[::1]"].includes(host.toLowerCase());
}

/** Whether a URL, such as `https://127.0.1.1:2380`, leads only to the machine that uses it. */
export function isLoopbackUrl(url: string): boolean {
  return isLoopbackHost(URL.parse(url)?.hostname ?? "");
}
