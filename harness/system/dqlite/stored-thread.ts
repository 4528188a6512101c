/**
 * Hashes data folders in a thread, so that the drill's event loop does not stall. One thread starts with the cluster:
 * starting three on demand slowed writes from 4 ms to 110 ms.
 */
import { Worker } from "node:worker_threads";
import { DrillError, messageOf } from "../../core/index.ts";
import type { StoredLog } from "../../ledger/index.ts";

export type StoredAnswer = StoredLog | null;

const WORKER = new URL(
  import.meta.url.endsWith(".ts") ? "./stored-thread-worker.ts" : "./stored-thread-worker.js",
  import.meta.url,
);

/** Disposing rejects pending requests. */
export interface StoredThread extends AsyncDisposable {
  storedIn(folder: string): Promise<StoredAnswer>;
}

/** The thread keeps the process alive only while a request is pending. */
export function openStoredThread(): StoredThread {
  const thread = new Worker(WORKER, { name: "stored" });
  const asked: PromiseWithResolvers<StoredAnswer>[] = [];
  let ended: DrillError | null = null;
  const end = (why: string, cause?: unknown): void => {
    ended ??= new DrillError("harness", "stored", `the thread that looks into folders ${why}`, { cause });
    for (const { reject } of asked.splice(0)) reject(ended);
  };
  // Replies arrive in request order.
  thread.on("message", (answer: StoredAnswer) => {
    asked.shift()?.resolve(answer);
    if (asked.length === 0) thread.unref();
  });
  thread.on("error", (error) => end(`failed: ${messageOf(error)}`, error));
  thread.on("exit", () => end("has ended"));
  thread.unref();
  return {
    storedIn: async (folder) => {
      if (ended !== null) throw ended;
      const question = Promise.withResolvers<StoredAnswer>();
      asked.push(question);
      thread.ref();
      thread.postMessage(folder);
      return question.promise;
    },
    [Symbol.asyncDispose]: async () => void (await thread.terminate()),
  };
}
