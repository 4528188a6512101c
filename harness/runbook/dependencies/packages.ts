/** What a site's `packages` can provide, and the package managers, which have no repository without a `baseImage`. */
import type { Inventory } from "../../sandbox/cluster/index.ts";
import { listOf } from "../../core/index.ts";
import { hasSubcommand } from "../commands/calls.ts";
import { programOf, type ProgramCall } from "../commands/list-calls.ts";
import type { Dependency } from "./dependency.ts";

/** The stubs that replace each package manager. execute/code/package_stubs.py lets them replace Ansible's modules, too. */
const PROGRAMS_BY_PACKAGE_MANAGER: Readonly<Record<string, readonly string[]>> = {
  apt: ["apt", "apt-get"],
  dnf: ["dnf", "yum"],
  pip: ["pip", "pip3"],
};

/** Ansible's modules for packages. */
export const PACKAGE_MANAGER_BY_MODULE: ReadonlyMap<string, string> = new Map(
  Object.entries({ apt: "apt", package: "apt", dnf: "dnf", dnf5: "dnf", yum: "dnf", pip: "pip" }),
);

const FETCHING_SUBCOMMANDS = "install reinstall download update upgrade dist-upgrade full-upgrade makecache".split(" ");

/** The repository that a package manager's call needs. It has the manager's name. */
export function repositoryOfCall(call: ProgramCall): readonly Dependency[] {
  if (!hasSubcommand(call.words, ...FETCHING_SUBCOMMANDS)) return [];

  const isPythonModule = programOf(call).startsWith("python") && hasSubcommand(call.words, "-m pip");
  const program = isPythonModule ? "pip" : programOf(call);
  const managers = Object.entries(PROGRAMS_BY_PACKAGE_MANAGER).filter(([, programs]) => programs.includes(program));
  return managers.map(([name]) => ({ kind: "repository", name }));
}

/** The alternative to `capture` for a drill that has no site yet. */
export const ADVICE_TO_INSTALL = 'let your own installer build the machines, with "install" in a site';

/** Says how to do without the repository of a package manager. */
export function fixForPackages(manager: string, inventory: Pick<Inventory, "origin" | "packagesOn">): string {
  const programs = PROGRAMS_BY_PACKAGE_MANAGER[manager] ?? [manager];
  const { origin, packagesOn } = inventory;
  if (origin === "platform") {
    return `In the platform's "setup", replace ${listOf(programs)} by scripts that do nothing.`;
  }

  const orInstall = origin === "defaults" && packagesOn === "all" ? ` Or ${ADVICE_TO_INSTALL}.` : "";
  const where = origin === "site" ? "In the site" : 'Create a site with "drillbook capture". In its site.yaml';
  const imageOffer = packagesOn === "all" ? 'set "baseImage", whose machines can install packages. Or ' : "";
  return `${where}, ${imageOffer}list ${listOf(programs)} under "stubs". If later steps need what it installs, ${adviceToListPackage(inventory)}, or add the files to the hosts.${orInstall}`;
}

/** The part of a fix that points to the site's `packages`. */
export function adviceToListPackage({ packagesOn }: Pick<Inventory, "packagesOn">): string {
  const limit = packagesOn === "workstation" ? " (for the workstation only)" : "";
  return `list the Debian package under "packages"${limit}`;
}

/** Whether a package can have a program of this name or path. A machine gets only a package's files below /usr. */
export function canBePackaged(program: string): boolean {
  return !program.includes("/") || /^\/(?:usr(?!\/local\/)|s?bin|lib)\//.test(program);
}
