import type { RunOptions } from "../options.ts";
import { needsDocker } from "./needs.ts";
import type { DrillSummary } from "./read-scenarios.ts";

/** The members for each of which `--each-member` runs this drill. Empty if the option does not apply. */
export function membersToTry(
  { needs = [], selectableMembers = [] }: DrillSummary,
  { eachMember }: RunOptions,
): readonly string[] {
  const isRequested = eachMember === "without-docker" ? !needsDocker(needs) : eachMember === true;
  return isRequested ? selectableMembers : [];
}
