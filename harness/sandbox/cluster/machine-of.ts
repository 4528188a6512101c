/** The `Machine` of platforms, faults and checks. A runbook's is in another process: runner/function/function-machine.ts. */
import { fileURLToPath } from "node:url";
import { quote } from "zx/core";
import { DrillError, millisecondsOf, tryOr, type RunContext } from "../../core/index.ts";
import { ownToolsVariables, runOn, type Machine, type MachineDriver, type Shell } from "../machine/index.ts";
import { commandLineOn, createShell, startCommand, type ShellCall } from "./shell.ts";

const DEFAULT_TIMEOUT = "2m";

/** The machine that this driver controls. Its commands end when the run is aborted. */
export function machineOf(
  driver: MachineDriver,
  { hidesOutput, signal }: Pick<RunContext, "hidesOutput" | "signal">,
  peerUrl = "",
): Machine {
  const run: Machine["run"] = async (script, { timeout = DEFAULT_TIMEOUT } = {}) =>
    runOn(driver, script, { hidesOutput, signal, timeoutMs: millisecondsOf(timeout) }, ownToolsVariables(driver));

  return {
    name: driver.name,
    address: driver.address,
    peerUrl,
    run,
    $: shellOf(driver, signal),
    read: async (path) => {
      requireAbsolute(path);
      // A pod has no shell. Elsewhere, `cat` also sees what is on no disk, such as /proc.
      return driver.commandPrefix === undefined ? driver.disk.readText(path) : run(`cat ${quote(path)}`);
    },
    write: async (path, content, mode) => {
      requireAbsolute(path);
      await driver.disk.write(path, content, mode);
    },
    copy: async (source, path) => {
      requireAbsolute(path);
      await driver.disk.copyIn(source instanceof URL ? fileURLToPath(source) : source, path);
    },
    export: async (variables) => driver.export(variables),
  };
}

/** @throws DrillError `usage` for a relative path. */
export function requireAbsolute(path: string): void {
  if (path.startsWith("/")) return;
  throw new DrillError("usage", "machine", `expected an absolute path on the machine, got "${path}"`);
}

function shellOf(driver: MachineDriver, signal: AbortSignal): Shell {
  const start = (call: ShellCall) => {
    const { cwd, env } = call.options;
    const prefix = tryOr(() => driver.commandPrefix?.(ownToolsVariables(driver)) ?? [], []);
    return startCommand(call, (text) => commandLineOn({ name: driver.name, prefix, cwd, env }, text));
  };

  return createShell(start, { signal, quiet: true, timeout: DEFAULT_TIMEOUT });
}
