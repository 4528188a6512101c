/**
 * Two of three MicroK8s machines are replaced at the same addresses. The runbook claims that one good node is enough,
 * but the new machines also need files that the runbook leaves out of its copy of that node's data.
 */
import { defineCases, numberedNodeRoles } from "drillbook";
import { NEW_MACHINES_ARE_NO_MEMBERS, TWO_MACHINES_REPLACED } from "../shared.ts";

export default defineCases(TWO_MACHINES_REPLACED, {
  "archive-only": {
    title: "two of three MicroK8s machines are replaced, and get only the survivor's data",
    proves: "that the archive makes no member of a new machine, and that reconfiguring the survivor loses nothing",
    variant: { files: "copied" },
    expected: NEW_MACHINES_ARE_NO_MEMBERS,
  },
  "identity-restored": {
    title: "two of three MicroK8s machines are replaced, and also get the old machines' own files",
    proves:
      "that the runbook rebuilds a three-node cluster from the surviving node without losing an acknowledged write",
    variant: { files: "kept" },
    preparation: numberedNodeRoles,
  },
});
