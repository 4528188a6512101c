/** Says why Drillbook blocked a request, and what the user can do. */
import type { DownloadRefusalReason, EntryOf } from "../../../ledger/index.ts";

type BlockedRequest = Pick<EntryOf<"blocked-request">, "destination" | "download">;

/** Describes a blocked request in full sentences, with its fix. */
export function describeBlockedRequest({ destination, download }: BlockedRequest): string {
  // Never advise `allowOutside`: the destination may be the real cluster, and the command may delete its data.
  const blocked = `Drillbook blocked a request to ${destination}.`;
  if (download === undefined) {
    return `${blocked} If that is one of your cluster's servers, map it to one of the drill's machines. Otherwise, add a stub for its URL to your site, or skip the command.`;
  }

  const { detail = "", listed = [], reason } = download;
  const line = `downloads: [${[...listed, destination].map(inYaml).join(", ")}]`;
  const textByReason: Readonly<Record<DownloadRefusalReason, string>> = {
    "not-listed": `${blocked} If that is one of your cluster's servers, add it to the site's hosts. If it is a service that the drill can do without, add a stub for its URL. To download from it, put this line into site.yaml: ${line}`,
    "not-allowed": `${blocked} The machines can download only over HTTP and HTTPS, from a host name on its default port. Add a stub for the URL to your site, or skip the command.`,
    site: `${blocked} It leads to a server of your site, and Drillbook never connects to those. Download from another host, or add a stub for its URL to your site.`,
    "local-address": `${blocked} On the computer that runs the drill, that name has a loopback or link-local address. To download from such a server, name it in DRILLBOOK_DOWNLOAD_MIRROR.`,
    method: `Drillbook blocked a ${detail} request to ${destination}, because the machines can send only GET and HEAD. Add a stub for its URL to your site, or skip the command.`,
    credentials: `${destination} answered ${detail} to a download whose credentials Drillbook does not pass on. Serve the file from DRILLBOOK_DOWNLOAD_MIRROR, or skip the command.`,
    unreachable: `The computer that runs the drill could not download from ${destination} (${detail}). Check its network, proxy and mirror, and run the drill again.`,
  };
  return textByReason[reason];
}

/** In YAML, a plain value cannot start with `*`. */
function inYaml(host: string): string {
  return host.startsWith("*") ? `"${host}"` : host;
}
