import { expect, test } from "vitest";
import { capabilitiesNotInDocker } from "../capabilities.ts";

const KERNEL = "CONFIG_NETFILTER_XT_MATCH_STATISTIC=y\nCONFIG_NET_SCH_TBF=m\n";

test.each([
  { missing: [], absent: [] },
  { missing: ["ip"], absent: ["network-faults"] },
  { missing: ["ip", "nsenter"], absent: ["network-faults", "own-disks"] },
  { missing: ["perl"], absent: ["own-disks"] },
])("without the commands $missing", ({ absent, missing }) => {
  const hasCommand = (command: string): boolean => !missing.some((one) => one === command);
  const all = capabilitiesNotInDocker({ command: hasCommand, kernel: KERNEL });
  expect(all.map(({ capability }) => capability)).toEqual([...absent, "own-addresses"]);
  for (const { capability, reason } of all) {
    if (capability === "network-faults") for (const command of missing) expect(reason).toContain(command);
  }
});

test.each([
  ["", "the kernel was built without NET"],
  [null, "cannot check whether the kernel has NET"],
])("of a kernel whose configuration is %j no bad network is promised", (kernel, reason) => {
  const all = capabilitiesNotInDocker({ command: () => true, kernel });
  const bad = all.filter(({ capability }) => capability === "packet-loss" || capability === "bandwidth");
  expect(bad.map(({ reason: explanation }) => explanation)).toEqual([
    expect.stringContaining(reason),
    expect.stringContaining(reason),
  ]);
});
