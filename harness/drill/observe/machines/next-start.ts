/** Works out the settings with which systemd would start a member now. A reboot shows only those on the disk. */
import { shellQuote } from "../../../core/index.ts";
import { areSettingsKnown, effectiveSettings } from "../../../ledger/index.ts";
import type { Machine } from "../../../sandbox/machine/index.ts";
import { parseEnvironmentFile, splitWords, withoutWrappers } from "../../../sandbox/site/index.ts";

type Shell = Pick<Machine, "run">;

/** Returns undefined if there is no such service, or its settings are unknown, as with a wrapper script or an invalid file. */
export async function nextStartSettings(machine: Shell, service: string): Promise<Record<string, string> | undefined> {
  const unit = await machine.run(
    `systemctl show -p ExecStart -p Environment -p EnvironmentFiles ${shellQuote(service)}`,
  );
  const commandLine = /^ExecStart=.* argv\[\]=(.*) ; ignore_errors=/m.exec(unit)?.[1];
  if (commandLine === undefined) return undefined;

  // systemctl prints the command without its quotes, so the script of `sh -c` cannot be told from what follows it.
  const environment = await environmentOf(machine, unit);
  const expandedLine = commandLine.replaceAll(/\$\{?(\w+)\}?/g, (_, name: string) => environment[name] ?? "");
  const { command, variables } = withoutWrappers({ command: expandedLine.trim().split(/\s+/), variables: environment });
  const start = { command, variables: Object.entries(variables).map(([name, value]) => `${name}=${value}`) };

  const configFile = effectiveSettings(start).get("config-file");
  const configuration = configFile === undefined ? undefined : await readIfPresent(machine, configFile);
  const settings = effectiveSettings({ ...start, configuration });
  return settings.size === 0 || !areSettingsKnown(settings) ? undefined : Object.fromEntries(settings);
}

/** Later sources override earlier ones (systemd.exec(5), "Environment Variables in Spawned Processes"). */
async function environmentOf(machine: Shell, unit: string): Promise<Record<string, string>> {
  const environment = { ...parseEnvironmentFile(await machine.run("systemctl show-environment")) };

  const assignments = splitWords(/^Environment=(.*)/m.exec(unit)?.[1] ?? "");
  Object.assign(environment, Object.fromEntries(assignments.map((word) => word.split(/=(.*)/s, 2))));

  for (const [, pattern = ""] of unit.matchAll(/^EnvironmentFiles=(.+) \(/gm)) {
    for (const path of await pathsMatching(machine, pattern)) {
      Object.assign(environment, parseEnvironmentFile(await readIfPresent(machine, path)));
    }
  }
  return environment;
}

async function pathsMatching(machine: Shell, pattern: string): Promise<readonly string[]> {
  if (!/[*?[]/.test(pattern)) return [pattern];

  const paths = await machine.run(`compgen -G ${shellQuote(pattern)} || true`);
  return paths.split("\n").filter(Boolean).toSorted();
}

async function readIfPresent(machine: Shell, path: string): Promise<string> {
  return machine.run(`cd /; cat ${shellQuote(path)} 2>/dev/null || true`);
}
