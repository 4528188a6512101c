/** Decides which changes can affect a drill. If that is uncertain, the drill counts as affected. */
import { dirname, join, sep } from "node:path";
import picomatch from "picomatch";
import { CONFIG_FILE, isInside, printable } from "../../core/index.ts";
import { isLeftOut } from "../../runbook/index.ts";
import type { ChangedFile } from "../git/changes.ts";
import type { DrillInputs } from "./inputs.ts";

/** The ways in which a file can affect a drill, the most direct first. */
const CAUSE_KINDS = ["input", "tracked-file", "tooling", "symlink", "unknown-input", "untracked-input"] as const;

/** A reason to run a drill. */
export interface SelectionCause {
  readonly kind: (typeof CAUSE_KINDS)[number];
  /** Relative to the repository's root. */
  readonly path: string;
}

export interface RepositoryState {
  readonly root: string;
  readonly changed: readonly ChangedFile[];
  readonly untracked: readonly string[];
}

const LOCK_FILES = "**/{package-lock.json,npm-shrinkwrap.json,yarn.lock,pnpm-lock.yaml,bun.lock,bun.lockb}";

/** Whether the file pins the versions of the project's packages. */
export const isLockFile: (path: string) => boolean = picomatch(LOCK_FILES, { dot: true });

/** The files that decide which Drillbook and which packages run, how the job calls them, and what git checks out. */
const isTooling = picomatch(
  [
    `**/${CONFIG_FILE}`,
    LOCK_FILES,
    "**/{package.json,pnpm-*.yaml}",
    "**/{.npmrc,.yarnrc.yml,.nvmrc,.node-version,.tool-versions,drillbook*.tgz,drillbook*.patch}",
    "**/node_modules/**",
    "**/{.gitattributes,.gitignore,.gitmodules}",
    ".github/{actions,workflows}/**",
    ".gitlab-ci.yml",
    ".gitlab/*.yml",
  ],
  { dot: true },
);

/** Returns the reasons to run the drill, the most direct first. Empty if the changes cannot affect it. */
export function findCauses(drillFile: string, inputs: DrillInputs, state: RepositoryState): readonly SelectionCause[] {
  // A submodule or an untracked directory can also contain an input.
  const touches = (paths: readonly string[], path: string): boolean => {
    const absolutePath = join(state.root, path);
    return paths.some((input) => isInside(input, absolutePath) || isInside(absolutePath, input));
  };

  function kindOf({ isSymlink, path }: ChangedFile): SelectionCause["kind"] | undefined {
    if (touches([dirname(drillFile), ...inputs.paths], path)) return "input";
    if (isTooling(path)) return "tooling";
    if (touches(inputs.trackedPaths, path)) return "tracked-file";
    // The inputs are known by their real paths, and not by the symlinks that led there.
    if (isSymlink) return "symlink";
    return inputs.whyIncomplete === undefined ? undefined : "unknown-input";
  }

  const causes: SelectionCause[] = [];
  for (const file of state.changed) {
    const kind = kindOf(file);
    if (kind !== undefined) causes.push({ kind, path: file.path });
  }

  // An untracked input is new, or an earlier step of the job has generated it from files that may have changed.
  for (const path of state.untracked) {
    const isPackageOrReport = path.split(sep).some(isLeftOut);
    if (!isPackageOrReport && touches(inputs.paths, path)) causes.push({ kind: "untracked-input", path });
  }

  return mostDirectFirst(causes);
}

export function mostDirectFirst(causes: readonly SelectionCause[]): readonly SelectionCause[] {
  return causes.toSorted((a, b) => CAUSE_KINDS.indexOf(a.kind) - CAUSE_KINDS.indexOf(b.kind));
}

/** Says why a drill runs, or why it does not. */
export function describeCauses(causes: readonly SelectionCause[], { whyIncomplete }: DrillInputs): string {
  const [first] = causes;
  if (first === undefined) return "None of the files that it uses have changed.";

  const path = printable(first.path);
  const files = causes.length === 1 ? path : `${path} and ${causes.length - 1} more`;
  const sentenceByKind: Record<SelectionCause["kind"], string> = {
    input: `Its files have changed: ${files}.`,
    "tracked-file": `Repository files that are copied to its workstation have changed: ${files}.`,
    tooling: `The project's packages or configuration have changed: ${files}.`,
    symlink: `A symlink has changed, and may lead to its files: ${files}.`,
    "unknown-input": `It may depend on any file, because ${whyIncomplete}. Changed: ${files}.`,
    "untracked-input": `It uses untracked files, which may have changed: ${files}.`,
  };
  return sentenceByKind[first.kind];
}
