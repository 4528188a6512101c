/** The fault interface. The built-in drills import each fault from its own file. */
export type * from "./define-fault.ts";
export { defineFault, noFault } from "./define-fault.ts";
