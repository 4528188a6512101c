/** Corrupts the databases of etcd pods, which then enter CrashLoopBackOff. */
import { randomFillSync } from "node:crypto";
import { rename, writeFile } from "node:fs/promises";
import { defineFault, type Fault } from "./define-fault.ts";
import { databaseOf } from "./member-files.ts";
import { eventually, othersAcknowledgeNoWrite } from "./probes.ts";
import { onWorkstation } from "./steps.ts";
import { chooseTargets } from "./targets.ts";

const GARBAGE_BYTES = 2 ** 20;

/** The timeout for CrashLoopBackOff, which the kubelet reports after the second crash, normally within 3 to 6 s. */
const CRASH_LOOP_TIMEOUT_MS = 12_000;
const RESPONSE_TIMEOUT_MS = 10_000;

/**
 * Overwrites the targets' databases with random bytes and kills them. Corrupting the WAL would not work: etcd truncates the unreadable
 * part and catches up.
 */
export function crashLoop({ target }: { readonly target: "one" | "majority" }): Fault {
  const targetLabel = target === "one" ? "one member" : "a majority of the members";
  return defineFault({
    id: `crash-loop-${target}`,
    effect: `the database of ${targetLabel} is replaced by random bytes, so that its pod crashes at every start`,
    noRestartReason: "the kubelet starts the members again and again, and they crash",
    choose: (context) => chooseTargets(target, context),
    blastRadius: ({ nodes }) =>
      nodes.map((node) => `${node.name}: kills ${node.process}, replaces its database by garbage`),
    inject: async ({ nodes }) =>
      Promise.all(
        nodes.map(async (node) => {
          // Rename a new file into place, so that the running member cannot overwrite the garbage.
          const database = databaseOf(node);
          await writeFile(`${database}.garbage`, randomFillSync(Buffer.alloc(GARBAGE_BYTES)));
          await rename(`${database}.garbage`, database);
          await node.machine.signal(node.process, "SIGKILL", "fault");
        }),
      ),
    symptoms: {
      "targets-crash-loop": async ({ nodes }, context) =>
        eventually(context, CRASH_LOOP_TIMEOUT_MS, async () => {
          const reasons = await Promise.all(
            nodes.map(async ({ name }) => {
              const pod = `--all-namespaces --field-selector=metadata.name=${name}`;
              const reason = "{.items[*].status.containerStatuses[*].state.waiting.reason}";
              const command = `kubectl get pods ${pod} --output=jsonpath='${reason}'`;
              return `${name}: ${(await onWorkstation(context, command, RESPONSE_TIMEOUT_MS)).trim() || "not waiting"}`;
            }),
          );
          return { seen: reasons.every((reason) => reason.includes("CrashLoopBackOff")), detail: reasons.join(", ") };
        }),
      ...(target === "majority" && {
        "survivor-acknowledges-no-write": async (targets, context) =>
          eventually(context, CRASH_LOOP_TIMEOUT_MS, async () => othersAcknowledgeNoWrite(targets, context)),
      }),
    },
  });
}
