import { DrillError } from "../../core/index.ts";

/** Signals that the drill cannot run without Docker. */
export class NeedsContainersError extends DrillError {}
