/** The `Machine` of a runbook's function. It can only run commands on the machine, and each is a step. */
import { basename, dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { execaSync } from "execa";
import { quote, type Options, type ProcessPromise } from "zx/core";
import { commandLineOn, createShell, requireAbsolute, type ShellCall } from "../../sandbox/cluster/index.ts";
import { millisecondsOf } from "../../core/index.ts";
import { SHUTDOWN_MARKER, UNSET_LIST_VARIABLE, type Machine } from "../../sandbox/machine/index.ts";
import { ETCDCTL_VARIABLES, etcdctlFlagOf, type MachineFacts, type StepStart } from "../../runbook/index.ts";
import type { StepReporter } from "./function-steps.ts";

/** Replaces zx's `set -euo pipefail`, so that a script stops as in machine/shell-driver.sh. */
const SCRIPT_PREFIX = "umask 022; set -e; shopt -s inherit_errexit; ";

/** @param currentFacts is asked for each command, since the way into a machine changes when it reboots. */
export function createFunctionMachine(currentFacts: () => MachineFacts, steps: StepReporter): Machine {
  const { address, loginPrefix, name, peerUrl, siteVariables = [] } = currentFacts();
  const exported: Record<string, string> = {};

  const runCommand = (start: StepStart, call: ShellCall): ProcessPromise =>
    steps.runCommand(start, call, (text) => {
      const unset = presetsToUnset(text).filter((variable) => !siteVariables.includes(variable));
      const env = { [UNSET_LIST_VARIABLE]: unset.join(" "), ...exported, ...call.options.env };
      const target = { name, prefix: currentFacts().prefix, loginPrefix, cwd: call.options.cwd, env, unset };
      return commandLineOn(target, refusedDuringShutdown(name, text));
    });

  // A step shows no value, since any may be a secret. In a plain string, values cannot be told from the rest.
  const runScript = async (method: keyof Machine, script: string, options: Partial<Options> = {}): Promise<string> => {
    const start = steps.startAtCaller({ node: name, command: `${method}(…)` }, 2);
    const pieces = Object.assign([script], { raw: [script] });
    const { stdout } = await runCommand(start, { pieces, values: [], options: { ...options, prefix: SCRIPT_PREFIX } });
    return stdout;
  };

  return {
    name,
    address,
    peerUrl,
    run: async (script, { timeout } = {}) =>
      runScript("run", script, timeout === undefined ? {} : { timeout: millisecondsOf(timeout) }),
    $: createShell((call) => {
      const start = steps.startAtCaller({ node: name, command: call.pieces.join("${…}") }, 2);
      return runCommand(start, call);
    }),
    read: async (path) => runScript("read", `cat ${quotePath(path)}`),
    write: async (path, content, mode = 0o644) => {
      const file = quotePath(path);
      const create = `[ -e ${file} ] || install -D -m ${mode.toString(8)} /dev/null ${file}`;
      await runScript("write", `${create}; cat >${file}`, { input: Buffer.from(content) });
    },
    copy: async (source, path) => {
      const sourcePath = resolve(source instanceof URL ? fileURLToPath(source) : source);
      const unpack = `temp=$(mktemp -d); tar -x --no-same-owner -C "$temp"; mkdir -p ${quote(dirname(path))}`;
      const place = `cp -aT "$temp"/${quote(basename(sourcePath))} ${quotePath(path)}; rm -r "$temp"`;
      await runScript("copy", `${unpack}; ${place}`, { input: archiveOf(sourcePath) });
    },
    export: async (variables) => {
      Object.assign(exported, variables);
    },
  };
}

/** Like sshd, a machine admits nobody once it shuts down. A wait for its reboot would otherwise end too early. */
function refusedDuringShutdown(name: string, command: string): string {
  return `[ ! -L ${SHUTDOWN_MARKER} ] || { echo '${name} is shutting down' >&2; exit 255; }; ${command}`;
}

/** Only a call of etcdctl gets the presets, and not one for a flag that it gives itself, which etcdctl would refuse. */
function presetsToUnset(command: string): readonly string[] {
  if (!/\betcdctl\b/.test(command)) return ETCDCTL_VARIABLES;

  return ETCDCTL_VARIABLES.filter((variable) => new RegExp(`${etcdctlFlagOf(variable)}\\b`, "i").test(command));
}

function quotePath(path: string): string {
  requireAbsolute(path);
  return quote(path);
}

/** Synchronous, since the user's line is no longer on the stack after an `await`. */
function archiveOf(path: string): Buffer {
  const args = ["--create", "--dereference", "--directory", dirname(path), "--", basename(path)];
  const { stdout } = execaSync("tar", args, { encoding: "buffer", maxBuffer: Infinity });
  return Buffer.from(stdout);
}
