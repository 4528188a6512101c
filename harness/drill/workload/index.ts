/** The workload: clients that write and read during the drill, and record every request in the ledger. */
export { WORKLOAD_PREFIX } from "./clients.ts";
export { prepareK6Environment, startLoad, type RunningLoad, type LoadScript } from "./load.ts";
export { SLOW_RATES, startWorkload, valuePatternOf, type Workload } from "./workload.ts";
export { startWatchers, type Watchers } from "./watchers.ts";
