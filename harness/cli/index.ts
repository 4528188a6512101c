/** The worker protocol and the terminal, for fixtures and tests. */
export { isShown, type FromWorker, type ToWorker } from "./messages.ts";
export type { WorkerRequest } from "./request.ts";
export type { Terminal } from "./terminal.ts";
