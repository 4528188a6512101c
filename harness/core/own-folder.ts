/** Drillbook runs programs from its cache and state folders, so other users must not have write access to them. */
import { lstatSync, mkdirSync, realpathSync, statSync } from "node:fs";
import { homedir, userInfo } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { DrillError, messageOf, tryOr } from "./error.ts";

/** The variables and default paths from the XDG Base Directory Specification. */
const XDG_FOLDERS = {
  cache: { variable: "XDG_CACHE_HOME", fallback: ".cache" },
  state: { variable: "XDG_STATE_HOME", fallback: ".local/state" },
} as const;

const XDG_ADVICE = "Set XDG_CACHE_HOME and XDG_STATE_HOME to folders that only you can write";

/** Returns the path of Drillbook's cache or state folder, without creating or checking it. To use the folder, call `ownFolder`. */
export function ownFolderPath(kind: keyof typeof XDG_FOLDERS, environment: NodeJS.ProcessEnv = process.env): string {
  const { variable, fallback } = XDG_FOLDERS[kind];
  const fromEnv = environment[variable];
  const parent = fromEnv !== undefined && isAbsolute(fromEnv) ? fromEnv : join(ownHome(), fallback);
  return join(parent, "drillbook");
}

/** Creates Drillbook's cache or state folder and returns its real path. Throws if other users could modify it. */
export function ownFolder(kind: keyof typeof XDG_FOLDERS, environment: NodeJS.ProcessEnv = process.env): string {
  const folder = ownFolderPath(kind, environment);

  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
  } catch (error) {
    throw folderError(`Cannot make ${folder}: ${messageOf(error)}. ${XDG_ADVICE}.`, error);
  }

  if (lstatSync(folder).isSymbolicLink()) {
    throw folderError(`${folder} is a symlink, which Drillbook does not follow. ${XDG_ADVICE}.`);
  }

  const realPath = realpathSync(folder);
  refuseIfOthersCanChange(folder, realPath);
  return realPath;
}

function refuseIfOthersCanChange(folder: string, realPath: string): void {
  const ancestors = ancestorsOf(realPath);
  const foreignOwnedPath = isOwnedByUser(realPath)
    ? ancestors.find((path) => !isOwnedByUser(path) && !isOwnedByRoot(path))
    : realPath;
  if (foreignOwnedPath !== undefined) {
    throw folderError(`${foreignOwnedPath} belongs to another user, who could change ${folder}. ${XDG_ADVICE}.`);
  }

  const writablePaths = [realPath, ...ancestors].filter((path) => canOthersWrite(path, path !== realPath));
  if (writablePaths.length > 0) {
    throw folderError(
      `Others can write ${writablePaths.join(", ")}. Run: chmod go-w ${writablePaths.join(" ")}; or: ${XDG_ADVICE}.`,
    );
  }
}

/** Returns the current user's home. Ignores HOME if another user owns that folder, as happens under sudo. */
function ownHome(): string {
  const home = homedir();
  if (isOwnedByUser(home)) return home;
  // userInfo throws if the uid has no passwd(5) entry, as is common in containers.
  return tryOr(() => userInfo().homedir, home);
}

function ancestorsOf(path: string): readonly string[] {
  const parent = dirname(path);
  return parent === path ? [] : [parent, ...ancestorsOf(parent)];
}

function isOwnedByUser(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.uid === process.getuid?.();
}

/** Whether root owns the path. Compares with the owner of `/`, because root's uid is not 0 in some sandboxes. */
function isOwnedByRoot(path: string): boolean {
  return statSync(path).uid === statSync("/").uid;
}

function canOthersWrite(path: string, isAncestor: boolean): boolean {
  const { gid, mode } = statSync(path);
  // In a sticky folder such as /tmp, users cannot replace each other's files.
  if (isAncestor && (mode & 0o1000) !== 0) return false;
  // Allow write access for the user's private group, which is the default with umask 002.
  return (mode & 0o002) !== 0 || ((mode & 0o020) !== 0 && gid !== process.getuid?.());
}

function folderError(message: string, cause?: unknown): DrillError {
  return new DrillError("environment", "folders", message, { cause });
}
