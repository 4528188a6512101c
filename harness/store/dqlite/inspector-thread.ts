/**
 * Reads data folders in a separate thread, so that the drill's event loop does not stall. The thread starts with the
 * cluster, because starting threads during the drill slowed the workload's writes.
 */
import { extname } from "node:path";
import { Worker } from "node:worker_threads";
import { DrillError, messageOf } from "../../core/index.ts";
import type { StoredLog } from "../../ledger/index.ts";

const WORKER_URL = new URL(`./inspector-thread-worker${extname(import.meta.url)}`, import.meta.url);

/** A thread that reads data folders. Disposing it rejects pending requests. */
export interface InspectorThread extends AsyncDisposable {
  inspectFolder(folder: string): Promise<StoredLog | null>;
}

/** Starts the thread that reads data folders. It keeps the process alive only while a request is pending. */
export function openInspectorThread(): InspectorThread {
  const thread = new Worker(WORKER_URL, { name: "stored" });
  const pendingRequests: PromiseWithResolvers<StoredLog | null>[] = [];
  let exitError: DrillError | null = null;
  const rejectAll = (reason: string, cause?: unknown): void => {
    exitError ??= new DrillError("harness", "stored", `the folder inspection thread ${reason}`, { cause });
    for (const { reject } of pendingRequests.splice(0)) reject(exitError);
  };
  // Replies arrive in request order.
  thread.on("message", (answer: StoredLog | null) => {
    pendingRequests.shift()?.resolve(answer);
    if (pendingRequests.length === 0) thread.unref();
  });
  thread.on("error", (error) => rejectAll(`failed: ${messageOf(error)}`, error));
  thread.on("exit", () => rejectAll("has ended"));
  thread.unref();
  return {
    inspectFolder: async (folder) => {
      if (exitError !== null) throw exitError;
      const request = Promise.withResolvers<StoredLog | null>();
      pendingRequests.push(request);
      thread.ref();
      thread.postMessage(folder);
      return request.promise;
    },
    [Symbol.asyncDispose]: async () => void (await thread.terminate()),
  };
}
