/** Runs the script on a host, through the user's own ssh with its configuration and its checks of host keys. */
import { readFileSync } from "node:fs";
import { execa } from "execa";
import {
  badInput,
  formatMs,
  printable,
  printableLines,
  redact,
  shellQuote,
  TRANSPARENT_WRAPPERS,
  unique,
} from "../../../core/index.ts";
import { PUBLIC_FLAGS } from "./kubeadm-defaults.ts";
import { canLookUp, keyOfLookup, type Lookup } from "./lookup.ts";

/** The script needs a few seconds. The rest is for a password or a question about a host key. */
const DEFAULT_TIMEOUT_MS = 60_000;
const MAX_ANSWER_BYTES = 1_000_000;
const MAX_ERROR_CHARACTERS = 2000;

/** `HOST` or `USER@HOST`. ssh would take a word that starts with a dash for an option. */
const DESTINATION = /^(?:\w[\w.@-]*@)?\w[\w.-]*$/;

/** The login shell need not be one of Bourne's, so `sh` decides. */
const BASH_AS_ROOT = `sh -c '[ "$(id -u)" = 0 ] && exec bash -s; exec sudo -n bash -s'`;

const PLAIN_NAME = /^\w[\w.-]*$/;

/**
 * The script that `capture` runs on each host. It omits a lookup whose name is not a plain word or path.
 * @param siteNames the users and hosts of the site, which the script does not withhold from a command.
 */
export function captureScript(lookups: readonly Lookup[] = [], siteNames: readonly string[] = []): string {
  const script = readScript("describe-host.sh").replaceAll(/^source (.+)/gm, (_, file: string) => readScript(file));

  const names = siteNames.filter((name) => PLAIN_NAME.test(name)).map((name) => `name:${name}`);
  const flags = `flags:${PUBLIC_FLAGS.map((flag) => `--${flag}`).join(" ")}`;
  const args = unique([flags, ...names, ...lookups.filter(canLookUp).map(keyOfLookup)]);
  const call = ["main", ...args.map((argument) => shellQuote(argument))].join(" \\\n  ");

  return script.replace("@WRAPPERS@", TRANSPARENT_WRAPPERS.join(" ")).replace(/^main "\$@"/m, () => call);
}

/** The script that captures a drill's own machine. It withholds nothing, so never run it on a real host. */
export function unfilteredCaptureScript(): string {
  return readScript("describe-host.sh").replaceAll(/^source .+/gm, () => readScript("withhold-nothing.sh"));
}

function readScript(file: string): string {
  return readFileSync(new URL(file, import.meta.url), "utf8");
}

/** @throws DrillError `usage` unless it is `HOST` or `USER@HOST`. */
export function checkDestination(destination: string): void {
  if (DESTINATION.test(destination)) return;

  throw badInput(`${printable(destination)} is not HOST or USER@HOST. Put ports and other options into ~/.ssh/config.`);
}

export interface AskOptions {
  /** The variables for ssh. */
  readonly environment: NodeJS.ProcessEnv;
  /** How long each host may take, including the login. Default: one minute. */
  readonly timeoutMs?: number | undefined;
}

/** @returns what the script printed. @throws DrillError `usage` if ssh, sudo or the script fails, or takes too long. */
export async function askHost(destination: string, script: string, options: AskOptions): Promise<string> {
  const { environment, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const fail = (reason: string): never => {
    throw badInput(`${destination} was not captured, and nothing was written:\n${printableLines(reason.trim())}`);
  };

  const timeout = AbortSignal.timeout(timeoutMs);
  const ssh = execa("ssh", ["-T", destination, BASH_AS_ROOT], {
    input: script,
    env: environment,
    maxBuffer: MAX_ANSWER_BYTES,
    cancelSignal: timeout,
    reject: false,
  });
  // A ProxyCommand can outlive ssh and keep these pipes open, and execa would wait for it.
  timeout.addEventListener("abort", () => {
    ssh.stdout.destroy();
    ssh.stderr.destroy();
  });

  const { failed, isCanceled, isMaxBuffer, shortMessage = "", stderr, stdout } = await ssh;
  if (!failed) return stdout;

  if (isMaxBuffer) fail(`Its answer has more than ${MAX_ANSWER_BYTES / 1e6} MB.`);
  if (isCanceled) {
    fail(`It did not answer within ${formatMs(timeoutMs)}. Check that \`ssh ${destination}\` logs you in.`);
  }

  return fail(redact(stderr).slice(-MAX_ERROR_CHARACTERS) || shortMessage);
}
