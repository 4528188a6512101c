/** Reads a member's settings from its flags, environment variables and configuration file. */
import { parse } from "yaml";
import { tryOr } from "../core/index.ts";

interface Start {
  readonly command: readonly string[];
  readonly variables: readonly string[];
  readonly configuration?: string | undefined;
}

/** The settings in effect, by the names of their flags. Flags override variables. */
export function effectiveSettings({ command, configuration, variables }: Start): ReadonlyMap<string, string> {
  // A configuration file overrides all flags and variables (https://etcd.io/docs/v3.6/op-guide/configuration/).
  if (configuration !== undefined) return settingsInConfigFile(configuration);

  return new Map([...settingsInVariables(variables), ...settingsInFlags(command.slice(1))]);
}

function settingsInVariables(variables: readonly string[]): Map<string, string> {
  const settings = new Map<string, string>();
  for (const variable of variables) {
    // Ignore variables such as ETCD_CLIENT_SERVICE_HOST, which Kubernetes sets for a service named etcd-client.
    const [, name, value = ""] = /^ETCD_(?!(?:\w+_)?(?:SERVICE|PORT))(\w+)=(.*)$/s.exec(variable) ?? [];
    if (name !== undefined) settings.set(name.toLowerCase().replaceAll("_", "-"), value);
  }
  return settings;
}

function settingsInFlags(args: readonly string[]): Map<string, string> {
  const settings = new Map<string, string>();
  for (const [index, word] of args.entries()) {
    const [, name, value] = /^--?([\w-]+)(?:=(.*))?$/s.exec(word) ?? [];
    if (name === undefined) continue;

    const nextArg = args[index + 1];
    const isNextArgValue = nextArg !== undefined && !nextArg.startsWith("-");
    settings.set(name, value ?? (isNextArgValue ? nextArg : "true"));
  }

  return settings;
}

/** Flattens `etcd.conf.yml` to flag names: `cert-file` in `peer-transport-security` is `peer-cert-file`. */
function settingsInConfigFile(configuration: string): Map<string, string> {
  const document = tryOr(() => parse(configuration) as Record<string, unknown> | null, null);
  const settings = new Map<string, string>();
  // etcd's sample file lists many keys without a value.
  const set = (name: string, value: unknown): void => {
    if (value !== null) settings.set(name, textOfSetting(value));
  };

  for (const [name, value] of Object.entries(document ?? {})) {
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      set(name, value);
      continue;
    }

    const prefix = name === "peer-transport-security" ? "peer-" : "";
    for (const [innerName, innerValue] of Object.entries(value)) set(prefix + innerName, innerValue);
  }

  return settings;
}

/** A list becomes its items with commas between them, as in the flag. */
function textOfSetting(value: unknown): string {
  if (Array.isArray(value)) return value.map(textOfSetting).join(",");
  return typeof value === "string" ? value : JSON.stringify(value);
}
