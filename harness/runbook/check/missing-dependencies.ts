/**
 * Compares a call's dependencies with the inventory of the platform and its site. Other dependencies are checked on the
 * running machines (drill/phases/missing-dependencies.ts).
 */
import { isIP } from "node:net";
import { posix } from "node:path";
import type { Inventory } from "../../sandbox/cluster/index.ts";
import type { DependencyKind } from "../../ledger/index.ts";
import type { ProgramCall } from "../commands/list-calls.ts";
import { describeMissingDependency } from "../dependencies/describe-missing-dependency.ts";
import { dependenciesAt } from "../dependencies/list-dependencies.ts";
import { hostOfUrl, unitFilesOf, UNKNOWN_PORT, type LocatedDependency } from "../dependencies/dependency.ts";
import { mayComeFromPackage } from "../dependencies/packages.ts";
import { describeMisplacedProgram, hasProgram } from "./programs.ts";
import type { CommandRule } from "./rule-names.ts";
import { severityOf, type RuleContext, type Hits } from "./rule.ts";

const RULES: Readonly<Record<DependencyKind, CommandRule>> = {
  program: "missing-program",
  host: "unknown-host",
  user: "unknown-user",
  unit: "missing-service",
  file: "unknown-file",
  url: "outside-url",
};

/** `unknown` is for what an operating system may have, and for all that a platform does not list. */
type Presence = "present" | "absent" | "doubtful" | "unknown";

export function* checkDependencies(call: ProgramCall, context: RuleContext): Hits {
  const { inventory } = context.env;
  if (inventory === undefined) return;

  for (const dependency of dependenciesAt(call, context)) {
    const misplaced = describeMisplacedProgram(dependency, call, inventory);
    if (misplaced !== undefined) {
      const severity = severityOf(dependency.isCertain && !inventory.hasSetup);
      yield { rule: RULES.program, severity, subject: dependency.name, isMissingDependency: true, ...misplaced };
      continue;
    }

    const presence = presenceOf(dependency, inventory);
    if (presence === "present" || presence === "unknown") continue;
    // Many runbooks make files and units of their own, and those deserve no word.
    if (dependency.mayBeProvided && (dependency.kind === "file" || dependency.kind === "unit")) continue;

    if (mayComeFromPackage(dependency, inventory)) {
      yield* warnUnlessNamedAsPackage(dependency, inventory);
      continue;
    }

    const subject = dependency.name;
    const severity = severityOf(dependency.isCertain && presence === "absent" && !inventory.hasSetup);
    if (dependency.kind === "program" && hasProgram(subject, undefined, inventory)) {
      const message = `This machine has no program "${subject}", but other machines in the drill do.`;
      yield { rule: "program-elsewhere", severity, subject, message };
    } else {
      yield {
        rule: RULES[dependency.kind],
        severity,
        subject,
        isMissingDependency: true,
        ...describeMissingDependency(dependency, inventory),
      };
    }
  }
}

/** The package git presumably has the program git. The booted machines are asked in any case. */
function* warnUnlessNamedAsPackage({ kind, name }: LocatedDependency, { packages }: Inventory): Hits {
  if (packages.includes(posix.basename(name, ".service"))) return;

  const message = `The ${kind} "${name}" may come from the site's packages. That is known only once the machines have booted.`;
  yield { rule: RULES[kind], severity: "warning", subject: name, message };
}

/** Whether the drill's machines have the dependency, as far as that is known before they boot. */
export function presenceOf(dependency: LocatedDependency, inventory: Inventory): Presence {
  const { kind, machine, name } = dependency;
  const absentUnless = (isPresent: boolean): Presence => (isPresent ? "present" : "absent");

  if (inventory.stubs.includes(name)) return "present";
  if (kind === "program" && !isRelativePath(name)) {
    const isDeclared = inventory.commands.some((usage) => usage.split(" ")[0] === name);
    return absentUnless(isDeclared || hasProgram(name, machine, inventory));
  }
  if (!inventory.listsFiles) return "unknown";

  switch (kind) {
    case "host":
      return presenceOfHost(name, inventory);
    case "url": {
      const host = hostOfUrl(name);
      const mayBeStubbed = name.endsWith(UNKNOWN_PORT) && hasStubbedUrl(host, inventory);
      return mayBeStubbed ? "unknown" : presenceOfHost(host, inventory);
    }
    case "user":
      return SYSTEM_USERS.has(name) ? "unknown" : absentUnless(inventory.users.has(name));
    case "unit":
      return SYSTEM_UNIT.test(name)
        ? "unknown"
        : absentUnless(unitFilesOf(name).some((file) => hasFileNamed(file, inventory)));
    case "file":
    case "program":
      return presenceOfFile(name, inventory);
  }
}

/** Whether the site stubs a URL on this host, which is a name or an address. */
export function hasStubbedUrl(host: string, { stubs }: Inventory): boolean {
  return stubs.some((stub) => URL.parse(stub)?.hostname === host);
}

/** Debian's base-passwd, and the accounts that Drillbook's machines add. */
const SYSTEM_USERS = new Set("etcd sshd nobody daemon bin sys backup www-data mail".split(" "));
/** Which of these a machine has depends on its image, or on the host. */
const SYSTEM_UNIT = /^(?:ssh|sshd|cron|dbus|systemd-.*)\.|\.target$/;

function presenceOfHost(name: string, inventory: Inventory): Presence {
  if (name === "localhost" || inventory.hosts.has(name)) return "present";
  // `checkAddresses` has the addresses, since it also finds those that no command logs in to.
  if (isIP(name) !== 0) return "unknown";

  const mayNameHosts = inventory.installed.values().some((path) => /^\/etc\/hosts$|ssh[/_]config/.test(path));
  return mayNameHosts ? "doubtful" : "absent";
}

function isRelativePath(name: string): boolean {
  return name.includes("/") && !posix.isAbsolute(name);
}

function hasFileNamed(name: string, { installed }: Inventory): boolean {
  return installed.values().some((path) => posix.basename(path) === name);
}

/** Every system has these. */
const COMMON_PATH =
  /^\/(?:usr|dev|proc|sys|lib)\/|^\/etc(?:\/(?:hosts|hostname|fstab|passwd|group|profile|os-release|resolv\.conf|default|systemd(?:\/system)?))?$/;
/** The operating system has files of its own in these folders, and in the hidden ones of a user. */
const SYSTEM_PATH = /^\/(?:etc|var|run|s?bin|kind|root\/runbook)\/|\/\./;
/** No operating system has these. */
const CLUSTER_PATH = /^\/etc\/(?:kubernetes\b|.*etcd)|^\/etc\/(?!ssl\/certs\/).*\.(?:crt|key|pem)$/;

function presenceOfFile(path: string, inventory: Inventory): Presence {
  if (!posix.isAbsolute(path)) return hasFileNamed(posix.basename(path), inventory) ? "unknown" : "absent";

  const isInInventory = inventory.installed
    .values()
    .some((listed) => listed === path || listed.startsWith(`${path}/`) || path.startsWith(`${listed}/`));
  if (isInInventory) return "present";
  if (COMMON_PATH.test(path)) return "unknown";

  return SYSTEM_PATH.test(path) && !CLUSTER_PATH.test(path) ? "doubtful" : "absent";
}
