/** What a fault of your own can do to members. The package exports it as `steps`. */
export { countWorkloadWrites, type WorkloadWriteCounter } from "./client-writes.ts";
export { databaseFileOf } from "./member-files.ts";
export * from "./steps.ts";
export { chooseTarget, chooseTargets, statusesOf } from "./targets.ts";
export { formatMs, waitUntil } from "../core/index.ts";
