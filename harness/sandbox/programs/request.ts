/** Makes one HTTP request with this computer's proxy and CAs. It follows no redirect, and does not retry. */
import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import { unescape } from "node:querystring";
import { createSecureContext, type SecureContext } from "node:tls";
import type { Dispatcher } from "undici";
import { trustedCertificates } from "./certificates.ts";
import type { ToolHost } from "./program.ts";
import { proxyFor } from "./proxy.ts";

/** A proxy that scans a file answers only once it has all of it. */
const IDLE_TIMEOUT_MS = 120_000;
const CONNECT_TIMEOUT_MS = 20_000;

/** A response of any status. Disposing of it closes its connection. */
export type HttpResponse = Dispatcher.ResponseData & AsyncDisposable;

/** What a request needs besides its address. */
export interface RequestOptions {
  /** Names the proxy and the CAs. Default: the environment of this process. */
  readonly environment?: ToolHost["environment"];
  readonly signal?: AbortSignal | undefined;
  /** Default: GET. */
  readonly method?: "GET" | "HEAD";
  /** The header `Accept`. Default: none. */
  readonly accept?: string | undefined;
  /** The addresses for a connection without a proxy. Default: those that the host's name resolves to. */
  readonly addresses?: readonly LookupAddress[] | undefined;
  /** The result of `secureContextOf`, which is slow for many requests. Default: a new one. */
  readonly secureContext?: SecureContext;
}

/** The TLS settings with this computer's CAs. */
export function secureContextOf(environment: ToolHost["environment"]): SecureContext {
  // Like curl, accept a chain that ends at a trusted intermediate CA.
  return createSecureContext({ ca: trustedCertificates(environment), allowPartialTrustChain: true });
}

/** Sends a request. A user and password in `address` are sent as basic authentication. @throws without a response. */
export async function sendRequest(address: URL, options: RequestOptions): Promise<HttpResponse> {
  const { accept, method = "GET", signal = null } = options;
  const dispatcher = await dispatcherFor(address, options);

  // undici has no single timeout for the connection, the proxy's tunnel and the headers together.
  const timeout = Promise.withResolvers<never>();
  using _timer = setTimeout(() => timeout.reject(new Error("no answer")), IDLE_TIMEOUT_MS);

  try {
    const { origin, pathname, search } = address;
    const headers = { "user-agent": "drillbook", ...(accept !== undefined && { accept }), ...authorizationOf(address) };
    const request = dispatcher.request({ method, origin, path: pathname + search, headers, signal });

    const response = await Promise.race([request, timeout.promise]);
    return { ...response, [Symbol.asyncDispose]: async () => close(response, dispatcher) };
  } catch (error) {
    await dispatcher.destroy();
    throw error;
  }
}

async function close({ body }: Dispatcher.ResponseData, dispatcher: Dispatcher): Promise<void> {
  // A body that nobody has read to its end reports the closed connection as an error.
  body.on("error", () => {});
  await dispatcher.destroy();
}

async function dispatcherFor(address: URL, options: RequestOptions): Promise<Dispatcher> {
  // Load undici lazily, because most runs download nothing.
  const { Agent, ProxyAgent } = await import("undici");

  const { addresses, environment = process.env, secureContext = secureContextOf(environment) } = options;
  const tls = { secureContext };
  const timeouts = { connectTimeout: CONNECT_TIMEOUT_MS, bodyTimeout: IDLE_TIMEOUT_MS };

  const proxy = proxyFor(address, environment);
  if (proxy === undefined) {
    return new Agent({ ...timeouts, connect: { ...tls, ...(addresses && { lookup: lookupFrom(addresses) }) } });
  }

  // undici always lets a SOCKS proxy resolve the name, which curl calls `socks5h`.
  const uri = proxy.href.replace(/^socks5h:/, "socks5:");
  return new ProxyAgent({ ...timeouts, uri, proxyTls: tls, requestTls: tls });
}

/** A second query could get another answer than the one that the caller has checked. */
function lookupFrom(addresses: readonly LookupAddress[]): LookupFunction {
  return (_name, { all }, callback) => {
    const [first] = addresses;
    if (all === true || first === undefined) callback(null, [...addresses]);
    else callback(null, first.address, first.family);
  };
}

function authorizationOf({ password, username }: URL): { readonly authorization?: string } {
  if (username === "" && password === "") return {};

  const credentials = Buffer.from(`${unescape(username)}:${unescape(password)}`);
  return { authorization: `Basic ${credentials.toString("base64")}` };
}
