/** `defineDrill`: validates a drill's definition and fills in the defaults. */
import { z } from "zod";
import {
  definePlatform,
  hasFeature,
  nodeNamesOf,
  refuseUnfitForInstall,
  withSmallDisk,
  workerNamesOf,
  type Platform,
} from "../../sandbox/cluster/index.ts";
import { badInput, DURATION_SCHEMA, millisecondsOf, parseInput, unknownName } from "../../core/index.ts";
import { fitFault, isFault, type Fault } from "../fault/index.ts";
import { checkId, promisedService } from "../../ledger/index.ts";
import { CAPABILITIES } from "../../sandbox/machine/index.ts";
import type { Application } from "../observe/application/application.ts";
import type { UserCheck } from "../observe/user-checks/user-check.ts";
import { type CodeCall, type RunbookFunction } from "../../runbook/index.ts";
import { failedAndHealthy, noRoles } from "../../sandbox/store/index.ts";
import type { Drill, DrillDefinition } from "./drill.ts";
import { DEFAULT_SETTINGS } from "./settings.ts";

/** What a drill.ts exports. It gets its name from its directory. */
export type DeclaredDrill = Omit<Drill, "id">;

const text = z.string().min(1);
const objectFromCallSchema = (exampleCall: string, requiredField: string): z.ZodType =>
  z.custom(
    (value) => typeof value === "object" && value !== null && requiredField in value,
    `expected a call such as ${exampleCall}.`,
  );
const rolesSchema = z.custom((value) => typeof value === "function", "expected roles such as survivorAndReplacements.");

const procedureSchema = z.custom(
  (value) => typeof value === "function" || (typeof value === "string" ? value !== "" : "form" in Object(value)),
  'expected a file, a function, or a call such as script("restore.sh").',
);

const functionSchema = z.custom((value) => typeof value === "function", "expected a function.");

const FIELD_SCHEMAS = {
  title: text,
  proves: text,
  case: text.nullable(),
  cluster: objectFromCallSchema("etcd({ members: 3 })", "setup"),
  fault: z.custom(isFault, 'expected a call such as loseMajority({ survivor: "leader" }).'),
  application: z.strictObject({
    name: z.string().regex(/^\w[\w-]*$/, "expected a name such as orders."),
    write: functionSchema,
    readAll: functionSchema,
    holdFor: DURATION_SCHEMA.optional(),
    workload: z
      .string()
      .regex(
        /^[a-z\d-]+\/(?:deployment|statefulset)\/[a-z\d][a-z\d.-]*$/,
        "expected NAMESPACE/deployment/NAME or NAMESPACE/statefulset/NAME.",
      )
      .optional(),
  }),
  load: objectFromCallSchema('k6("checkout.ts")', "k6"),
  verify: z.preprocess(
    (checks) => (typeof checks === "function" ? [] : checks),
    z.array(
      z.strictObject({
        name: text,
        on: text.optional(),
        run: z.custom(
          (run) => typeof run === "function" || (typeof run === "string" && run.trim() !== ""),
          "expected a command or a function.",
        ),
        within: DURATION_SCHEMA.optional(),
      }),
    ),
  ),
  runbook: procedureSchema.nullable(),
  backup: procedureSchema,
  earlierBackup: z.boolean(),
  checkUpgrade: z.boolean(),
  needs: z.array(z.enum(CAPABILITIES)),
  allowOutside: z.boolean(),
  choices: z.record(text, z.array(text)),
  variant: z.record(text, text),
  preparation: rolesSchema.nullable(),
  roles: rolesSchema,
  suspectedCluster: text,
  mayDelete: z.array(text),
  clientPrefixes: z.array(text),
  mayChange: z.array(text.regex(/^[^-]/, "expected a flag's name without dashes.")),
  detection: z
    .strictObject({ kind: z.enum(["no-member-serves", "not-steady", "none"]), reason: text.optional() })
    .refine(({ kind, reason }) => kind !== "none" || reason !== undefined, {
      path: ["reason"],
      message: "is required. Say why no alert fires.",
    }),
  recoveryPoint: z.strictObject({
    kind: z.enum(["everything", "survivor-commit", "database", "backup", "nothing"]),
    description: text,
  }),
  objectives: z.strictObject({ rto: DURATION_SCHEMA, rpo: DURATION_SCHEMA.nullable() }).partial(),
  membership: z
    .strictObject({
      voters: z.int().positive(),
      clusterId: z.enum(["kept", "changed", "any"]),
      revisionMayGoBack: z.boolean(),
      quota: z.enum(["kept", "raised"]),
    })
    .partial(),
  expected: z.discriminatedUnion("kind", [
    z.object({ kind: z.literal("passed") }),
    z.object({ kind: z.literal("failed"), findings: z.array(checkId).min(1), reason: text, docsHeading: text }),
  ]),
  service: z.array(promisedService),
  controls: z.strictObject({ selfHealing: text.nullable(), recoveryOnly: z.object() }).partial(),
  settings: z.strictObject(
    Object.fromEntries(Object.keys(DEFAULT_SETTINGS).map((name) => [name, z.number().nonnegative().nullish()])),
  ),
} satisfies Record<keyof DrillDefinition, z.ZodType>;

