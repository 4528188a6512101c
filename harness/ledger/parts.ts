/** Shared schema fragments and type helpers. */
import { z } from "zod";
import { identifier, marked, safe } from "./privacy.ts";

/** A schema's inferred type, deeply readonly. */
export type Infer<S extends z.ZodType> = Immutable<z.infer<S>>;
type Immutable<T> = T extends object ? { readonly [K in keyof T]: Immutable<T[K]> } : T;

type Shapes = Record<string, z.ZodRawShape>;

/** The result of `taggedSchemas`: maps each tag value to its object schema. */
export type Tagged<Tag extends string, CommonFields extends z.ZodRawShape, ShapesByName extends Shapes> = {
  readonly [Name in keyof ShapesByName & string]: z.ZodObject<
    Readonly<Record<Tag, z.ZodLiteral<Name>>> & CommonFields & ShapesByName[Name],
    z.core.$strict
  >;
};

/** Builds one strict object schema per named shape, from `{ [tag]: name }`, the `common` fields and the shape. */
export function taggedSchemas<Tag extends string, CommonFields extends z.ZodRawShape = {}>(
  tag: Tag,
  common?: CommonFields,
): <ShapesByName extends Shapes>(shapes: ShapesByName) => Tagged<Tag, CommonFields, ShapesByName> {
  return <ShapesByName extends Shapes>(shapes: ShapesByName) => {
    const schemas = Object.entries(shapes).map(([name, shape]) => [
      name,
      z.strictObject({ [tag]: z.literal(name), ...common, ...shape }),
    ]);
    return Object.fromEntries(schemas) as Tagged<Tag, CommonFields, ShapesByName>;
  };
}

/** Any text. The filter cleans it of secrets, and drops it if the cluster holds the user's backup. */
export const text = z.string();
/** Why a request failed: a class of ours such as `connection-refused`, or else the server's own words. */
export const failureReason = marked(text, (reason) => (/^[a-z]+(?:-[a-z]+)*$/.test(reason) ? "safe" : "private"));
/** Milliseconds on the run's monotonic clock, zero being the run's start; fractions allowed. */
export const atMs = z.number();
/** A non-negative integer. */
export const id = z.int().nonnegative();
/** A 64-bit revision, id or hash as a decimal string, because it can exceed 2^53. */
export const decimal = marked(text.regex(/^\d+$/, "must be a decimal number in a string"), "safe");

export const readBackPass = z.enum(["after-convergence", "after-restart"]);

/** The checks that observe a kubeadm cluster's nodes and API. */
export const KUBEADM_CHECK_IDS = [
  "new-pods-run",
  "services-routed",
  "pods-match-api",
  "node-leases-renewed",
  "api-caches-current",
  "objects-intact",
  "credentials-accepted",
] as const;
export type KubeadmCheckId = (typeof KUBEADM_CHECK_IDS)[number];

/** On kubeadm, a new pod already shows that the controllers act. */
export const KUBERNETES_CHECK_IDS = [...KUBEADM_CHECK_IDS, "controllers-act"] as const;
export type KubernetesCheckId = (typeof KUBERNETES_CHECK_IDS)[number];

/** The checks that can fail while a pod, such as CoreDNS or a webhook, is stranded on a lost node. */
export const CHECKS_NEEDING_PODS: ReadonlySet<string> = new Set<KubernetesCheckId>(["new-pods-run", "services-routed"]);

export const stateHash = z.strictObject({
  revision: decimal,
  compactRevision: marked(text.regex(/^-?\d+$/, "must be a decimal number in a string"), "safe"),
  hash: safe,
});
/** The hash of a member's key-value data up to a revision. */
export type StateHash = Infer<typeof stateHash>;

const listedMember = z.strictObject({
  memberId: safe,
  /** The member's name. Empty until its first start, or if the store has no member names. */
  name: safe,
  peerUrls: z.array(safe),
  /** The member's client URLs. Empty if the store does not list them. */
  clientUrls: z.array(safe),
  isLearner: z.boolean(),
});
/** One member in the cluster's member list. */
export type ListedMember = Infer<typeof listedMember>;

const storedLog = z.strictObject({
  /** The Raft term of the last log entry. Null if unknown. */
  lastTerm: decimal.nullable(),
  lastIndex: decimal.nullable(),
  /** The highest raft index in any file name in the folder. Null if no name has one. */
  fileNameIndex: decimal.nullable(),
  /** Newest mtime in the folder, in fractional Unix milliseconds. */
  writtenAtUnixMs: z.number().nullable(),
  /** One sentence per problem found in the files. */
  flaws: z.array(text),
});
/** The last log position in a member's data directory, and any file damage. */
export type StoredLog = Infer<typeof storedLog>;

export const memberStatus = z.strictObject({
  node: safe,
  answered: z.boolean(),
  /** Why the status request failed or is incomplete. Null on success. */
  reason: failureReason.nullable(),
  clusterId: safe.nullable(),
  memberId: safe.nullable(),
  /** The leader's member id; null when this member knows of none. */
  leaderId: safe.nullable(),
  term: safe.nullable(),
  appliedIndex: safe.nullable(),
  revision: decimal.nullable(),
  /** Active alarms and errors, e.g. `NOSPACE`. Null if the query failed. */
  alarms: z.array(identifier).nullable(),
  members: z.array(listedMember).nullable(),
  /** The backend quota in bytes, or null if not reported. */
  quotaBytes: decimal.nullable(),
  /** The size of the member's database. Omitted if it is not reported. */
  dataBytes: id.exactOptional(),
  /** The hash of the member's data, if available. It is only comparable at the same revision and compact revision. */
  stateHash: stateHash.nullable(),
  /** The state of the Raft log on disk. Null if the data directory was not inspected. */
  stored: storedLog.nullable(),
});
/** A member's reported status. An unreachable node has `answered: false` and nulls. */
export type MemberStatus = Infer<typeof memberStatus>;
