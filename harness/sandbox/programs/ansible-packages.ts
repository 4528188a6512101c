/**
 * Downloads Ansible's collections and Python libraries. The host only stores their wheels and archives. The workstation
 * unpacks and loads them (runbook/execute/code/install-ansible.ts).
 */
import { hash } from "node:crypto";
import { readdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { DrillError } from "../../core/index.ts";
import { ensureCachedFolder } from "./cache.ts";
import { type CommandOptions } from "./command.ts";
import { runPackageManager } from "./package-manager.ts";
import { localHost, type Programs, type ResolvedProgram } from "./program.ts";
import { resolvePrograms, type ResolveOptions } from "./resolve.ts";
import { PYTHON, pythonTag } from "./source-pypi.ts";

export const ANSIBLE_PROGRAM = "ansible-playbook";

const PIP = fileURLToPath(new URL("pip-without-builds.py", import.meta.url));

/** The filters `ipaddr` and `json_query` need these. */
const DEFAULT_LIBRARIES = ["netaddr", "jmespath"];

/** ansible 11 belongs to ansible-core 2.18 (https://docs.ansible.com/ansible/latest/reference_appendices/release_and_maintenance.html). */
const CORE_MINOR_OFFSET = 7;

interface Collection {
  readonly name: string;
  readonly version: string;
}

/** What a site uses instead of the defaults. */
export interface AnsibleRequirements {
  readonly python?: readonly string[] | undefined;
  readonly collections?: readonly Collection[] | undefined;
}

interface PackageOptions extends ResolveOptions {
  /** The version of the machines' Python, such as `3.13`. Default: they have the host's. */
  readonly pythonVersion?: string | undefined;
}

interface ProgramsWithPackages {
  readonly programs: Programs;
  /** The paths of the wheels and the collections' archives. Undefined unless Ansible is among the programs. */
  readonly ansiblePackages: readonly string[] | undefined;
}

/**
 * Like `resolvePrograms`. If Ansible is among the programs, this also downloads its packages.
 * @throws also DrillError `environment` if a download fails.
 */
export async function resolveProgramsWithPackages(
  names: readonly string[],
  options: PackageOptions,
  { collections, python }: AnsibleRequirements = {},
): Promise<ProgramsWithPackages> {
  // The team's requirements come first, because they may choose the version of ansible-core.
  const ownWheels = names.includes(ANSIBLE_PROGRAM) ? await downloadWheels(python ?? [], [], options) : [];
  const coreWheel = ownWheels.find(isCoreWheel);

  const programsForHost = await resolveWithCore(names, coreWheel, options);
  const coreForHost = findCore(programsForHost);
  if (coreForHost === undefined) return { programs: programsForHost, ansiblePackages: undefined };

  // An image's Python needs compiled libraries of its own, and may be too old for the host's ansible-core.
  const hasOtherPython = options.pythonVersion !== undefined;
  const requirements = [...(python ?? []), `ansible-core<=${coreForHost.version}`];
  const wheels = hasOtherPython ? await downloadWheels(requirements, [], options) : ownWheels;

  const fittingWheel = wheels.find(isCoreWheel);
  const isCoreTooNew = fittingWheel !== undefined && versionOf(fittingWheel) !== coreForHost.version;
  const programs = isCoreTooNew ? await resolveWithCore(names, fittingWheel, options) : programsForHost;
  const core = findCore(programs) ?? coreForHost;

  const defaults = python === undefined ? [...DEFAULT_LIBRARIES] : [];
  if (collections === undefined && coreWheel === undefined) defaults.push(fullPackageFor(core));

  const ansiblePackages = [
    ...wheels.filter((wheel) => !isCoreWheel(wheel)),
    ...(await downloadWheels(defaults, ["--no-deps"], options)),
    ...(await downloadFromGalaxy(collections ?? [], core, options)),
  ];
  return { programs, ansiblePackages };
}

async function resolveWithCore(
  names: readonly string[],
  coreWheel: string | undefined,
  options: ResolveOptions,
): Promise<Programs> {
  const versions = { ...(coreWheel && { ansible: versionOf(coreWheel) }), ...options.versions };
  return resolvePrograms(names, { ...options, versions });
}

function findCore(programs: Programs): ResolvedProgram | undefined {
  return programs.find(({ name, source }) => name === ANSIBLE_PROGRAM && source === "pypi");
}

function isCoreWheel(wheel: string): boolean {
  return basename(wheel).startsWith("ansible_core-");
}

function versionOf(wheel: string): string {
  return basename(wheel).split("-")[1] ?? "";
}

function fullPackageFor(core: ResolvedProgram): string {
  const coreMinor = Number(core.version.split(".")[1]);
  return `ansible==${coreMinor - CORE_MINOR_OFFSET}.*`;
}

async function downloadWheels(
  requirements: readonly string[],
  ownFlags: readonly string[],
  options: PackageOptions,
): Promise<readonly string[]> {
  if (requirements.length === 0) return [];

  const { machine = localHost(), pythonVersion } = options;
  const flags = pythonVersion === undefined ? ownFlags : [...ownFlags, `--python-version=${pythonVersion}`];
  const name = cacheNameOf([requirements, flags, await pythonTag(machine)]);

  const folder = await ensureCachedFolder(machine, name, async (cwd) => {
    options.progress("downloading Python packages for Ansible from PyPI into Drillbook's cache");
    writeFileSync(join(cwd, "requirements.txt"), requirements.join("\n"));

    const args = [PIP, "download", "--only-binary=:all:", ...flags, "--requirement=requirements.txt"];
    await runDownload(args, { cwd }, options);
  });
  return archivesIn(folder);
}

async function downloadFromGalaxy(
  collections: readonly Collection[],
  core: ResolvedProgram,
  options: ResolveOptions,
): Promise<readonly string[]> {
  if (collections.length === 0) return [];

  const { machine = localHost() } = options;
  const folder = await ensureCachedFolder(machine, cacheNameOf(collections), async (cwd) => {
    options.progress("downloading the site's collections from Ansible Galaxy into Drillbook's cache");
    writeFileSync(join(cwd, "wanted.yml"), JSON.stringify({ collections }));

    const environment = { PYTHONPATH: join(dirname(core.path), "libraries") };
    const args = [
      "-m",
      "ansible.cli.galaxy",
      "collection",
      "download",
      "--requirements-file=wanted.yml",
      "--download-path=.",
    ];
    await runDownload(args, { cwd, environment }, options);
  });
  return archivesIn(folder);
}

/** Runs Python. `cwd` must not be the project, whose own modules and ansible.cfg would be loaded. */
async function runDownload(
  args: readonly string[],
  commandOptions: CommandOptions & { readonly cwd: string },
  { machine = localHost(), signal }: ResolveOptions,
): Promise<void> {
  const { error, ok, stderr } = await runPackageManager(machine, PYTHON, args, { ...commandOptions, signal });
  if (ok) return;

  const reason = stderr.trim().split("\n").slice(-3).join("\n") || error;
  throw new DrillError("environment", "programs", `Cannot download the packages for Ansible:\n${reason}`);
}

function cacheNameOf(request: unknown): string {
  return `packages-for-ansible-${hash("sha256", JSON.stringify(request)).slice(0, 12)}`;
}

function archivesIn(folder: string): readonly string[] {
  const names = readdirSync(folder).filter((name) => name.endsWith(".whl") || name.endsWith(".tar.gz"));
  return names.map((name) => join(folder, name));
}
