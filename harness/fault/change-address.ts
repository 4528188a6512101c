/** A machine that comes back with another address, as after a new DHCP lease. */
import { defineFault } from "./define-fault.ts";
import { outageDefaults } from "./drill-defaults.ts";
import { faultType } from "./fault-type.ts";
import type { Targets } from "./fault.ts";
import { addressesChanged, moveMachines } from "./move-machines.ts";
import { outageSymptoms } from "./probes.ts";
import { effectOf, TARGETS_SCHEMA } from "./targets.ts";

/**
 * Switches the machines in `targets` off, and boots each with a new address. Their data, settings and certificates stay.
 * Host names and variables such as `NODE_ADDRESS` give the new address. On these machines, `OLD_ADDRESS` has the old one.
 */
export const changeAddress = faultType(
  "changeAddress",
  {
    requires: ["etcd", "power"],
    options: { targets: TARGETS_SCHEMA },
    disasters: [
      {
        name: "address-changed",
        title: "A member's machine has a new address",
        options: { targets: "one" },
        needsAuthorityKey: true,
      },
    ],
  },
  ({ targets }: { readonly targets: Targets }, platform) =>
    defineFault({
      id: "address-change",
      effect: effectOf(targets, "machines booted with new addresses"),
      targets,
      noRestartReason: "the boot has started the members already",
      hasSlowSymptoms: true,
      drillDefaults: outageDefaults(targets, platform),
      inject: async ({ nodes }, context) => moveMachines(nodes, context),
      symptoms: { "targets-have-new-addresses": addressesChanged, ...outageSymptoms(targets, platform) },
    }),
);
