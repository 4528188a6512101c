import type { ImageOptions, PreparedImage } from "./unpack-image.ts";

/**
 * The base images of one command. Each is built and unpacked once, so that all runs get the same one, also after
 * midnight. Disposing removes the unpacked files.
 */
export class BaseImages implements Disposable {
  readonly #folders = new DisposableStack();
  readonly #imageByRequest = new Map<string, Promise<PreparedImage>>();

  /** @throws DrillError `skipped`, with the remedy, without Docker or several users; `environment` if the build fails. */
  async prepare(name: string, options: ImageOptions): Promise<PreparedImage> {
    const { prepareBaseImage } = await import("./unpack-image.ts");
    const request = JSON.stringify([name, options.packages ?? []]);

    const image = this.#imageByRequest.get(request) ?? prepareBaseImage(name, options, this.#folders);
    this.#imageByRequest.set(request, image);
    // A retry may find the network back.
    image.catch(() => this.#imageByRequest.delete(request));
    return image;
  }

  [Symbol.dispose](): void {
    this.#folders.dispose();
  }
}
