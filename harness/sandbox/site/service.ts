/** Reads from a host's files how systemd would start a program. It is pure, and runs nothing. */
import { posix } from "node:path";
import { badInput, decodeText, listOf, parseYaml, refuseUnrunnableScript, unique } from "../../core/index.ts";
import { effectiveSettings, parseConfigFile } from "../../ledger/index.ts";
import { parseEnvironmentFile } from "./environment-file.ts";
import type { SiteHost } from "./site.ts";
import { startOf } from "./start-command.ts";
import { parseUnit, splitWords, type Directive } from "./unit-syntax.ts";

/** A systemd service of a host, with its drop-ins applied. Paths are those on the machine. */
export interface SiteService {
  /** The unit's name without `.service`. */
  readonly name: string;
  /** Where its `ExecStart=` is, as `FILE:LINE`. */
  readonly place: string;
  /** The unit, and then its drop-ins. */
  readonly unitFiles: readonly string[];
  /** The `EnvironmentFile=` paths that exist on the host, with their wildcards expanded. */
  readonly environmentFiles: readonly string[];
  /** The file that `--config-file` names. */
  readonly configFile: string | undefined;
  /** The values of each key of its sections, in order, with specifiers such as `%H` replaced. */
  readonly directives: Readonly<Record<string, readonly string[]>>;
  /** The program and its arguments, with the variables replaced, and without a shell, a script or a wrapper around them. */
  readonly command: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  /** The effective settings from flags, `ETCD_*` variables or the configuration file, keyed by flag name. */
  readonly settings: Readonly<Record<string, string>>;
}

type Host = Pick<SiteHost, "files" | "folder" | "name">;

/** In falling precedence (systemd.unit(5)). /lib is a link to /usr/lib. */
const UNIT_FOLDERS = ["/etc", "/usr/local/lib", "/usr/lib", "/lib"].map((folder) => `${folder}/systemd/system`);

/**
 * Finds the service of a host that starts a program, such as `etcd`. Undefined if there is none.
 * @throws DrillError `usage` if there are several, if a unit is not UTF-8, or if the service needs a file that the host lacks.
 */
export function findService(host: Host, program: string): SiteService | undefined {
  const units = serviceNamesOf(host)
    .map((name) => readUnit(host, name, unitFilesOf(host, name)))
    .filter(({ command }) => posix.basename(command[0] ?? "") === program);

  if (units.length > 1) {
    const names = listOf(units.map(({ name }) => `${name}.service`));
    throw badInput(`${host.folder}: ${names} each start ${program}. Keep the one of the cluster to drill.`);
  }

  const [unit] = units;
  return unit && withSettings(host, unit);
}

/**
 * The environment files and the configuration file that a unit names, whether or not the host has them.
 * @param unitFiles the unit, and then its drop-ins.
 */
export function filesNamedBy(host: Host, unitFiles: readonly [string, ...string[]]): readonly string[] {
  const unit = readUnit(host, posix.basename(unitFiles[0], ".service"), unitFiles);
  return [...environmentFilesIn(unit.directives), configFileOf(unit)].filter((path) => path !== undefined);
}

/** The files of a service, by their paths on the machine. */
export type ServiceFiles = Pick<SiteService, "configFile" | "environmentFiles" | "unitFiles">;

/**
 * The files of each service that may be meant to start a program: its command names the program, or it has no command.
 * Unlike `findService`, this accepts text that systemd or the program would reject.
 */
export function serviceFilesOf(host: Host, program: string): readonly ServiceFiles[] {
  const units = serviceNamesOf(host).map((name) => readUnit(host, name, unitFilesOf(host, name)));

  return units
    .filter(({ command }) => command.length === 0 || command.some((word) => posix.basename(word) === program))
    .map((unit) => ({ ...unit, configFile: configFileOf(unit) }));
}

function serviceNamesOf({ files }: Host): readonly string[] {
  const units = Object.keys(files).filter(
    (path) => UNIT_FOLDERS.includes(posix.dirname(path)) && path.endsWith(".service"),
  );
  return unique(units.map((path) => posix.basename(path, ".service")));
}

interface Unit extends Omit<SiteService, "configFile" | "directives" | "settings"> {
  readonly directives: readonly Directive[];
}

function readUnit(host: Host, name: string, unitFiles: readonly string[]): Unit {
  const written = unitFiles.flatMap((path) => parseUnit(host.folder + path, textOf(host, path)).directives);
  const directives = inEffect(written).map((directive) => withSpecifiers(directive, host, name));

  const environmentFiles = environmentFilesIn(directives).flatMap((pattern) => filesMatching(pattern, host));
  const assignments = valuesOf(directives, "Environment")
    .flatMap(splitWords)
    .filter((word) => word.includes("="));
  const variables: Record<string, string> = Object.fromEntries(assignments.map((word) => word.split(/=(.*)/s, 2)));
  // The files win over `Environment=`, whatever their order.
  for (const path of environmentFiles) {
    Object.assign(variables, parseEnvironmentFile(textOf(host, path, { keepsMark: true })));
  }

  const start = directives.findLast(({ key }) => key === "ExecStart");
  const scriptAt = (path: string): string | undefined => scriptOf(host, path);
  const place = start === undefined ? host.folder : locationOf(start);
  return { name, place, unitFiles, environmentFiles, directives, ...startOf(start?.value ?? "", variables, scriptAt) };
}

