/** Reads a site's files. A pull request can bring any path and any link, so none may lead out of the project. */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { isUtf8 } from "node:buffer";
import { dirname, join, relative, resolve } from "node:path";
import {
  badInput,
  CONFIG_FILE,
  formatBytes,
  isIgnored,
  isInside,
  LIMITS,
  locateInProject,
  readTextFile,
  workTreeOf,
} from "../../core/index.ts";
import type { SiteFile } from "./site.ts";

/** Paths are relative to the site's folder. */
export class SiteFolder {
  /** Absolute, and without links. */
  readonly path: string;
  readonly #project: string;
  #entryCount = 0;
  #byteCount = 0;

  /** @param base the folder that `path` is relative to, and whose project the site must be in. */
  constructor(path: string, base: string) {
    this.#project = projectAround(realpathSync(base));
    this.path = this.#resolveInProject(resolve(base, path));
  }

  /** The path as messages show it. */
  nameOf(path: string): string {
    return displayName(resolve(this.path, path));
  }

  /** Follows the links of a path, which need not exist. @throws DrillError `usage` if it leaves the project. */
  locate(path: string): string {
    const realPath = this.#resolveInProject(resolve(this.path, path));
    if (isInside(this.path, realPath) || !isIgnored(realPath)) return realPath;

    throw badInput(`${this.nameOf(path)} leads to a file that git ignores, and that may hold secrets. Remove it.`);
  }

  readText(path: string): string {
    return readTextFile(this.locate(path), this.nameOf(path));
  }

  /** The names in a folder, sorted. None if there is no such folder. */
  list(path: string): readonly string[] {
    return this.isFolder(path) ? readdirSync(this.locate(path)).toSorted() : [];
  }

  isFolder(path: string): boolean {
    return statSync(this.locate(path), { throwIfNoEntry: false })?.isDirectory() === true;
  }

  /** All files below a folder, by their paths from there, such as `/etc/hosts`. A link stands for its target. */
  readTree(folder: string): Record<string, SiteFile> {
    const files: Record<string, SiteFile> = {};

    const visit = (path: string, ancestors: readonly string[]): void => {
      const realPath = this.locate(folder + path);
      if (ancestors.includes(realPath)) throw badInput(`${this.nameOf(folder + path)} is a symlink loop. Remove it.`);

      const names = this.list(folder + path);
      this.#entryCount += names.length;
      if (this.#entryCount > LIMITS.siteEntries) {
        throw this.#tooLarge(folder + path, `${LIMITS.siteEntries.toLocaleString("en")} files and directories`);
      }

      for (const name of names) {
        const child = `${path}/${name}`;
        if (this.isFolder(folder + child)) {
          visit(child, [...ancestors, realPath]);
        } else {
          files[child] = this.#readFile(folder + child);
        }
      }
    };

    visit("", []);
    return files;
  }

  #readFile(path: string): SiteFile {
    const realPath = this.locate(path);
    const stats = statSync(realPath);
    if (!stats.isFile()) throw badInput(`${this.nameOf(path)} is not a regular file. Remove it.`);
    if (stats.size > LIMITS.dataBytes) {
      throw badInput(`${this.nameOf(path)} has more than ${formatBytes(LIMITS.dataBytes)}. Remove it.`);
    }

    this.#byteCount += stats.size;
    if (this.#byteCount > LIMITS.totalBytes) throw this.#tooLarge(path, formatBytes(LIMITS.totalBytes));

    // The machine gets the file byte for byte, so a byte order mark stays.
    const bytes = readFileSync(realPath);
    const isExecutable = (stats.mode & 0o100) !== 0;
    return { content: isUtf8(bytes) ? bytes.toString() : bytes, mode: isExecutable ? 0o755 : 0o644 };
  }

  #tooLarge(path: string, limit: string): Error {
    return badInput(`${this.nameOf(path)}: the site has more than ${limit}. Remove the files that no drill needs.`);
  }

  #resolveInProject(path: string): string {
    return locateInProject(path, [this.#project], displayName(path));
  }
}

function displayName(path: string): string {
  return relative(process.cwd(), path) || ".";
}

/** The git work tree around a folder. Outside git: the folder with the config file, or else the working directory. */
function projectAround(folder: string): string {
  const cwd = realpathSync(process.cwd());
  return workTreeOf(folder) ?? configuredFolderOf(folder) ?? (isInside(cwd, folder) ? cwd : folder);
}

function configuredFolderOf(folder: string): string | undefined {
  if (existsSync(join(folder, CONFIG_FILE))) return folder;
  return dirname(folder) === folder ? undefined : configuredFolderOf(dirname(folder));
}
