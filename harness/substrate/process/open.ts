/** Loads the substrate lazily, to keep the command's startup fast. */
import type { Substrate } from "../substrate.ts";
import type { SubstrateOptions } from "../machine/substrate-on.ts";

/** Disposing stops all machines and removes the work folder. `evidenceDir` stays. */
export async function openProcessSubstrate(options: SubstrateOptions): Promise<Substrate> {
  const { processSubstrate } = await import("./process-substrate.ts");
  return processSubstrate(options);
}
