/** Adds a drill's `flags` to a member's settings. */
import parseMs from "ms";
import type { SiteHost } from "../../platform-api.ts";
import { refusal, type EtcdMember } from "./member.ts";

const FLAGS_FILE = "/etc/drillbook/flags.env";

/**
 * Returns the member's host with these flags, such as `--snapshot-count=100`. Of two with one name, the last counts.
 * @throws DrillError `usage` if the unit's command has one of them, since etcd refuses a variable beside its flag.
 */
export function withFlags({ host, service }: EtcdMember, flags: readonly string[]): SiteHost {
  if (flags.length === 0) return host;

  const settings = new Map(flags.map(parseFlag).map(({ name, value }) => [name, value]));
  const withTexts = (texts: Readonly<Record<string, string>>): SiteHost => {
    const files = Object.entries(texts).map(([path, content]) => [path, { content, mode: 0o644 }]);
    return { ...host, files: { ...host.files, ...Object.fromEntries(files) } };
  };

  // With a configuration file, etcd ignores flags and variables.
  if (service.configFile !== undefined) {
    const lines = String(host.files[service.configFile]?.content).trimEnd().split("\n");
    const keptLines = lines.filter((line) => !settings.has(line.split(":")[0] ?? ""));
    const newLines = [...settings].map(([name, value]) => yamlLineOf(name, value));
    return withTexts({ [service.configFile]: `${[...keptLines, ...newLines].join("\n")}\n` });
  }

  const conflict = service.command.map(parseFlag).find(({ name }) => settings.has(name));
  if (conflict !== undefined) {
    throw refusal(service, `the drill's flags cannot replace --${conflict.name} of this command.`);
  }

  const assignments = [...settings].map(([name, value]) => `ETCD_${variableNameOf(name)}="${value}"\n`);
  return withTexts({
    [FLAGS_FILE]: assignments.join(""),
    [`/etc/systemd/system/${service.name}.service.d/zz-flags.conf`]: `[Service]\nEnvironmentFile=${FLAGS_FILE}\n`,
  });
}

/** `SNAPSHOT_COUNT` for `snapshot-count`. */
export function variableNameOf(name: string): string {
  return name.toUpperCase().replaceAll("-", "_");
}

/** The name is empty for a word that is no flag. */
export function parseFlag(flag: string): { readonly name: string; readonly value: string } {
  const [, name = "", value = "true"] = /^--?([\w-]+)(?:=(.*))?$/.exec(flag) ?? [];
  return { name, value };
}

/** Durations must be in nanoseconds (etcd, server/embed/config.go). */
function yamlLineOf(name: string, value: string): string {
  const isDuration = name !== "auto-compaction-retention" && /^[\d.]+(?:ms|s|m|h)$/.test(value);
  if (isDuration) return `${name}: ${parseMs(value as parseMs.StringValue) * 1e6}`;

  const isList = ["cipher-suites", "log-outputs"].includes(name);
  return isList ? `${name}: [${value}]` : `${name}: ${value}`;
}
