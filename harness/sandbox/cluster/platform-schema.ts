/** Validates each field of a platform by itself. */
import { isAbsolute } from "node:path";
import { z } from "zod";
import { issuesOf, WHOLE_VERSION, type OptionSchemas } from "../../core/index.ts";
import { ETCD_CONTAINER, isExecutable } from "../machine/index.ts";
import { STORES, type ClusterSettings } from "../store/index.ts";
import type { Member, Platform } from "./platform.ts";

const text = z.string().min(1);
const name = z.string().regex(/^[a-z\d][a-z\d.-]{0,62}$/, "expected a name such as node-1.");
const path = z.string().regex(/^\//, "expected an absolute path.");
const FUNCTION_SCHEMA = z.custom((value) => typeof value === "function", "expected a function.");
const port = z.int().min(1).max(65_535);

/** Chooses the schema by the value's first known field, so that an error names the field and not the whole union. */
function oneOf(shapes: readonly Record<string, z.ZodType>[], expected: string): z.ZodType {
  return z.unknown().transform((value, context) => {
    const shape = shapes.find((candidate) => (Object.keys(candidate)[0] ?? "") in Object(value));
    if (shape === undefined) return context.addIssue(`expected ${expected}.`);

    for (const issue of issuesOf(z.strictObject(shape), value)) context.addIssue({ ...issue, code: "custom" });
  });
}

const PROGRAM_SHAPES = [
  { version: text.regex(WHOLE_VERSION, "expected a full version such as 3.5.21.") },
  { image: text },
  { url: z.url({ protocol: /^https?$/ }), sha256: text.regex(/^[\da-f]{64}$/, "expected 64 hexadecimal digits.") },
  {
    file: z
      .custom<string | URL>((file) => file instanceof URL || isAbsolute(String(file)), {
        error: 'expected an absolute path, or new URL("NAME", import.meta.url).',
        abort: true,
      })
      .refine(isExecutable, "there is no such executable file."),
  },
];

const MEMBER_SCHEMA = z.strictObject({
  runsAs: oneOf(
    [
      {
        statefulSet: name,
        service: name,
        claim: name,
        namespace: name,
        argumentOf: FUNCTION_SCHEMA.optional(),
      },
      {
        service: text
          .refine((unit) => !unit.endsWith(".service"), "leave out .service.")
          .refine(
            (unit) => !unit.includes("@"),
            "instances of a template are not supported. Give the unit a plain name.",
          ),
      },
      { container: text, label: text },
      { staticPod: z.enum([ETCD_CONTAINER]) },
    ],
    "{ service }, { container, label }, { staticPod } or { statefulSet, service, claim, namespace }",
  ),
  dataDir: path,
  walDir: path.optional(),
  configFile: path.optional(),
  pathsByNode: z
    .record(name, z.strictObject({ dataDir: path, walDir: path.optional(), configFile: path.optional() }))
    .optional(),
  tls: z.strictObject({ client: z.boolean(), peer: z.boolean(), selfSigned: z.boolean().optional() }).optional(),
  pki: z.strictObject({ authorities: z.array(path.endsWith(".crt")), certificates: z.array(path) }).optional(),
  ports: z.strictObject({ client: port, peer: port, api: port }).partial().optional(),
  apiServer: oneOf(
    [{ service: text }, { statefulSet: name }, { deployment: name }],
    "{ service }, { statefulSet } or { deployment }",
  ).optional(),
  disk: z
    .strictObject({
      path,
      bytes: z
        .int()
        .positive()
        .max(2 ** 30)
        .optional(),
    })
    .optional(),
  fatal: z.instanceof(RegExp).optional(),
  upgrade: FUNCTION_SCHEMA.optional(),
} satisfies OptionSchemas<Member>);

const setting = z.number().positive().optional();
const SETTINGS_SCHEMA = z.strictObject({
  writesPerSecond: setting,
  readsPerSecond: setting,
  operationTimeoutMs: setting,
  serviceProbePeriodMs: setting,
  serviceProbeTimeoutMs: setting,
  clusterProbePeriodMs: setting,
  clusterProbeTimeoutMs: setting,
  steadyWithinMs: setting,
  unavailableForMs: setting,
  holdForMs: setting,
  convergeWithinMs: setting,
  restartWithinMs: setting,
} satisfies OptionSchemas<ClusterSettings>);

export const PLATFORM_SCHEMA: z.ZodType = z
  .strictObject({
    name,
    store: z.enum(Object.keys(STORES)),
    workloadKind: z.enum(["keys", "objects"]),
    members: z.array(name).min(1),
    spares: z.array(name),
    addresses: z.record(
      name,
      z.ipv4().regex(/^(?!0\.|127\.|198\.18\.|2(?:2[4-9]|[3-5]\d)\.)/, "is a reserved address."),
    ),
    site: z.custom((site) => Array.isArray(Object(site).hosts), "expected the result of loadSite()."),
    member: MEMBER_SCHEMA,
    programs: z.record(
      text,
      z.preprocess(
        (program) => (program === "built-in" ? { version: "0.0.0" } : program),
        oneOf(PROGRAM_SHAPES, '"built-in", { version }, { file }, { image } or { url, sha256 }'),
      ),
    ),
    commands: z.array(text),
    standIns: z.array(text),
    notApplied: z.array(text),
    electionTimeoutMs: z.number().min(1000),
    settings: SETTINGS_SCHEMA,
    clusterName: name,
    secondCluster: z.strictObject({ name, members: z.array(name).min(1), member: MEMBER_SCHEMA.optional() }),
    kind: z
      .strictObject({
        config: z.looseObject({}),
        images: z.array(text),
        podImages: z.array(text),
        manifests: z.array(z.string()),
        charts: z.array(
          z.strictObject({ path, release: text, namespace: text.optional(), values: z.array(path).optional() }),
        ),
        callsApiByAddress: z.boolean(),
        volumeType: z.enum(["hostPath", "local"]),
        version: text,
        workers: z.union([z.int().min(0).max(9), z.array(name).max(9)]),
        files: z.record(path, z.string()),
      })
      .partial(),
    etcdFlags: z.array(text),
    files: z.array(path),
    data: z.strictObject({ snapshot: path, gigabytes: z.number().nonnegative() }).partial(),
    snap: z.strictObject({ name, snap: path, base: path }),
    withSnap: FUNCTION_SCHEMA,
    onceInstalled: FUNCTION_SCHEMA,
    install: FUNCTION_SCHEMA,
    setup: FUNCTION_SCHEMA,
    inventory: FUNCTION_SCHEMA,
    joinTokens: FUNCTION_SCHEMA,
  } satisfies OptionSchemas<Platform>)
  .partial()
  .required({ name: true, store: true, members: true, member: true, programs: true, setup: true });
