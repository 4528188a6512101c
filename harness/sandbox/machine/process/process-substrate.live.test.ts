import { registerSubstrateTests } from "../../../../fixtures/contracts/machine.ts";
import { openProcessSubstrate } from "../kinds.ts";
import { labelledProcesses, formatProcess } from "./labelled-processes.ts";

registerSubstrateTests({
  name: "machines of namespaces",
  open: ({ run, recorder }) => openProcessSubstrate({ run, recorder }),
  listRunProcesses: (runId) => labelledProcesses(runId).map(formatProcess),
});
