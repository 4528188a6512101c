/** Runs the script on a host, through the user's own ssh with its configuration and its checks of host keys. */
import { readFileSync } from "node:fs";
import { execa } from "execa";
import { badInput, printable, printableLines } from "../../core/index.ts";

const MAX_ANSWER_BYTES = 1_000_000;
const MAX_ERROR_CHARACTERS = 2000;

/** `HOST` or `USER@HOST`. ssh would take a word that starts with a dash for an option. */
const DESTINATION = /^(?:\w[\w.@-]*@)?\w[\w.-]*$/;

/** The login shell need not be one of Bourne's, so `sh` decides. */
const BASH_AS_ROOT = `sh -c '[ "$(id -u)" = 0 ] && exec bash -s; exec sudo -n bash -s'`;

/** The script that `capture` runs on each host. */
export function captureScript(): string {
  return readFileSync(new URL("describe-host.sh", import.meta.url), "utf8");
}

/** @throws DrillError `usage` unless it is `HOST` or `USER@HOST`. */
export function checkDestination(destination: string): void {
  if (DESTINATION.test(destination)) return;

  throw badInput(`${printable(destination)} is not HOST or USER@HOST. Put ports and other options into ~/.ssh/config.`);
}

/** @returns what the host printed. @throws DrillError `usage` if ssh, sudo or the script fails. */
export async function askHost(destination: string, environment: NodeJS.ProcessEnv): Promise<string> {
  const result = await execa("ssh", ["-T", destination, BASH_AS_ROOT], {
    input: captureScript(),
    env: environment,
    maxBuffer: MAX_ANSWER_BYTES,
    reject: false,
  });
  if (!result.failed) return result.stdout;

  const hasOwnWords = result.exitCode !== undefined && !result.isMaxBuffer && result.stderr !== "";
  const reason = hasOwnWords ? result.stderr.slice(-MAX_ERROR_CHARACTERS) : (result.shortMessage ?? "");
  throw badInput(`${destination} was not captured, and nothing was written:\n${printableLines(reason.trim())}`);
}
