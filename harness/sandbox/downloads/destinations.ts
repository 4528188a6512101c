/** Checks where a download leads: first by its URL, and then by the addresses of its host. */
import type { LookupAddress } from "node:dns";
import { BlockList, isIP } from "node:net";
import { isDownloadUrl, isOfSite, mayBeListed, type DownloadRules } from "../machine/index.ts";
import { RefusalError } from "./refusal.ts";

/** These lead to this computer, or to a cloud's metadata service. A `BlockList` also finds IPv4 addresses that are written as IPv6. */
const LOCAL_ADDRESSES = new BlockList();
LOCAL_ADDRESSES.addSubnet("0.0.0.0", 8);
LOCAL_ADDRESSES.addSubnet("127.0.0.0", 8);
LOCAL_ADDRESSES.addSubnet("169.254.0.0", 16);
LOCAL_ADDRESSES.addAddress("::", "ipv6");
LOCAL_ADDRESSES.addAddress("::1", "ipv6");
LOCAL_ADDRESSES.addSubnet("fe80::", 10, "ipv6");

/** @throws RefusalError unless the rules allow the URL. */
export function requireAllowedUrl(rules: DownloadRules, url: URL): void {
  if (isOfSite(rules, url.hostname)) throw new RefusalError(url, "site");
  if (isDownloadUrl(rules, url)) return;

  const isHttp = url.protocol === "http:" || url.protocol === "https:";
  throw new RefusalError(url, isHttp && mayBeListed(rules, url.host) ? "not-listed" : "not-allowed");
}

/** @throws RefusalError if one of the addresses of the URL's host belongs to the site. */
export function refuseSiteAddresses(rules: DownloadRules, url: URL, addresses: readonly LookupAddress[]): void {
  const siteAddresses = new BlockList();
  for (const address of rules.siteAddresses) siteAddresses.addAddress(address, familyOf(address));

  if (includesAny(siteAddresses, addresses)) throw new RefusalError(url, "site");
}

/** @throws RefusalError if one of the addresses of the URL's host is a loopback or link-local address. */
export function refuseLocalAddresses(url: URL, addresses: readonly LookupAddress[]): void {
  if (includesAny(LOCAL_ADDRESSES, addresses)) throw new RefusalError(url, "local-address");
}

function includesAny(list: BlockList, addresses: readonly LookupAddress[]): boolean {
  return addresses.some(({ address }) => list.check(address, familyOf(address)));
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 6 ? "ipv6" : "ipv4";
}