/** The fields of a drill's definition. */
export const DEFINITION_SCHEMA: z.ZodType = z
  .strictObject(FIELD_SCHEMAS)
  .partial()
  .required({ title: true, cluster: true, fault: true });

/**
 * Declares a drill without starting anything. The drill gets its name from the directory that contains its file.
 * @throws DrillError `usage` for an unknown field, value or node, or a fault that does not fit, with a suggestion.
 * @example
 * // A runbook in Markdown
 * export default defineDrill({
 *   title: "Two of three members are lost",
 *   cluster: etcd({ members: 3 }),
 *   fault: loseMajority({ survivor: "leader" }),
 *   runbook: "runbook.md",
 *   objectives: { rto: "2m", rpo: "1s" },
 * });
 * @example
 * // A runbook that is a function
 * export default defineDrill({
 *   title: "All members crash",
 *   cluster: etcd(),
 *   fault: kill({ targets: "all" }),
 *   runbook: async ({ members }) => {
 *     for (const member of members) await member.$`systemctl start --no-block etcd`;
 *   },
 * });
 */
export function defineDrill(definition: DrillDefinition): DeclaredDrill {
  parseInput("defineDrill", DEFINITION_SCHEMA, definition);
  const {
    backup,
    cluster,
    controls,
    membership,
    objectives,
    runbook = "runbook.md",
    verify = [],
    ...fields
  } = definition;
  definePlatform(cluster);

  const needsDisk = fields.fault.requires?.includes("small-disk") === true;
  const platform = needsDisk ? definePlatform(withSmallDisk(cluster)) : cluster;
  const fault = fitFault(fields.fault, platform);
  refuseContradictions(definition, fault);
  refuseOverlappingPrefixes(definition);

  const defaults = runbook === null ? FIELDS_WITHOUT_RUNBOOK : fieldsWithRunbook(runbook, fault);
  return {
    ...defaults,
    case: null,
    proves: "that the cluster recovers within its objectives",
    platform,
    preparation: null,
    recoveryPoint: fault.drillDefaults?.recoveryPoint ?? {
      kind: "everything",
      description: "no acknowledged write may be lost",
    },
    expected: { kind: "passed" },
    controls: { ...defaults.controls, ...controls },
    ...(backup !== undefined && {
      backup: callOf(backup),
      recoveryPoint: { kind: "backup", description: "the start of the backup" },
    }),
    ...(expectsFailedUpgrade(definition) && { checkUpgrade: true }),
    ...fields,
    fault,
    verify: userChecksOf(verify, platform),
    objectives: { rto: "5m", rpo: "0s", ...objectives },
    membership: { voters: platform.members.length, clusterId: "any", revisionMayGoBack: false, ...membership },
  };
}

function expectsFailedUpgrade({ expected }: DrillDefinition): boolean {
  return expected?.kind === "failed" && expected.findings.includes("can-be-upgraded");
}

function refuseContradictions(definition: DrillDefinition, fault: Fault): void {
  const { allowOutside, application, backup, cluster: platform, objectives, recoveryPoint } = definition;

  refuseUnfitForInstall(platform, definition);

  const nodeNames = [...nodeNamesOf(platform), ...workerNamesOf(platform)];
  const unknownNode = fault.nodes?.find((node) => !nodeNames.includes(node));
  if (unknownNode !== undefined) throw badInput(`defineDrill: fault: ${unknownName("node", unknownNode, nodeNames)}`);

  if (allowOutside && platform.addresses !== undefined) {
    throw badInput(
      "defineDrill: allowOutside: needs Docker, which does not support fixed IP addresses. Remove allowOutside or the addresses.",
    );
  }

  if (definition.checkUpgrade && platform.member.upgrade === undefined) {
    throw badInput(
      `defineDrill: checkUpgrade: the platform ${platform.name} cannot be upgraded in a drill. Remove it.`,
    );
  }

  if (application !== undefined) refuseUnfitForApplication(application, platform);
  if (fault.replacesCluster) refuseUnfitForNewCluster(definition, fault);

  const allowsNoLoss = millisecondsOf(objectives?.rpo ?? "0s") === 0;
  if (backup !== undefined && recoveryPoint === undefined && allowsNoLoss) {
    throw badInput(
      'defineDrill: objectives.rpo: a restore may lose the writes after the backup, so the RPO must be above zero. For example, use "1h". If your recovery must keep them, give the drill a recoveryPoint of the kind "everything".',
    );
  }
}

