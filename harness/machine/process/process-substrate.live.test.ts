import { describeSubstrate } from "../../../fixtures/machine/contract.ts";
import { openProcessSubstrate } from "../kinds.ts";
import { labelledProcesses, showProcess } from "./labelled-processes.ts";

describeSubstrate({
  name: "machines of namespaces",
  open: ({ run, recorder }) => openProcessSubstrate({ run, recorder }),
  processesOf: (runId) => labelledProcesses(runId).map(showProcess),
});
