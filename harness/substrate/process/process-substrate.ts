/** The substrate without Docker: machines inside the worker's namespaces (isolation.ts). */
import { bootMachine } from "../machine/boot.ts";
import type { Site } from "../machine/machines.ts";
import { openNetwork } from "../machine/network.ts";
import { substrateOn, type SubstrateOptions } from "../machine/substrate-on.ts";
import type { Substrate } from "../substrate.ts";
import { absentInNamespaces } from "./isolation.ts";

export async function processSubstrate(options: SubstrateOptions): Promise<Substrate> {
  const facts = { kind: "process", engine: null, isolation: "namespaces" } as const;
  return substrateOn({ ...facts, absentCapabilities: absentInNamespaces() }, options, namespaces);
}

async function namespaces(): Promise<Site> {
  const network = await openNetwork();
  return {
    newPlace: () => {
      const { address, network: own, plugIn } = network.newOutlet();
      return { address, network: own, boot: async (options) => bootMachine({ ...options, plugIn }) };
    },
    [Symbol.asyncDispose]: async () => network[Symbol.asyncDispose](),
  };
}
