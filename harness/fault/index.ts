/** The fault interface. Scenarios import each fault from its own file. */
export type * from "./define-fault.ts";
export { defineFault, noFault } from "./define-fault.ts";
