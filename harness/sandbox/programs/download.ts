/** Follows a download's redirects, and tells which of its failures are worth another attempt. */
import { codeOf, messageOf } from "../../core/index.ts";
import { sendRequest, type HttpResponse, type RequestOptions } from "./request.ts";

/** The most redirects that one download may take. */
export const MAX_REDIRECTS = 20;

/** The first request got no response at all, so this computer may be offline. */
export class UnreachableError extends Error {}

/** The server is busy or has failed. */
export class ServerError extends Error {
  /** The wait that the server asks for with `Retry-After`, or 0. */
  readonly retryAfterMs: number;

  constructor({ headers, statusCode }: HttpResponse) {
    super(`HTTP ${statusCode}`);

    // The header holds either seconds or a date.
    const value = String(headers["retry-after"]).trim();
    const waitMs = /^\d+$/.test(value) ? Number(value) * 1000 : Date.parse(value) - Date.now();
    this.retryAfterMs = waitMs > 0 ? waitMs : 0;
  }
}

const TRANSIENT_CODES = new Set(["EAI_AGAIN", "ECONNRESET", "EPIPE", "UND_ERR_SOCKET", "UND_ERR_BODY_TIMEOUT"]);

/** Whether the same request may succeed in a moment. */
export function isTransient(error: unknown): boolean {
  const cause = error instanceof UnreachableError ? error.cause : error;
  return cause instanceof ServerError || TRANSIENT_CODES.has(codeOf(cause));
}

/**
 * Requests `url`, follows redirects, and passes the response to `read`.
 * @throws UnreachableError without a first response; Error for a status other than 200, or a redirect away from HTTPS.
 */
export async function httpGet<T>(
  url: string,
  options: RequestOptions,
  read: (response: HttpResponse) => Promise<T>,
): Promise<T> {
  let address = new URL(url);

  // undici's redirect interceptor would also follow a redirect from HTTPS to HTTP.
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    await using response = await sendRequest(address, options).catch((cause: unknown) => {
      throw redirects === 0 ? new UnreachableError(messageOf(cause), { cause }) : cause;
    });
    if (response.statusCode === 200) return await read(response);

    address = redirectTarget(address, response);
  }

  throw new Error("too many redirects");
}

/** Whether the status says that the server is busy or has failed. */
export function isServerFailure({ statusCode }: HttpResponse): boolean {
  return statusCode >= 500 || statusCode === 408 || statusCode === 429;
}

/** Returns where a response leads. @throws if it is no redirect, or leads away from HTTPS. */
export function redirectTarget(address: URL, response: HttpResponse): URL {
  const { headers, statusCode } = response;
  if (isServerFailure(response)) throw new ServerError(response);

  const { location } = headers;
  if (typeof location !== "string") {
    throw new Error(`HTTP ${statusCode}`);
  }

  const target = new URL(location, address);
  if (address.protocol === "https:" && target.protocol !== "https:") {
    throw new Error("redirected away from HTTPS");
  }

  // A mirror's credentials are only for its own scheme, host and port.
  if (target.origin === address.origin && target.username === "") {
    target.username = address.username;
    target.password = address.password;
  }

  return target;
}

/** Removes the user and password from each URL in a message. */
export function withoutCredentials(text: string): string {
  return text.replaceAll(/:\/\/[^\s/]*@/g, "://");
}
