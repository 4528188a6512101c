/** Passes a machine's HTTP request to the supervisor's download proxy, and records what comes of it. */
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage, type RequestOptions, type ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { createSecureContext, TLSSocket, type SecureContext } from "node:tls";
import type { Clock } from "../../../core/index.ts";
import type { Recorder } from "../../../ledger/index.ts";
import type { RecordBlocked } from "./blocked-requests.ts";
import { CACHED_HEADER, MIRRORED_HEADER, REFUSAL_HEADER, type DownloadRefusal } from "./download-access.ts";

/** A program that gives up after this long without a byte has waited for the network, and has not just lost interest. */
const STALL_MS = 5000;

/** Besides the standard headers, these are names such as `PRIVATE-TOKEN` and `X-Api-Key`. */
const CREDENTIAL_HEADER = /^(?:authorization|cookie)$|token|key/;
/** GitHub and GitLab answer 404 to a stranger who asks for a private file. */
const DENIED_STATUSES: ReadonlySet<number> = new Set([401, 403, 404]);

/** Where a run's requests go, and what records them. */
export interface RelayOptions {
  /** The proxy's socket. */
  readonly socketPath: string;
  readonly clock: Clock;
  readonly recorder: Recorder;
  readonly recordBlocked: RecordBlocked;
  /** The site's `downloads`. */
  readonly listed: readonly string[];
}

/** Asks the proxy for a host's certificate. */
export async function certificateFor(name: string, { socketPath }: RelayOptions): Promise<SecureContext> {
  const pem = await text(
    await askProxy({ socketPath, path: `/certificate?${new URLSearchParams({ name }).toString()}` }),
  );
  return createSecureContext({ cert: pem, key: pem });
}

/** Never rejects. A refusal is recorded before the machine learns of it, so it lies within the step that asked. */
export async function relayDownload(
  request: IncomingMessage,
  response: ServerResponse,
  options: RelayOptions,
): Promise<void> {
  const url = urlOf(request);
  if (url === null) {
    response.writeHead(400).end();
    return;
  }

  const { clock, socketPath } = options;
  const startMs = clock.nowMs();
  const hangUp = new AbortController();
  const { signal } = hangUp;
  response.on("close", () => hangUp.abort());

  // Of the machine's headers only this one goes on, and never its body.
  const { accept } = request.headers;
  const headers = accept === undefined ? {} : { accept };
  const path = `/download?${new URLSearchParams({ url: url.href }).toString()}`;
  const answer = await askProxy({ socketPath, path, headers, signal, method: request.method }).catch(() => undefined);
  if (answer === undefined) {
    const detail = signal.aborted ? "no answer before the program gave up" : "Drillbook's download proxy has ended";
    refuse(response, { destination: url.host, reason: "unreachable", detail }, options);
    return;
  }

  const {
    [CACHED_HEADER]: cached,
    [MIRRORED_HEADER]: mirrored,
    [REFUSAL_HEADER]: refusal,
    "transfer-encoding": _own,
    ...passed
  } = answer.headers;
  if (typeof refusal === "string") {
    refuse(response, JSON.parse(decodeURIComponent(refusal)) as DownloadRefusal, options);
    return;
  }

  const { statusCode: status = 0 } = answer;
  if (DENIED_STATUSES.has(status) && hasCredentials(request)) {
    options.recordBlocked({ destination: url.host, download: { reason: "credentials", detail: `HTTP ${status}` } });
  }

  // apt would otherwise queue requests on one connection, and a refusal of one would end them all.
  response.writeHead(status, { ...passed, connection: "close" });
  const { bytes, hasBrokenOff } = await copyBody(answer, response, { clock, signal });
  if (hasBrokenOff) {
    refuse(response, { destination: url.host, reason: "unreachable", detail: "the transfer broke off" }, options);
    return;
  }

  const method = request.method === "HEAD" ? "HEAD" : "GET";
  const origin = { isCached: cached !== undefined, ...(mirrored !== undefined && ({ isMirrored: true } as const)) };
  const transfer = { method, url: url.origin + url.pathname, status, bytes, ...origin } as const;
  options.recorder.record({ kind: "download", atMs: clock.nowMs(), startMs, ...transfer });
  response.end();
}

function urlOf({ headers, socket, url = "" }: IncomingMessage): URL | null {
  const scheme = socket instanceof TLSSocket ? "https" : "http";
  return url.startsWith("/") && headers.host ? URL.parse(`${scheme}://${headers.host}${url}`) : null;
}

function hasCredentials({ headers }: IncomingMessage): boolean {
  return Object.keys(headers).some((name) => CREDENTIAL_HEADER.test(name));
}

async function askProxy(options: RequestOptions): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    httpRequest({ ...options, agent: false }, resolve)
      .on("error", reject)
      .end();
  });
}

/** `hasBrokenOff` is false if the machine hangs up on a transfer that is running well, as `curl | head` does. */
async function copyBody(
  answer: IncomingMessage,
  response: ServerResponse,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<{ readonly bytes: number; readonly hasBrokenOff: boolean }> {
  let bytes = 0;
  let waitingSinceMs: number | undefined = clock.nowMs();

  try {
    for await (const chunk of answer as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      waitingSinceMs = undefined;
      if (!response.write(chunk)) await once(response, "drain", { signal });
      waitingSinceMs = clock.nowMs();
    }
    return { bytes, hasBrokenOff: false };
  } catch {
    const hasStalled = waitingSinceMs !== undefined && clock.nowMs() - waitingSinceMs >= STALL_MS;
    return { bytes, hasBrokenOff: !signal.aborted || hasStalled };
  }
}

function refuse(response: ServerResponse, refusal: DownloadRefusal, { listed, recordBlocked }: RelayOptions): void {
  const { destination, ...download } = refusal;
  recordBlocked({ destination, download: { ...download, ...(download.reason === "not-listed" && { listed }) } });

  // `curl` without `--fail` would save an error page and exit with 0, and a later step would get the blame.
  response.destroy();
}
