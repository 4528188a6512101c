/** The package's public API. Node does not check types at run time, so each function validates its options. */
import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { getCallSites } from "node:util";
import { z } from "zod";
import { parseInput } from "./core/index.ts";
import * as commandFaults from "./fault/commands.ts";
import * as damage from "./fault/damage-data.ts";
import type { Fault } from "./fault/index.ts";
import * as machineFaults from "./fault/lose-machines.ts";
import * as majorityFaults from "./fault/lose-majority.ts";
import * as networkFaults from "./fault/partition.ts";
import * as podFaults from "./fault/lose-pods.ts";
import * as processFaults from "./fault/process-fault.ts";
import { TARGET_SELECTORS, type Targets } from "./fault/targets.ts";
import { DURATION_SCHEMA } from "./runbook/index.ts";
import * as systems from "./cluster/index.ts";

export { defineDrill, k6, type DrillDefinition } from "./drill/index.ts";
export { fillQuota } from "./fault/fill-quota.ts";
export { failedAndHealthy, leaderAndFollowers, survivorAndReplacements } from "./cluster/index.ts";

type OptionSchemas<Options> = Readonly<Record<keyof Options, z.ZodType>>;

const text = z.string().min(1);
const targets = z.union([z.enum(TARGET_SELECTORS), z.strictObject({ nodes: z.array(text).min(1) })]);
const temporaryFaultSchema = z.strictObject({ forMs: z.number().positive() }).nullable();

/**
 * An etcd cluster with TLS, each member a systemd service on a machine of its own. Paths are relative to the calling file.
 * @throws DrillError `usage` for an unknown option or node, and for a file that is missing.
 */
export function etcd(options: Partial<systems.EtcdOptions> = {}): systems.System {
  const callerFile = getCallSites(2)[1]?.scriptName ?? "";
  const callerFolder = dirname(callerFile.startsWith("file:") ? fileURLToPath(callerFile) : callerFile);
  const file = text.transform((path) => resolve(callerFolder, path)).refine(existsSync, "there is no such file.");
  const flagsSchema = z.array(
    text
      .regex(/^--[a-z][\w-]*(?:=.*)?$/, "expected --name=value.")
      .regex(
        /^(?!--(?:name|data-dir|config-file|initial-(?:adv|clu).*|(?:listen|advertise)-(?:client|peer)-urls|.*(?:cert|key|ca)-file|.*client-cert-auth)\b)/,
        "the drill sets names, addresses, folders and certificates itself.",
      ),
  );
  const memberCountSchema = z.int().min(1).max(9);
  const shape: OptionSchemas<systems.EtcdOptions> = {
    members: memberCountSchema,
    name: text,
    secondCluster: z.strictObject({ name: text, members: memberCountSchema }),
    spares: z.int().min(0).max(9),
    spareMachines: z.enum(["configured", "bare"]),
    authority: z.strictObject({ certificate: file, key: file }),
    authorityKey: z.enum(["with-members", "nowhere"]),
    version: text.regex(/^\d+\.\d+\.\d+/, "expected a whole version such as 3.5.21."),
    image: text,
    dataDir: text.regex(
      /^(?!\/(?:usr|run|proc|sys|dev|bin|sbin|lib\w*|var\/run)\b)(?:\/\w[\w.-]*)+$/,
      "expected a path such as /data/etcd.",
    ),
    environmentFile: text.startsWith("/etc/"),
    extraVersions: z.array(text),
    flags: flagsSchema,
    memberFlags: z.record(text, flagsSchema),
    files: z.record(
      text.regex(/^\/(?:etc|opt|srv|var(?!\/run)|root|home|backups?|data)\//),
      file,
      "expected a path below /etc, /opt, /srv, /var, /root, /home, /backup or /data.",
    ),
    data: z.strictObject({ snapshot: file, gigabytes: z.number().positive() }).partial(),
  };
  const validOptions = parseInput("etcd", z.strictObject(shape).partial(), options) as Partial<systems.EtcdOptions>;
  return systems.etcd({ members: 3, ...validOptions });
}

/**
 * Three etcd pods in a new namespace: on kind, or with `--context` on your own Kubernetes. Its fault is `losePods`.
 * @throws DrillError `usage` for an unknown option.
 */
export function statefulSet(options: systems.StatefulSetOptions = {}): systems.System {
  parseInput("statefulSet", z.strictObject({ image: text.regex(/^[\w./:@-]+$/).optional() }), options);
  return systems.statefulSet(options);
}

function fault<Options extends object>(
  name: string,
  createFault: (options: Options) => Fault,
  shape: OptionSchemas<Options>,
): (options: Options) => Fault {
  return (options) => {
    parseInput(name, z.strictObject(shape), options ?? {});
    const input: { readonly targets?: Targets; readonly target?: Targets } = options;
    const selector = input.targets ?? input.target;
    return { ...createFault(options), nodes: typeof selector === "object" ? selector.nodes : [] };
  };
}

/** Kills a majority of the members and destroys their data. The runbook's machines are `survivor` and `replacement-1`, `replacement-2`. */
export const loseMajority = fault("loseMajority", majorityFaults.loseMajority, {
  survivor: z.enum(["leader", "a-follower", "stalest"]),
});
/** Kills the members that `targets` selects and removes their data folders. */
export const loseDisks = fault("loseDisks", machineFaults.loseDisks, { targets });
/** Deletes the machines that `targets` selects and replaces each with an empty one at the same address. */
export const loseMachines = fault("loseMachines", machineFaults.loseMachines, { targets });
/** Deletes the pods of a `statefulSet` that `targets` selects, and their volume claims. */
export const losePods = fault("losePods", podFaults.losePods, { targets });
/** Kills a member, damages its data, and starts it again. */
export const damageData = fault("damageData", damage.damageData, { target: targets, how: z.enum(damage.DAMAGE_KINDS) });
/** Kills the members that `targets` selects (SIGKILL), and starts them again when the fault ends. */
export const kill = fault("kill", processFaults.kill, { targets, temporary: temporaryFaultSchema });
/** Freezes the members that `targets` selects (SIGSTOP) until the fault ends. */
export const pause = fault("pause", processFaults.pause, { targets, temporary: temporaryFaultSchema });
/** Cuts each member that `targets` selects off from all other members until the fault ends. */
export const partition = fault("partition", networkFaults.partition, {
  targets,
  temporary: temporaryFaultSchema,
  mode: z.enum(networkFaults.PARTITION_KINDS),
});
/** Runs your own command on the members in `targets`. The `symptom` command confirms that the fault took effect. */
export const commands = fault("commands", commandFaults.commands, {
  targets,
  effect: text,
  run: text,
  symptom: text,
  repaired: text.optional(),
  within: DURATION_SCHEMA.optional(),
});
