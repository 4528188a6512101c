/** Makes a machine's download on this computer, with its mirror, proxy and CAs. */
import type { LookupAddress } from "node:dns";
import { lookup } from "node:dns/promises";
import { setTimeout } from "node:timers/promises";
import type { SecureContext } from "node:tls";
import { messageOf } from "../../core/index.ts";
import type { DownloadRules } from "../machine/index.ts";
import {
  isServerFailure,
  isTransient,
  MAX_REDIRECTS,
  mirroredUrl,
  proxyFor,
  redirectTarget,
  RETRY_DELAYS_MS,
  sendRequest,
  ServerError,
  withoutCredentials,
  type HttpResponse,
  type ToolHost,
} from "../programs/index.ts";
import { refuseLocalAddresses, refuseSiteAddresses, requireAllowedUrl } from "./destinations.ts";
import { RefusalError } from "./refusal.ts";

/** All that is passed on of a machine's request. */
export interface DownloadRequest {
  readonly method: "GET" | "HEAD";
  /** Without a user and a password. */
  readonly url: URL;
  /** The header `Accept`, by which pip, for example, chooses the format of an index. */
  readonly accept: string | undefined;
}

/** What all downloads of a site share. */
export interface UpstreamOptions {
  readonly rules: DownloadRules;
  /** Names the mirror and the proxy. */
  readonly environment: ToolHost["environment"];
  readonly secureContext: SecureContext;
  readonly signal: AbortSignal;
}

const REDIRECT_STATUSES: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
const UNAUTHORIZED = 401;
const PROXY_WANTS_LOGIN = 407;

/**
 * Requests an allowed URL. A server's redirect is checked and returned, so that the machine's program follows it or not,
 * as it would in production. The redirects of the user's mirror are checked and followed here.
 * @throws RefusalError, also if no server answers.
 */
export async function requestUpstream(request: DownloadRequest, options: UpstreamOptions): Promise<HttpResponse> {
  const delaysMs = [...RETRY_DELAYS_MS];

  for (;;) {
    try {
      return await requestOnce(request, options);
    } catch (error) {
      if (error instanceof RefusalError) throw error;

      const delayMs = isTransient(error) ? delaysMs.shift() : undefined;
      if (delayMs === undefined) {
        throw new RefusalError(request.url, "unreachable", withoutCredentials(messageOf(error)));
      }

      await setTimeout(delayMs, undefined, { signal: options.signal });
    }
  }
}

/** The URL to which an answer redirects. Undefined if it is no redirect. */
export function locationOf(url: URL, { headers, statusCode }: HttpResponse): URL | undefined {
  const { location } = headers;
  const isRedirect = REDIRECT_STATUSES.has(statusCode) && typeof location === "string";
  return isRedirect ? new URL(location, url) : undefined;
}

async function requestOnce(request: DownloadRequest, options: UpstreamOptions): Promise<HttpResponse> {
  const { url } = request;
  const mirrored = mirroredUrl(url.href, options.environment);
  if (mirrored !== url.href) return requestFromMirror({ ...request, url: new URL(mirrored) }, options);

  await using failure = new AsyncDisposableStack();
  const response = failure.use(await send(request, options, await checkedAddressesOf(url, options)));

  const target = locationOf(url, response);
  if (target !== undefined) requireAllowedUrl(options.rules, target);

  failure.move();
  return response;
}

/** The user chose the mirror, so it may have any address. What it redirects to must be allowed. */
async function requestFromMirror(request: DownloadRequest, options: UpstreamOptions): Promise<HttpResponse> {
  let { url } = request;
  let isAtMirror = true;

  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    await using unused = new AsyncDisposableStack();
    const addresses = isAtMirror ? undefined : await checkedAddressesOf(url, options);
    const response = unused.use(await send({ ...request, url }, options, addresses));
    if (isAtMirror && response.statusCode === UNAUTHORIZED) throw new Error(`the mirror answers HTTP ${UNAUTHORIZED}`);

    if (locationOf(url, response) === undefined) {
      unused.move();
      return response;
    }

    url = redirectTarget(url, response);
    isAtMirror &&= url.origin === request.url.origin;
    if (!isAtMirror) requireAllowedUrl(options.rules, url);
  }

  throw new Error("too many redirects");
}

/** The addresses to connect to. Undefined if the user's proxy makes the connection. */
async function checkedAddressesOf(
  url: URL,
  { environment, rules }: UpstreamOptions,
): Promise<readonly LookupAddress[] | undefined> {
  const lookingUp = lookup(url.hostname, { all: true });

  if (proxyFor(url, environment) !== undefined) {
    // Behind a proxy, this computer often resolves only the company's own names.
    refuseSiteAddresses(rules, url, await lookingUp.catch(() => []));
    return undefined;
  }

  const addresses = await lookingUp;
  refuseSiteAddresses(rules, url, addresses);
  refuseLocalAddresses(url, addresses);
  return addresses;
}

async function send(
  { accept, method, url }: DownloadRequest,
  { environment, secureContext, signal }: UpstreamOptions,
  addresses: readonly LookupAddress[] | undefined,
): Promise<HttpResponse> {
  const response = await sendRequest(url, { accept, addresses, environment, method, secureContext, signal });
  if (!isServerFailure(response) && response.statusCode !== PROXY_WANTS_LOGIN) return response;

  await using _failed = response;
  throw new ServerError(response);
}