function refuseUnfitForApplication({ workload }: Application, platform: Platform): void {
  if (hasFeature(platform, "kubeadm")) return;

  if (platform.site === undefined) {
    throw badInput(
      `defineDrill: application: needs pods or the machines of a site, which ${platform.name} lacks. Use kind() or etcd().`,
    );
  }
  if (workload !== undefined) {
    throw badInput(`defineDrill: application.workload: ${platform.name} has no Kubernetes workloads. Remove it.`);
  }
}

function refuseOverlappingPrefixes({ clientPrefixes = [], cluster }: DrillDefinition): void {
  // On Kubernetes, the API server stores the objects that Drillbook writes.
  const ownPrefixes = hasFeature(cluster, "keys") ? ["drillbook/"] : ["drillbook/", "/registry/"];

  for (const prefix of clientPrefixes) {
    const overlapped = ownPrefixes.find((own) => own.startsWith(prefix) || prefix.startsWith(own));
    if (overlapped === undefined) continue;

    throw badInput(
      `defineDrill: clientPrefixes: "${prefix}" overlaps "${overlapped}", where Drillbook checks for data loss. Name only your client's keys, e.g. "/service/".`,
    );
  }
}

function refuseUnfitForNewCluster({ application, load }: DrillDefinition, { name }: Fault): void {
  if (application === undefined) {
    throw badInput(
      `defineDrill: fault: ${name} needs an application, since an empty cluster passes all other checks. Add application: { name, write, readAll }.`,
    );
  }
  if (load !== undefined) {
    throw badInput(`defineDrill: load: k6 keeps the credentials of the cluster that ${name} deletes. Remove the load.`);
  }
}

/** The runbook, and the defaults that depend on whether there is one. */
type RunbookFields = Pick<Drill, "code" | "controls" | "detection" | "roles" | "runbook">;

const FIELDS_WITHOUT_RUNBOOK: RunbookFields = {
  runbook: null,
  roles: noRoles,
  detection: { kind: "none", reason: "nobody acts" },
  controls: {
    selfHealing: "the fault ends by itself",
    recoveryOnly: { kind: "not-applicable", reason: "there is no runbook" },
  },
};

function fieldsWithRunbook(runbook: string | CodeCall | RunbookFunction, { drillDefaults }: Fault): RunbookFields {
  const code = callOf(runbook);
  const reason = "the drill does not say what its runbook does to a healthy cluster";

  const fields: RunbookFields = {
    runbook: code.file,
    roles: drillDefaults?.roles ?? failedAndHealthy,
    detection: drillDefaults?.detection ?? { kind: "not-steady" },
    controls: { selfHealing: null, recoveryOnly: { kind: "not-applicable", reason } },
  };
  return typeof runbook === "string" ? fields : { ...fields, code };
}

function callOf(procedure: string | CodeCall | RunbookFunction): CodeCall {
  if (typeof procedure === "function") return { file: "drill.ts", form: "function", run: procedure };
  return typeof procedure === "string" ? { file: procedure } : procedure;
}

function userChecksOf(verify: NonNullable<DrillDefinition["verify"]>, platform: Platform): readonly UserCheck[] {
  if (typeof verify === "function") return [{ name: verify.name, run: verify }];

  const machines = ["workstation"];
  if (hasFeature(platform, "machines")) {
    machines.push("each member", ...nodeNamesOf(platform), ...workerNamesOf(platform));
  }

  for (const [index, { name, on = "workstation", run }] of verify.entries()) {
    if (typeof run === "function" && on !== "workstation") {
      throw badInput(
        `defineDrill: verify.${index}.on: only applies to a shell command. In a function, choose a machine from \`members\`.`,
      );
    }
    if (!machines.includes(on)) {
      throw badInput(`defineDrill: verify.${index}.on: ${unknownName("machine", on, machines)}`);
    }
    if (verify.findIndex((check) => check.name === name) < index) {
      throw badInput(`defineDrill: verify.${index}.name: another check has this name.`);
    }
  }
  return verify;
}

/**
 * Declares several related drills (cases) in one file, by name. Each case's fields override the shared fields.
 * @example
 * export default defineCases(
 *   { title: "A member loses its data", cluster: etcd(), runbook: "replace-member.md" },
 *   {
 *     leader: { fault: loseData({ targets: "leader" }) },
 *     follower: { fault: loseData({ targets: "a-follower" }) },
 *   },
 * );
 */
export function defineCases(
  sharedFields: Partial<DrillDefinition>,
  cases: Readonly<Record<string, Partial<DrillDefinition>>>,
): DeclaredDrill[] {
  return Object.entries(cases).map(([name, fields]) =>
    defineDrill({ ...sharedFields, ...fields, case: name } as DrillDefinition),
  );
}
