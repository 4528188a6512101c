/** What a site's `packages` can provide, and the errors of package managers, which have no repository in a drill. */
import type { Inventory } from "../../sandbox/cluster/index.ts";
import { listOf } from "../../core/index.ts";

export interface PackageManager {
  readonly name: string;
  /** The stubs that replace it. code/package_stubs.py lets them replace Ansible's modules, too. */
  readonly programs: readonly string[];
  readonly complaints: readonly RegExp[];
}

const PACKAGE_MANAGERS: readonly PackageManager[] = [
  {
    name: "apt",
    programs: ["apt", "apt-get"],
    complaints: [
      /Unable to locate package |has no installation candidate|Version '.+' for '.+' was not found/,
      /Unable to fetch some archives|Some index files failed to download/,
      // A machine that is no container has neither apt's settings nor its state.
      /Unable to determine a suitable packaging system type/,
      /\/var\/(?:lib|cache)\/(?:apt|dpkg)\b.*\(2: No such file/,
      // Ansible.
      /No package(?:\(s\))? matching '.+' (?:is )?available|no available installation candidate/,
      /Failed to update apt cache|python3?-apt must be installed/,
      /Could not find a matching action for the "unknown" package manager/,
    ],
  },
  {
    name: "dnf",
    programs: ["dnf", "yum"],
    complaints: [
      /There are no enabled repo|Failed to download metadata for repo/,
      // Ansible.
      /Could not detect which major revision of (?:dnf|yum)|Could not import the (?:dnf|libdnf5) python module/,
    ],
  },
  {
    name: "pip",
    programs: ["pip", "pip3"],
    complaints: [/No matching distribution found for |externally-managed-environment/, /Unable to find any of pip/],
  },
];

/** The package manager that says in this output that it can install nothing. */
export function failedPackageManagerIn(output: string): PackageManager | undefined {
  return PACKAGE_MANAGERS.find(({ complaints }) => complaints.some((complaint) => complaint.test(output)));
}

export function fixForPackages(
  { programs }: PackageManager,
  inventory: Pick<Inventory, "origin" | "packagesOn">,
): string {
  const { origin } = inventory;
  if (origin === "platform") {
    return `In the platform's "setup", replace ${listOf(programs)} by scripts that do nothing.`;
  }

  const where = origin === "site" ? "In the site" : 'Create a site with "drillbook capture". In its site.yaml';
  return `${where}, list ${listOf(programs)} under "stubs". If later steps need what it installs, ${adviceToListPackage(inventory)}, or add the files to the hosts.`;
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
