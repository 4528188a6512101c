/** The supervisor's end of the machines' downloads. machine/external-network/download-access.ts has the protocol. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { join } from "node:path";
import { unescape } from "node:querystring";
import { pipeline } from "node:stream/promises";
import {
  CACHED_HEADER,
  MIRRORED_HEADER,
  DOWNLOAD_AUTHORITY_NAME,
  privateFolder,
  REFUSAL_HEADER,
  shortPathTo,
  stateFolder,
  type DownloadAccess,
  type DownloadRules,
} from "../machine/index.ts";
import { mirroredUrl, secureContextOf, type ToolHost } from "../programs/index.ts";
import { makeAuthority, type Authority } from "../store/index.ts";
import { DownloadCache } from "./cache.ts";
import { requireAllowedUrl } from "./destinations.ts";
import { RefusalError } from "./refusal.ts";
import type { DownloadRequest, UpstreamOptions } from "./upstream.ts";

/** What answers the requests on one socket. */
interface Endpoint extends UpstreamOptions {
  readonly cache: DownloadCache;
  readonly authority: Authority;
}

/** Serves the downloads of all runs of a command. Its CA's key stays in this process. Disposing removes the cache. */
export class DownloadProxy implements Disposable {
  readonly #environment: ToolHost["environment"];
  readonly #cleanup = new DisposableStack();
  readonly #folder = this.#cleanup.use(privateFolder(stateFolder()));
  readonly #authority = makeAuthority(DOWNLOAD_AUTHORITY_NAME);
  readonly #accessByRules = new Map<string, Promise<DownloadAccess>>();
  readonly #cacheByAllowed = new Map<string, DownloadCache>();

  /** @param environment names the mirror, the proxy and the CAs. */
  constructor(environment: ToolHost["environment"] = process.env) {
    this.#environment = environment;
  }

  /** Returns the socket on which these rules apply. Runs with equal rules share it. */
  async open(rules: DownloadRules): Promise<DownloadAccess> {
    const key = JSON.stringify(rules);
    const access = this.#accessByRules.get(key) ?? this.#listen(rules, `${this.#accessByRules.size}.sock`);
    this.#accessByRules.set(key, access);
    return access;
  }

  [Symbol.dispose](): void {
    this.#cleanup.dispose();
  }

  /** Sites that allow other hosts share no cache, because a stored answer may have come by a redirect to such a host. */
  #cacheOf({ downloads, repositories }: DownloadRules): DownloadCache {
    const key = JSON.stringify([downloads, repositories]);
    const cache = this.#cacheByAllowed.get(key) ?? new DownloadCache(this.#folder.path);
    this.#cacheByAllowed.set(key, cache);
    return cache;
  }

  async #listen(rules: DownloadRules, socketName: string): Promise<DownloadAccess> {
    const authority = await this.#authority;
    const environment = this.#environment;
    const { signal } = this.#cleanup.adopt(new AbortController(), (controller) => controller.abort());
    const cache = this.#cacheOf(rules);
    const endpoint = { authority, cache, environment, rules, secureContext: secureContextOf(environment), signal };

    const server = createServer((request, response) => {
      // The worker records an answer that breaks off.
      serve(request, response, endpoint).catch(() => response.destroy());
    });
    const socket = join(this.#folder.path, socketName);
    server.listen(this.#cleanup.use(shortPathTo(socket)).path).unref();
    this.#cleanup.defer(() => server.close().closeAllConnections());
    await once(server, "listening");

    return { socket, authority: authority.certificate, rules };
  }
}

async function serve(request: IncomingMessage, response: ServerResponse, endpoint: Endpoint): Promise<void> {
  const { pathname, searchParams } = new URL(request.url ?? "", "http://proxy");

  if (pathname === "/certificate") {
    const addresses = searchParams.getAll("name");
    const { certificate, key } = await endpoint.authority.issue({ name: "download", addresses, usages: ["server"] });
    response.end(certificate + key);
    return;
  }

  try {
    const download = checkedRequestOf(request, new URL(searchParams.get("url") ?? ""), endpoint.rules);
    const { body, headers, isCached, status } = await endpoint.cache.get(download, endpoint);

    const isMirrored = mirroredUrl(download.url.href, endpoint.environment) !== download.url.href;
    const origin = { ...(isCached && { [CACHED_HEADER]: "true" }), ...(isMirrored && { [MIRRORED_HEADER]: "true" }) };

    response.writeHead(status, { ...headers, ...origin }).flushHeaders();
    await pipeline(body.read(), response);
  } catch (error) {
    if (!(error instanceof RefusalError)) throw error;

    response.writeHead(403, { [REFUSAL_HEADER]: encodeURIComponent(JSON.stringify(error.refusal)) }).end();
  }
}

/** @throws RefusalError */
function checkedRequestOf({ headers, method }: IncomingMessage, asked: URL, rules: DownloadRules): DownloadRequest {
  requireAllowedUrl(rules, asked);
  if (method !== "GET" && method !== "HEAD") throw new RefusalError(asked, "method", method);

  // A mirror that decodes `..%2F` would leave the folder of the allowed host.
  const leavesHost = unescape(asked.pathname).split(/[/\\]/).includes("..");
  if (leavesHost) throw new RefusalError(asked, "not-allowed");

  return { method, url: new URL(asked.origin + asked.pathname + asked.search), accept: headers.accept };
}
