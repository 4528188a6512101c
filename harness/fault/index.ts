/** What a drill needs to run a fault. api.ts exports the faults themselves. */
export type * from "./define-fault.ts";
export { defineFault, noFault } from "./define-fault.ts";
export { fitFault } from "./fault-type.ts";
