/** Keeps the answers to downloads until the command ends, so that each file is fetched once. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { MAX_REDIRECTS, type HttpResponse } from "../programs/index.ts";
import { GrowingFile } from "./growing-file.ts";
import { locationOf, requestUpstream, type DownloadRequest, type UpstreamOptions } from "./upstream.ts";

/** The headers that a machine gets. `Accept-Ranges` is not among them, because the proxy serves only whole files. */
const PASSED_HEADERS: ReadonlySet<string> = new Set([
  "content-disposition",
  "content-encoding",
  "content-length",
  "content-type",
  "etag",
  "last-modified",
  "location",
  "www-authenticate",
]);

/** A server's answer, whose body may still be arriving. */
export interface Answer {
  readonly status: number;
  readonly headers: HttpResponse["headers"];
  readonly body: GrowingFile;
  readonly redirectsTo: URL | undefined;
}

/** Stores answers in a folder. */
export class DownloadCache {
  readonly #folder: string;
  readonly #answers = new Map<string, Answer>();
  readonly #pending = new Map<string, Promise<Answer>>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Machines that ask at the same time share one download, which counts as cached for none. @throws RefusalError */
  async get(request: DownloadRequest, options: UpstreamOptions): Promise<Answer & { readonly isCached: boolean }> {
    const key = keyOf(request);
    const stored = this.#answers.get(key);
    if (stored !== undefined && this.#leadsToFile(request)) {
      return { ...stored, isCached: stored.body.state === "complete" };
    }

    const pending = this.#pending.get(key) ?? this.#download(request, options).finally(() => this.#pending.delete(key));
    this.#pending.set(key, pending);
    return { ...(await pending), isCached: false };
  }

  /** A redirect is reused only together with its target, because the signed URL of a release archive expires in minutes. */
  #leadsToFile(request: DownloadRequest, redirects = 0): boolean {
    const answer = this.#answers.get(keyOf(request));
    if (answer === undefined || answer.body.state === "failed" || redirects > MAX_REDIRECTS) return false;
    if (answer.redirectsTo === undefined) return answer.status === 200;

    return this.#leadsToFile({ ...request, url: answer.redirectsTo }, redirects + 1);
  }

  async #download(request: DownloadRequest, options: UpstreamOptions): Promise<Answer> {
    const response = await requestUpstream(request, options);
    const body = new GrowingFile(join(this.#folder, randomUUID()));
    // If the connection breaks before `fill` has begun to read, the stream keeps the error for it.
    response.body.on("error", () => {});
    void body.fill(response.body).then(async () => response[Symbol.asyncDispose]());

    const headers = Object.entries(response.headers).filter(([name]) => PASSED_HEADERS.has(name));
    const redirectsTo = locationOf(request.url, response);
    const answer = { status: response.statusCode, headers: Object.fromEntries(headers), body, redirectsTo };

    this.#answers.set(keyOf(request), answer);
    return answer;
  }
}

/** A request without `Accept` takes any format, as one from curl does. */
function keyOf({ accept = "*/*", method, url }: DownloadRequest): string {
  return JSON.stringify([method, url.origin, url.pathname, url.search, accept]);
}
