/**
 * Proposes a site's hosts from an Ansible inventory in INI or YAML. It reads only what is written there: Ansible itself
 * would run an inventory's script or plugin, which may call a cloud.
 */
import { isIPv4 } from "node:net";
import { parse } from "yaml";
import { tryOr } from "../../core/index.ts";

type Variables = Readonly<Record<string, unknown>>;

/** A host of an inventory. */
export interface ListedHost {
  readonly name: string;
  /** Undefined unless the inventory gives an IPv4 address. */
  readonly address?: string | undefined;
  /** The DNS name under which Ansible reaches it, if that is not `name`. */
  readonly alias?: string | undefined;
}

/** What an inventory says about the machines. */
export interface InventoryContents {
  readonly hosts: readonly ListedHost[];
  /** The users as whom Ansible logs in. */
  readonly users: readonly string[];
}

/** A host or a group, with its variables. Only a host has a pattern. */
interface Entry {
  readonly pattern?: string;
  readonly variables: Variables;
}

const LOCAL_HOSTS = new Set(["localhost", "127.0.0.1"]);
/** A range such as `kv-[01:03]`. It has at most three digits, so that a mistake cannot list millions of hosts. */
const RANGE = /^(.*?)\[(\d{1,3}):(\d{1,3})\](.*)$/;

/** @param hostVariablesOf returns the text of a host's file in `host_vars`, if it has one. */
export function readInventory(text: string, hostVariablesOf: (name: string) => string | undefined): InventoryContents {
  const groups = parseYamlMap(text);
  const entries = groups === undefined ? entriesInIni(text) : Object.values(groups).flatMap(entriesInGroup);

  const variablesByHost = new Map<string, Variables>();
  for (const { pattern, variables } of entries) {
    for (const name of pattern === undefined ? [] : expand(pattern)) {
      variablesByHost.set(name, { ...variablesByHost.get(name), ...variables, ...parseYamlMap(hostVariablesOf(name)) });
    }
  }

  const remoteHosts = [...variablesByHost].filter(([name]) => !LOCAL_HOSTS.has(name));
  const allVariables = [...entries.map(({ variables }) => variables), ...variablesByHost.values()];
  const users = allVariables.flatMap((variables) => literalOf(variables, "user") ?? []);

  return { hosts: remoteHosts.map(([name, variables]) => hostOf(name, variables)), users: [...new Set(users)] };
}

function hostOf(name: string, variables: Variables): ListedHost {
  const target = literalOf(variables, "host") ?? name;
  if (isIPv4(target)) return { name, address: target };

  return target === name ? { name } : { name, alias: target };
}

/** The value of `ansible_host` or `ansible_user`, also under its old name. Undefined for a template. */
function literalOf(variables: Variables, setting: "host" | "user"): string | undefined {
  const value = variables[`ansible_${setting}`] ?? variables[`ansible_ssh_${setting}`];
  return typeof value === "string" && /^[\w.-]+$/.test(value) ? value : undefined;
}

/** Undefined if the text is anything but a YAML map. */
function parseYamlMap(text: string | undefined): Variables | undefined {
  const value: unknown = tryOr(() => parse(text ?? "", { logLevel: "error" }), undefined);
  return typeof value === "object" && value !== null && !Array.isArray(value) ? (value as Variables) : undefined;
}

function entriesInGroup(group: unknown): readonly Entry[] {
  const { children, hosts, vars }: Variables = Object(group);
  const ownHosts = Object.entries(typeof hosts === "string" ? { [hosts]: {} } : Object(hosts));

  return [
    { variables: Object(vars) },
    ...ownHosts.map(([pattern, variables]) => ({ pattern, variables: Object(variables) })),
    ...Object.values(Object(children)).flatMap(entriesInGroup),
  ];
}

function entriesInIni(text: string): readonly Entry[] {
  const lines = text.split("\n").map((line) => line.replace(/(?:^|\s)[#;].*/, "").trim());
  const entries: Entry[] = [];
  let section = "";

  for (const line of lines.filter(Boolean)) {
    if (/^\[.*\]$/.test(line)) {
      section = line;
    } else if (section.endsWith(":vars]")) {
      entries.push({ variables: assignmentsIn(line) });
    } else if (!section.endsWith(":children]")) {
      const [hostAndPort = ""] = line.split(/\s/);
      entries.push({ pattern: hostAndPort.replace(/:\d+$/, ""), variables: assignmentsIn(line) });
    }
  }
  return entries;
}

function assignmentsIn(line: string): Variables {
  const assignments = line.matchAll(/(\w+) *= *["']?([^\s"']*)/g);
  return Object.fromEntries(assignments.map(([, name, value]) => [name, value]));
}

function expand(pattern: string): readonly string[] {
  const [, prefix, first = "", last = "", suffix] = RANGE.exec(pattern) ?? [];
  if (prefix === undefined) return [pattern];

  const numbers = Array.from({ length: Number(last) - Number(first) + 1 }, (_, index) => Number(first) + index);
  return numbers.map((number) => `${prefix}${String(number).padStart(first.length, "0")}${suffix}`);
}