/** Undefined if the host lacks the file, or if it is a binary. @throws DrillError `usage` if Linux cannot run it. */
function scriptOf({ files, folder }: Host, path: string): string | undefined {
  const content = files[path]?.content;
  if (typeof content !== "string") return undefined;

  refuseUnrunnableScript(content, folder + path);
  return content;
}

function valuesOf(directives: readonly Directive[], key: string): readonly string[] {
  return directives.filter((directive) => directive.key === key).map(({ value }) => value);
}

function environmentFilesIn(directives: readonly Directive[]): readonly string[] {
  return valuesOf(directives, "EnvironmentFile").map((value) => value.replace(/^-/, ""));
}

/** systemd expands wildcards as glob(3) does, which sorts the paths. */
function filesMatching(pattern: string, { files }: Host): readonly string[] {
  if (!/[*?[]/.test(pattern)) return Object.hasOwn(files, posix.normalize(pattern)) ? [posix.normalize(pattern)] : [];

  // For glob(3), `**` is the same as `*`.
  const glob = pattern.replaceAll(/\*+/g, "*");
  return Object.keys(files)
    .filter((path) => posix.matchesGlob(path, glob))
    .toSorted();
}

function assignmentsOf({ variables }: Unit): readonly string[] {
  return Object.entries(variables).map(([name, value]) => `${name}=${value}`);
}

function configFileOf(unit: Unit): string | undefined {
  const name = effectiveSettings({ command: unit.command, variables: assignmentsOf(unit) }).get("config-file");
  const workingDirectory = valuesOf(unit.directives, "WorkingDirectory").at(-1)?.replace(/^-/, "") ?? "/";
  return name ? posix.resolve("/", workingDirectory, name) : undefined;
}

/** Drop-ins apply in the order of their names. Of two with the same name, the one in the first folder counts. */
function unitFilesOf({ files }: Host, name: string): readonly string[] {
  const candidates = UNIT_FOLDERS.map((folder) => `${folder}/${name}.service`);
  const units = candidates.filter((path) => path in files);

  const dropInByName = new Map<string, string>();
  for (const unit of candidates.toReversed()) {
    const dropIns = Object.keys(files).filter((path) => posix.dirname(path) === `${unit}.d` && path.endsWith(".conf"));
    for (const path of dropIns) dropInByName.set(posix.basename(path), path);
  }

  const sortedDropIns = [...dropInByName.keys()].toSorted().flatMap((dropIn) => dropInByName.get(dropIn) ?? []);
  return [...units.slice(0, 1), ...sortedDropIns];
}

/** An empty value resets its key. */
function inEffect(directives: readonly Directive[]): readonly Directive[] {
  return directives.filter(({ key }, index) =>
    directives.slice(index).every((later) => later.key !== key || later.value !== ""),
  );
}

/** Leaves a specifier that depends on the running machine, such as `%m`. */
function withSpecifiers(directive: Directive, host: Host, name: string): Directive {
  const specifiers: Readonly<Record<string, string | undefined>> = {
    "%%": "%",
    "%C": "/var/cache",
    "%E": "/etc",
    "%H": host.name,
    "%L": "/var/log",
    "%N": name,
    "%S": "/var/lib",
    "%l": host.name.split(".")[0],
    "%n": `${name}.service`,
    "%p": name,
    "%t": "/run",
  };

  return { ...directive, value: directive.value.replaceAll(/%./g, (specifier) => specifiers[specifier] ?? specifier) };
}

function withSettings(host: Host, unit: Unit): SiteService {
  const { command, place } = unit;
  const requireFile = (path: string, where: string): void => {
    if (filesMatching(path, host).length > 0) return;
    throw badInput(`${where}: the site lacks ${path}. Copy it to ${host.folder}${path}.`);
  };

  for (const directive of unit.directives) {
    const { key, value } = directive;
    if (key === "EnvironmentFile" && !value.startsWith("-")) requireFile(value, locationOf(directive));
  }

  const keys = unique(unit.directives.map(({ key }) => key));
  const directives = Object.fromEntries(keys.map((key) => [key, valuesOf(unit.directives, key)]));

  const configFile = configFileOf(unit);
  let configuration: string | undefined;
  if (configFile !== undefined) {
    requireFile(configFile, place);
    configuration = textOf(host, configFile);
    refuseInvalidConfigFile(host.folder + configFile, configuration);
  }

  const settings = Object.fromEntries(effectiveSettings({ command, variables: assignmentsOf(unit), configuration }));
  return { ...unit, configFile, directives, settings };
}

function refuseInvalidConfigFile(file: string, configuration: string): void {
  if (parseConfigFile(configuration) !== undefined) return;

  // For the line of a syntax error.
  parseYaml(file, configuration);
  throw badInput(`${file}:1: expected etcd's settings, such as "name: etcd-1".`);
}

function locationOf({ file, line }: Directive): string {
  return `${file}:${line}`;
}

/** The text of a host's file. Empty if the host lacks it. @throws DrillError `usage` unless it is UTF-8. */
export function textOf({ files, folder }: Host, path: string, options?: Parameters<typeof decodeText>[2]): string {
  return decodeText(Buffer.from(files[path]?.content ?? ""), folder + path, options);
}
