/** The interface of a platform, and what starts its cluster. */
export type * from "./platform.ts";
export { definePlatform } from "./define-platform.ts";
export { hostOf } from "./nodes.ts";
export { systemOf } from "./system.ts";
