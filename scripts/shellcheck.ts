/** Runs ShellCheck on every shell file of the repository. Exit codes: 0 good; 1 findings; 4 ShellCheck is unavailable. */
import { lstatSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { DrillError } from "../harness/core/index.ts";
import { localHost, type ProgramGroup } from "../harness/tools/program.ts";
import { resolveGroup } from "../harness/tools/resolve.ts";

const ROOT = dirname(import.meta.dirname);
export const EXIT_SKIPPED = 4;

const SHELLCHECK: ProgramGroup = {
  name: "shellcheck",
  programs: [{ name: "shellcheck", versionArguments: ["--version"], versionPattern: /^version: (\S+)/m }],
  minimum: { version: "0.9", reason: "older ones were not tried" },
  sources: ["conda", "path", "debian"],
  isOptional: true,
  conda: {
    version: "0.11.0",
    sha256: { shellcheck: "09335c4ce927c3c47ffbe4f13c18b21cc0bf7b661dba8f7caba699f9e9f26bf3" },
  },
  debian: { reason: "it must fit the host's libraries", packages: ["shellcheck"], libraries: [] },
};

if (import.meta.main) {
  process.exitCode = await checkShellFiles();
}

async function checkShellFiles(): Promise<number> {
  const shellcheck = await findShellCheck();
  if (shellcheck === undefined) return EXIT_SKIPPED;

  const listing = await execa("git", ["ls-files", "-z", "--cached", "--others", "--exclude-standard"], { cwd: ROOT });
  const files = listing.stdout.split("\0").filter((file) => isShellFile(join(ROOT, file)));
  console.log(`checking ${files.length} shell files`);

  const args = ["--norc", "--format=gcc", "--source-path=SCRIPTDIR", ...files];
  const { failed } = await execa(shellcheck, args, { cwd: ROOT, stdio: "inherit", reject: false });
  return failed ? 1 : 0;
}

/** Returns ShellCheck's path, or prints the remedies. */
async function findShellCheck(): Promise<string | undefined> {
  try {
    const [program] = await resolveGroup(SHELLCHECK, localHost(), { progress: console.log });
    return program?.path;
  } catch (error) {
    if (!(error instanceof DrillError && error.code === "environment")) throw error;

    console.log(`ShellCheck is unavailable. Install it (https://www.shellcheck.net), or:\n${String(error.cause)}`);
    return undefined;
  }
}

function isShellFile(path: string): boolean {
  if (lstatSync(path, { throwIfNoEntry: false })?.isFile() !== true) return false;

  return /\.(sh|bash)$/.test(path) || /^#!.*\b(sh|bash|dash|ksh)\b/.test(readFileSync(path, "latin1"));
}
