import { parentPort } from "node:worker_threads";
import { storedIn } from "./stored.ts";

parentPort?.on("message", (folder: string) => parentPort?.postMessage(storedIn(folder)));
