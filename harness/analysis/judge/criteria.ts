/** What a drill demands and allows, and whether a change has made it easier to pass. */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { formatBytes, formatLimit, unique } from "../../core/index.ts";
import type { CheckSpec, DrillSpec, Infer, LedgerHeader, RecoveryPointSpec } from "../../ledger/index.ts";

/** Each kind of allowance, with the sentence that reports a new one. */
const ALLOWANCES = {
  "side-effect": (name) => `The side effect "${name}" is now allowed.`,
  "deleted-keys": (prefix) => `Keys with the prefix "${prefix}" may now be deleted.`,
  "client-keys": (prefix) => `Keys with the prefix "${prefix}" may now change, and their leases may end.`,
  "paused-writes": (workload) => `The application's writes now pause while ${workload} has no replicas.`,
  "revision-rollback": () => "A revision rollback is now allowed.",
  "raised-quota": () => "A raised quota is now allowed.",
  "self-healing": () => "The drill now passes if the cluster recovers without a runbook.",
  "expected-failure": (checkId) => `A failure of the check ${checkId} is now expected.`,
  "expected-stop": (step) => `The runbook may now stop at "${step}".`,
  "skipped-section": (heading) => `The section "${heading}" is now skipped.`,
  skipped: (command) => `New or changed command that is skipped: ${command}`,
  "other-variant": (command) => `New or changed command that runs only in another variant: ${command}`,
  replaced: (command) => `New or changed command that comes from the plan, not the runbook: ${command}`,
  substituted: (texts) => `The plan now replaces ${texts}.`,
  "may-fail": (command) => `New or changed command with mayFail: ${command}`,
  "must-fail": (command) => `New or changed command that is expected to fail: ${command}`,
  retried: (command) => `New or changed command that is retried: ${command}`,
  reordered: (command) => `New or changed command that runs out of the runbook's order: ${command}`,
} satisfies Sentences;

/** Each kind of requirement, with the sentence that reports its removal. */
const REQUIREMENTS = {
  fault: (effect) => `The fault was changed. It used to be "${effect}".`,
  "any-member": () => "The fault can no longer hit every member.",
  platform: (name) => `The drill no longer runs on the platform ${name}.`,
  alert: (kind) => `The runbook no longer waits for the alert "${kind}".`,
  site: () => "The drill no longer uses your site.",
  application: (name) => `The application ${name} is no longer checked.`,
  "user-check": (name) => `The verify check "${name}" was removed or changed.`,
  "load-threshold": (threshold) => `The k6 threshold ${threshold} was removed or changed.`,
  "cluster-id": (promise) => `The cluster ID no longer has to be ${promise}.`,
  "service-level": (level) => `The cluster no longer has to be ${level}.`,
  "earlier-backup": () => "The drill no longer checks that the newer of two backups is restored.",
} satisfies Sentences;

type Sentences = Readonly<Record<string, (subject: string) => string>>;

const RECOVERY_POINTS_STRICTEST_FIRST = [
  "everything",
  "survivor-commit",
  "database",
  "backup",
  "nothing",
] as const satisfies readonly RecoveryPointSpec["kind"][];

function termsSchema<Kind extends string>(sentences: Record<Kind, unknown>) {
  return z.array(
    z.strictObject({
      kind: z.enum(Object.keys(sentences) as Kind[]),
      subject: z.string().exactOptional(),
      sha256: z.string().exactOptional(),
    }),
  );
}

export const CRITERIA = z.strictObject({
  rtoMs: z.number(),
  /** Null allows any loss. */
  rpoMs: z.number().nullable(),
  holdForMs: z.number(),
  /** Omitted unless the application has a hold period of its own. */
  applicationHoldMs: z.number().exactOptional(),
  writesPerSecond: z.number(),
  /** Omitted unless the drill starts with generated data. */
  generatedBytes: z.int().exactOptional(),
  voters: z.int(),
  recoveryPoint: z.enum(RECOVERY_POINTS_STRICTEST_FIRST),
  /** A new one weakens the drill. */
  allowances: termsSchema(ALLOWANCES),
  /** Removing one weakens the drill. */
  requirements: termsSchema(REQUIREMENTS),
});
/** The conditions under which a drill passes. They are known before it runs. */
export type Criteria = Infer<typeof CRITERIA>;

type Allowance = Criteria["allowances"][number];
type Requirement = Criteria["requirements"][number];
type Declaration = Pick<LedgerHeader, "fault" | "runbook" | "spec" | "system">;

export function criteriaOf(declaration: Declaration): Criteria {
  const { applicationHoldMs, checks, holdForMs, objectives, recoveryPoint, steadyState, workload } = declaration.spec;
  const { generatedBytes = 0 } = declaration.spec;

  return {
    ...objectives,
    holdForMs,
    ...(applicationHoldMs !== undefined && { applicationHoldMs }),
    writesPerSecond: workload.writesPerSecond,
    ...(generatedBytes > 0 && { generatedBytes }),
    voters: steadyState.voters,
    recoveryPoint: recoveryPoint.kind,
    allowances: [...allowancesOfDrill(declaration.spec), ...allowancesOfRunbook(declaration)],
    requirements: [...requirementsOfDrill(declaration), ...checks.flatMap(requirementsOfCheck)],
  };
}

