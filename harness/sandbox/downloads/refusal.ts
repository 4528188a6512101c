/** The error by which the download proxy declines a request. */
import type { DownloadRefusal } from "../machine/index.ts";

/** A request that is not passed on, or that got no answer. The worker records `refusal`. */
export class RefusalError extends Error {
  readonly refusal: DownloadRefusal;

  constructor(url: URL, reason: DownloadRefusal["reason"], detail?: string) {
    super(`${url.host}: ${reason}`);
    this.refusal = { destination: url.host, reason, ...(detail !== undefined && { detail }) };
  }
}
