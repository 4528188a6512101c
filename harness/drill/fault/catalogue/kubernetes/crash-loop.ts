/** Corrupts the databases of etcd pods, which then enter CrashLoopBackOff. */
import { randomFillSync } from "node:crypto";
import { hostNameOf } from "../../../../core/index.ts";
import { runOn } from "../../../../sandbox/machine/index.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import { defineFault } from "../../define-fault.ts";
import { outageDefaults } from "../../drill-defaults.ts";
import { faultType } from "../../fault-type.ts";
import type { Probe, ProbeContext, Targets, TargetSelector } from "../../fault.ts";
import { databaseFileOf } from "../member-files.ts";
import { eventually, othersAcknowledgeNoWrite } from "../../probes.ts";
import { countSpared, describeTargets, leavesMinority, TARGETS_SCHEMA } from "../../targets.ts";

const GARBAGE_BYTES = 2 ** 20;

/** The timeout for CrashLoopBackOff, which the kubelet reports after the second crash, normally within 3 to 6 s. */
const CRASH_LOOP_TIMEOUT_MS = 12_000;
/** A longer timeout for static pods, because each call to a stalled API server delays the kubelet by up to 10 s. */
const STATIC_POD_TIMEOUT_MS = 60_000;
const COMMAND_TIMEOUT_MS = 10_000;

export interface CrashLoopOptions {
  readonly targets: Targets;
}

const TARGET_LABELS: Readonly<Record<TargetSelector, string>> = {
  one: "one member",
  leader: "the leader",
  "a-follower": "a follower",
  followers: "every follower",
  minority: "a minority of the members",
  majority: "a majority of the members",
  all: "every member",
};

/**
 * Overwrites the databases of the members that `targets` selects with random bytes, and kills them. Corrupting the WAL
 * would not work: etcd truncates the unreadable part and catches up.
 * @example
 * crashLoop({ targets: "one" });
 */
export const crashLoop = faultType(
  "crashLoop",
  {
    requires: ["pods"],
    options: { targets: TARGETS_SCHEMA },
    disasters: [
      {
        name: "all-corrupt",
        title: "The database is corrupt on every member",
        scope: "all-members",
        options: { targets: "all" },
      },
      {
        name: "quorum-loss",
        title: "Two of three members crash at every start",
        scope: "majority",
        options: { targets: "majority" },
      },
      {
        name: "member-corrupt",
        title: "One member's database is corrupt",
        scope: "one-member",
        options: { targets: "one" },
      },
    ],
  },
  ({ targets }: CrashLoopOptions, platform) => {
    const staticPods = platform.features.includes("machines");
    const targetLabel = typeof targets === "string" ? TARGET_LABELS[targets] : describeTargets(targets);

    const symptoms: Record<string, Probe> = { "targets-crash-loop": podsCrashLoop(staticPods) };
    if (leavesMinority(targets, platform)) {
      symptoms["survivor-acknowledges-no-write"] = async (chosen, context) =>
        eventually(context, CRASH_LOOP_TIMEOUT_MS, async () => othersAcknowledgeNoWrite(chosen, context));
    }

    return defineFault({
      id: "crash-loop",
      effect: `the database of ${targetLabel} is replaced by random bytes, so that its pod crashes at every start`,
      noRestartReason: "the kubelet starts the members again and again, and they crash",
      hasSlowSymptoms: staticPods,
      targets,
      destroysAllData: countSpared(targets, platform) === 0,
      drillDefaults: outageDefaults(targets, platform),
      blastRadius: ({ nodes }) =>
        nodes.map((node) => ({ node: node.name, effect: `kills ${node.process}, replaces its database by garbage` })),
      inject: async ({ nodes }) => Promise.all(nodes.map(corruptAndKill)),
      symptoms,
    });
  },
);

async function corruptAndKill(node: ClusterNode): Promise<void> {
  // Rename a new file into place, so that the running member cannot overwrite the garbage.
  const { disk } = node.machine;
  const databasePath = disk.realPath(databaseFileOf(node));
  await disk.write(`${databasePath}.garbage`, randomFillSync(Buffer.alloc(GARBAGE_BYTES)));
  await disk.rename(`${databasePath}.garbage`, databasePath);
  await node.machine.signal(node.process, "SIGKILL", "fault");
}

function podsCrashLoop(staticPods: boolean): Probe {
  const timeoutMs = staticPods ? STATIC_POD_TIMEOUT_MS : CRASH_LOOP_TIMEOUT_MS;

  return async ({ nodes }, context) =>
    eventually(context, timeoutMs, async () => {
      const waitReasons = await Promise.all(nodes.map(async (node) => podState(node, staticPods, context)));
      const hosts = nodes.map(({ name }) => hostNameOf(context.run, name));
      const detail = hosts.map((host, index) => `${host}: ${waitReasons[index] || "not waiting"}`).join(", ");

      return { seen: waitReasons.every((reason) => reason.includes("CrashLoopBackOff")), detail };
    });
}

/** Returns why the member's pod is waiting, e.g. `CrashLoopBackOff`, or an empty string if it is not waiting. */
async function podState({ machine, name }: ClusterNode, isStaticPod: boolean, context: ProbeContext): Promise<string> {
  if (isStaticPod) {
    // Without a quorum the kubelet cannot report to the API, so read the kubelet's log.
    const command = `journalctl --unit=kubelet --since=-1min --output=cat | grep 'pod=etcd-${name}_' | grep -om1 CrashLoopBackOff || true`;
    return (await runOn(machine, command, { signal: context.run.signal, timeoutMs: COMMAND_TIMEOUT_MS })).trim();
  }

  const reasonJsonPath = "{.items[*].status.containerStatuses[*].state.waiting.reason}";
  const command = `kubectl get pods --all-namespaces --field-selector=metadata.name=${name} --output=jsonpath='${reasonJsonPath}'`;

  return (await context.workstation.run(command, { timeout: `${COMMAND_TIMEOUT_MS}ms` })).trim();
}
