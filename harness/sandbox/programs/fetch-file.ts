/** Downloads a file with retries, from the user's mirror if there is one, and verifies its checksum. */
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { setTimeout } from "node:timers/promises";
import { DrillError, fileHash, formatMs, messageOf } from "../../core/index.ts";
import { httpGet, isTransient, ServerError, UnreachableError, withoutCredentials } from "./download.ts";
import type { ObtainOptions, ToolHost } from "./program.ts";
import type { HttpResponse } from "./request.ts";

/** Names a mirror. `https://github.com/PATH` is then downloaded from `MIRROR/github.com/PATH`. */
export const MIRROR_VARIABLE = "DRILLBOOK_DOWNLOAD_MIRROR";

/** The waits before the further attempts after a transient failure. */
export const RETRY_DELAYS_MS: readonly number[] = [500, 2_000];
/** If a server asks for a longer wait, the download fails at once, and the next source is tried. */
const MAX_RETRY_AFTER_MS = 300_000;

/** A download that is not the published file. Unlike a failed download, it stops the search for the program. */
export class ChecksumError extends DrillError {}

/** Why a server or a mirror could not be reached. Later programs then do not wait for it again. */
const offlineReasons = new Map<string, string>();

export function whyOffline(host: ToolHost, url: string): string | undefined {
  return offlineReasons.get(serverOf(host, url));
}

/** @throws ChecksumError, or as `fetchText` does. */
export async function fetchFile(
  host: ToolHost,
  { file, sha256, url }: { readonly url: string; readonly sha256: string; readonly file: string },
  options: ObtainOptions,
): Promise<void> {
  await fetchWithRetries(host, url, options, async (response) => {
    const output = createWriteStream(file);
    const megabytes = (bytes: unknown): string => (Number(bytes) / 1e6).toFixed(0);
    const { "content-length": totalBytes } = response.headers;
    const total = totalBytes === undefined ? "" : ` of ${megabytes(totalBytes)}`;

    using _timer = setInterval(() => options.status?.(`  ${megabytes(output.bytesWritten)}${total} MB`), 1000);
    await pipeline(response.body, output);
  });

  const actual = await fileHash(file);
  if (actual !== sha256) {
    const message = `${withoutCredentials(url)} has the sha256 ${actual}, not ${sha256}. It was deleted. Check your proxy or mirror.`;
    throw new ChecksumError("environment", "programs", message);
  }
}

/** @throws DrillError `environment` if the last attempt fails; `interrupted` when the signal aborts. */
export async function fetchText(host: ToolHost, url: string, options: ObtainOptions): Promise<string> {
  return fetchWithRetries(host, url, options, async ({ body }) => body.text());
}

type Read<T> = (response: HttpResponse) => Promise<T>;

async function fetchWithRetries<T>(host: ToolHost, url: string, options: ObtainOptions, read: Read<T>): Promise<T> {
  const { signal } = options;
  const shownUrl = withoutCredentials(url);
  const interruption = new DrillError("interrupted", "programs", `Stopped while downloading ${shownUrl}.`);
  const delaysMs = [...RETRY_DELAYS_MS];

  for (;;) {
    try {
      return await fetchOnce(host, url, options, read);
    } catch (cause) {
      if (signal?.aborted) throw interruption;

      const askedMs = cause instanceof ServerError ? cause.retryAfterMs : 0;
      const askedWait = askedMs > 0 ? `, and the server asks to wait ${formatMs(askedMs)}` : "";
      const message = `cannot download ${shownUrl} (${messageOf(cause)}${askedWait})`;

      const delayMs = isTransient(cause) ? delaysMs.shift() : undefined;
      if (delayMs === undefined || askedMs > MAX_RETRY_AFTER_MS) {
        if (cause instanceof UnreachableError) offlineReasons.set(serverOf(host, url), message);
        throw new DrillError("environment", "programs", message, { cause });
      }

      options.progress(`${message}; trying again`);
      await setTimeout(Math.max(delayMs, askedMs), undefined, { signal }).catch(() => {
        throw interruption;
      });
    }
  }
}

async function fetchOnce<T>(host: ToolHost, url: string, options: ObtainOptions, read: Read<T>): Promise<T> {
  const address = mirroredUrl(url, host.environment);

  const startedMs = performance.now();
  const showWait = (): void => options.status?.(`  waiting for an answer, ${formatMs(performance.now() - startedMs)}`);
  using waitTimer = setInterval(showWait, 2000);

  return await httpGet(address, { environment: host.environment, signal: options.signal }, async (response) => {
    clearInterval(waitTimer);
    return read(response);
  });
}

/** Returns the URL on the user's mirror, or the same URL if no mirror serves it. @throws if the setting is not a URL. */
export function mirroredUrl(url: string, environment: ToolHost["environment"]): string {
  const mirror = mirrorOf(environment);
  // The error of `new URL` would carry the mirror's password.
  if (mirror !== "" && !URL.canParse(mirror)) throw new Error(`${MIRROR_VARIABLE} is not a valid URL`);

  return mirror === "" ? url : url.replace(/^https:\/|^http:\/(?=\/\w+\.debian\.org\/)/, () => mirror);
}

function mirrorOf(environment: ToolHost["environment"]): string {
  return environment[MIRROR_VARIABLE]?.replace(/\/+$/, "") ?? "";
}

function serverOf(host: ToolHost, url: string): string {
  return (url.startsWith("https:") && mirrorOf(host.environment)) || new URL(url).origin;
}
