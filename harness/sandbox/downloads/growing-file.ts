/** Stores a download, and lets machines read it while it still arrives. */
import { EventEmitter, once } from "node:events";
import { createReadStream } from "node:fs";
import { open } from "node:fs/promises";

/** A file with one writer and any number of readers. Memory holds only a chunk of it for each. */
export class GrowingFile {
  state: "growing" | "complete" | "failed" = "growing";

  readonly #path: string;
  readonly #changes = new EventEmitter().setMaxListeners(0);
  #sizeBytes = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** Writes the whole file. Never rejects: the readers get the failure. */
  async fill(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    try {
      await using file = await open(this.#path, "wx");

      for await (const chunk of chunks) {
        await file.writeFile(chunk);
        this.#sizeBytes += chunk.length;
        this.#changes.emit("change");
      }
      this.state = "complete";
    } catch {
      this.state = "failed";
    }

    this.#changes.emit("change");
  }

  /** Yields the file from its start, and waits for the rest. @throws if the download fails. */
  async *read(): AsyncIterable<Uint8Array> {
    let offset = 0;

    while (offset < this.#sizeBytes || this.state !== "complete") {
      if (this.state === "failed") throw new Error("the download broke off");

      const sizeBytes = this.#sizeBytes;
      if (offset === sizeBytes) {
        await once(this.#changes, "change");
        continue;
      }

      yield* createReadStream(this.#path, { start: offset, end: sizeBytes - 1 });
      offset = sizeBytes;
    }
  }
}
