/** Proposes the entries of `site.yaml` that would give the machines what they are missing. */
import { posix } from "node:path";
import { unique } from "../../core/index.ts";
import type { SiteEntry } from "../../ledger/index.ts";
import { SYSTEM_PATH } from "../../sandbox/machine/index.ts";
import { isPackageName, parseStub, stubProblem, type Site } from "../../sandbox/site/index.ts";
import { WORKSTATION_ROLE } from "../run-env.ts";
import { isPath, UNKNOWN_PORT, type LocatedDependency } from "./dependency.ts";

/** A dependency that the survey has not found, at the first line that needs it. */
export interface Gap extends LocatedDependency {
  /** All of its uses in the runbook. */
  readonly uses: readonly LocatedDependency[];
  /** The path of a program with the same name on the machine that needs it. */
  readonly foundAt: string | undefined;
  /** Whether a machine on which the command does not run has it. */
  readonly isOnOtherMachine: boolean;
}

interface SiteContext {
  readonly site: Site;
  /** kind applies no `certificates`, and gives `packages` only to the workstation. */
  readonly isKind: boolean;
  readonly gaps: readonly Gap[];
}

const BACKUP_NAME = /backup|snap|dump|restore/i;

/** Undefined if only the user can write the entry, as for a host or a file. Several gaps may share one entry. */
export function siteEntryFor(gap: Gap, context: SiteContext): SiteEntry | undefined {
  switch (gap.kind) {
    case "program":
      return entryForProgram(gap, context);
    case "unit":
    case "url":
      return stubFor(gap, context);
    case "user":
      return { key: "users", value: `${gap.name}: {}` };
    case "file":
      return context.isKind ? undefined : certificateFor(gap, context);
    case "host":
    case "repository":
      return undefined;
  }
}

function entryForProgram(gap: Gap, context: SiteContext): SiteEntry | undefined {
  if (directoryToSearchFor(gap) !== undefined) return pathVariableOf(context);
  // A stub would hide the real program.
  if (gap.foundAt !== undefined || gap.isOnOtherMachine) return undefined;

  const needsRealProgram = gap.uses.some(({ isOutputUsed }) => isOutputUsed);
  if (!needsRealProgram) return stubFor(gap, context);

  const getsPackages = !context.isKind || gap.machine === WORKSTATION_ROLE;
  return getsPackages && isPackageName(gap.name) ? { key: "packages", value: gap.name } : undefined;
}

/** sudo ignores the shell's PATH. */
function directoryToSearchFor(gap: Gap): string | undefined {
  const isOffPath = !isPath(gap) && gap.searchPath !== "sudo";
  return isOffPath && gap.foundAt !== undefined ? posix.dirname(gap.foundAt) : undefined;
}

function pathVariableOf({ gaps, site }: SiteContext): SiteEntry {
  const directories = unique(gaps.flatMap((gap) => directoryToSearchFor(gap) ?? []));
  const path = [site.variables["PATH"] ?? SYSTEM_PATH, ...directories].join(":");
  return { key: "variables", value: `PATH: ${JSON.stringify(path)}` };
}

function stubFor({ file, kind, name, uses }: Gap, { site }: SiteContext): SiteEntry | undefined {
  // A stub for the backup or the restore would hide what the drill is there to test.
  const mayHandleBackup = BACKUP_NAME.test(name) || uses.some(({ part }) => part === "preparation");
  if (kind === "url" ? name.endsWith(UNKNOWN_PORT) : mayHandleBackup) return undefined;
  if (stubProblem(parseStub(name, file), site.hosts) !== undefined) return undefined;

  return { key: "stubs", value: kind === "url" ? JSON.stringify(name) : name };
}

function certificateFor(gap: Gap, { gaps }: SiteContext): SiteEntry | undefined {
  if (gap.credential === "ca") return { key: "certificates", value: `{ ca: ${gap.name} }` };

  // A runbook names each key next to its certificate, so both lists have the same order.
  const certificates = gaps.filter(({ credential }) => credential === "certificate");
  const keys = gaps.filter(({ credential }) => credential === "key");
  const index = Math.max(certificates.indexOf(gap), keys.indexOf(gap));
  if (index < 0 || certificates.length !== keys.length) return undefined;

  return {
    key: "certificates",
    value: `{ cert: ${certificates[index]?.name}, key: ${keys[index]?.name}, usage: client }`,
  };
}