function* allowancesOfDrill(spec: DrillSpec): Generator<Allowance> {
  const { applicationWorkload, checks, clientPrefixes = [], expected, mayDelete = [], maySelfHeal } = spec;

  for (const subject of mayDelete) yield { kind: "deleted-keys", subject };
  for (const subject of clientPrefixes) yield { kind: "client-keys", subject };
  if (applicationWorkload !== undefined) yield { kind: "paused-writes", subject: applicationWorkload };
  if (maySelfHeal) yield { kind: "self-healing" };

  for (const check of checks) {
    if (check.id === "revision-monotonic" && check.mayGoBack) yield { kind: "revision-rollback" };
    if (check.id === "quota-as-promised" && check.quota === "raised") yield { kind: "raised-quota" };
  }

  if (expected.kind === "passed") return;
  for (const subject of [...expected.findings, ...expected.mayAlsoFail]) yield { kind: "expected-failure", subject };
  for (const subject of expected.stopsAt ?? []) yield { kind: "expected-stop", subject };
}

function* allowancesOfRunbook({ runbook }: Declaration): Generator<Allowance> {
  const { changes = [], plan } = runbook ?? {};

  for (const subject of unique(changes)) yield { kind: "side-effect", subject };
  for (const subject of plan?.skippedSections ?? []) yield { kind: "skipped-section", subject };

  for (const { command, how } of plan?.waivers ?? []) {
    // Wrapping a line does not make it a new command.
    yield { kind: how, subject: command.replaceAll(/(?:\\\n|\s)+/g, " ") };
  }
}

function* requirementsOfDrill({ fault, spec, system }: Declaration): Generator<Requirement> {
  yield { kind: "fault", subject: fault.effect };
  yield { kind: "platform", subject: system };

  if (spec.choosesAnyMember) yield { kind: "any-member" };
  if (spec.detection.kind !== "none") yield { kind: "alert", subject: spec.detection.kind };
  if (spec.hasOwnSite) yield { kind: "site" };
  if (spec.application !== undefined) yield { kind: "application", subject: spec.application };
  if (spec.hasEarlierBackup) yield { kind: "earlier-backup" };

  for (const [subject, sha256] of Object.entries(spec.verifyDigests ?? {})) {
    yield { kind: "user-check", subject, sha256 };
  }
}

function requirementsOfCheck(check: CheckSpec): readonly Requirement[] {
  switch (check.id) {
    case "load-within-thresholds":
      return check.thresholds.map(({ expression, metric }) => ({
        kind: "load-threshold",
        subject: `${metric}: ${expression}`,
      }));
    case "cluster-id-as-promised":
      return check.clusterId === "any" ? [] : [{ kind: "cluster-id", subject: check.clusterId }];
    case "service-as-promised":
      return check.promised.map(({ lost, service }) => ({
        kind: "service-level",
        subject: `${service} with ${lost} of its members lost`,
      }));
    default:
      return [];
  }
}

/** Returns one sentence for each way in which `head` is easier to pass than `base`. */
export function findWeakenings(base: Criteria, head: Criteria): readonly string[] {
  const newAllowances = without(head.allowances, base.allowances);
  const removedRequirements = without(base.requirements, head.requirements);

  return unique([
    ...relaxedLimits(base, head),
    ...newAllowances.map(({ kind, subject = "" }) => ALLOWANCES[kind](subject)),
    ...removedRequirements.map(({ kind, subject = "" }) => REQUIREMENTS[kind](subject)),
  ]);
}

/** Removes one term for each of `others`, because a runbook can have the same command twice. */
function without<Term extends Allowance | Requirement>(terms: readonly Term[], others: readonly Term[]): Term[] {
  const remaining = [...terms];

  for (const other of others) {
    const index = remaining.findIndex((term) => isDeepStrictEqual(term, other));
    if (index >= 0) remaining.splice(index, 1);
  }
  return remaining;
}

function* relaxedLimits(base: Criteria, head: Criteria): Generator<string> {
  if (head.rtoMs > base.rtoMs) yield `The RTO was raised ${describeChange(base.rtoMs, head.rtoMs)}.`;
  if ((head.rpoMs ?? Infinity) > (base.rpoMs ?? Infinity)) {
    yield `The RPO was raised ${describeChange(base.rpoMs, head.rpoMs)}.`;
  }
  if (head.holdForMs < base.holdForMs) {
    yield `The time for which the cluster must stay healthy was reduced ${describeChange(base.holdForMs, head.holdForMs)}.`;
  }

  const { applicationHoldMs: baseHoldMs = 0 } = base;
  const { applicationHoldMs: headHoldMs = 0 } = head;
  if (headHoldMs < baseHoldMs) {
    yield `The time for which the application must keep working was reduced ${describeChange(baseHoldMs, headHoldMs)}.`;
  }

  if (head.writesPerSecond < base.writesPerSecond) {
    yield `The write rate was reduced from ${base.writesPerSecond} to ${head.writesPerSecond} per second.`;
  }
  if (head.voters < base.voters) {
    yield `The number of members to recover was reduced from ${base.voters} to ${head.voters}.`;
  }

  const { generatedBytes: baseBytes = 0 } = base;
  const { generatedBytes: headBytes = 0 } = head;
  if (headBytes < baseBytes) {
    yield `The generated data was reduced from ${formatBytes(baseBytes)} to ${formatBytes(headBytes)}.`;
  }

  const rankOf = ({ recoveryPoint }: Criteria): number => RECOVERY_POINTS_STRICTEST_FIRST.indexOf(recoveryPoint);
  if (rankOf(head) > rankOf(base)) {
    yield `More writes may be lost, because the recovery point changed from "${base.recoveryPoint}" to "${head.recoveryPoint}".`;
  }
}

function describeChange(fromMs: number | null, toMs: number | null): string {
  const format = (ms: number | null): string => (ms === null ? "unlimited" : formatLimit(ms));
  return `from ${format(fromMs)} to ${format(toMs)}`;
}
