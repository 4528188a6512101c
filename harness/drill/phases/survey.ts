/** Asks the running machines which programs, hosts, users, units and files they have. */
import { existsSync, realpathSync } from "node:fs";
import { posix } from "node:path";
import { commandFromFile, unique, type RunContext } from "../../core/index.ts";
import type { Platform } from "../../sandbox/cluster/index.ts";
import { runOn, SYSTEM_PATH, type MachineDriver } from "../../sandbox/machine/index.ts";
import { isOnDefaultPath, type Site } from "../../sandbox/site/index.ts";
import { DEFAULT_REPOSITORY_PATH, hostOfUrl, isPath, unitFilesOf, type Dependency } from "../../runbook/index.ts";

const SCRIPT = new URL("survey.sh", import.meta.url);

const EXECUTABLE_PREFIX = "executable ";

/** The machines list every path in these, since a step may name one that the runbook's text does not show. */
const LISTED_FOLDERS = ["/etc", "/opt", "/usr/local/bin", "/usr/local/sbin", "/usr/local/etc"];

/** On a machine, the host's clients have no cluster and no daemon to talk to. */
const CLIENTS_OF_THE_HOST = ["kubectl", "kubeadm", "helm", "velero", "crictl", "ctr", "docker", "snap"];
const SHARED_DIRECTORIES = ["/usr/bin", "/usr/sbin", "/bin", "/sbin"];

/** Where the machines' programs and files come from. */
interface SurveyedPlatform extends Pick<Platform, "files" | "site"> {
  /** Whether the machines have the /usr of the computer that runs the drill, as they do without Docker. */
  readonly sharesHostPrograms: boolean;
  /** Where the workstation's shell starts. Default: in its copy of the repository. */
  readonly workstationFolder?: string | undefined;
}

/** What one machine had at one moment. */
export class Survey {
  readonly #lines: ReadonlySet<string>;
  readonly #executablesByName: ReadonlyMap<string, readonly string[]>;

  constructor(lines: readonly string[]) {
    const executables = lines
      .filter((line) => line.startsWith(EXECUTABLE_PREFIX))
      .map((line) => line.slice(EXECUTABLE_PREFIX.length));

    this.#lines = new Set(lines);
    this.#executablesByName = Map.groupBy(executables, (path) => posix.basename(path));
  }

  /** Whether the machine has answered for it. It lists all its programs, users and units, but only some paths. */
  wasAskedFor(dependency: Dependency): boolean {
    const { kind, name } = dependency;
    if (!isPath(dependency)) return kind !== "repository";

    const isListed = LISTED_FOLDERS.some((folder) => name.startsWith(`${folder}/`));
    return isListed || this.#lines.has(`asked ${name}`);
  }

  /** A path counts as missing unless the machine was asked for it. */
  has(dependency: Dependency): boolean {
    if (isPath(dependency)) return this.#lines.has(`path ${dependency.name}`);
    if (dependency.kind === "program") return this.#findsProgram(dependency);
    if (dependency.kind === "url") return this.#lines.has(`host ${hostOfUrl(dependency.name)}`);

    const names = dependency.kind === "unit" ? unitFilesOf(dependency.name) : [dependency.name];
    return names.some((name) => this.#lines.has(`${dependency.kind} ${name}`));
  }

  /** The path of a program with the same name, whether or not it is on the PATH. */
  locate({ kind, name }: Dependency): string | undefined {
    return kind === "program" ? this.#executablesByName.get(posix.basename(name))?.[0] : undefined;
  }

  #findsProgram({ name, searchPath }: Dependency): boolean {
    if (searchPath === "sudo") return this.#executablesByName.get(name)?.some(isOnDefaultPath) === true;
    if (this.#lines.has(`program ${name}`)) return true;

    return searchPath === undefined && this.#lines.has(`login-program ${name}`);
  }
}

/** @returns the survey of each machine that has answered in time, by its name. */
export async function surveyMachines(
  machines: ReadonlyMap<string, MachineDriver>,
  needs: readonly Dependency[],
  platform: SurveyedPlatform,
  limits: Pick<RunContext, "signal"> & { readonly timeoutMs: number },
): Promise<ReadonlyMap<string, Survey>> {
  const { site } = platform;
  const directories = programDirectoriesOf(site).map((directory) => `programs:${directory}`);
  const trees = LISTED_FOLDERS.map((folder) => `tree:${folder}`);
  const questions = unique([...needs.flatMap(questionsAbout), ...directories, ...trees]);
  const command = commandFromFile(SCRIPT, {
    args: [platform.workstationFolder ?? site?.repositoryPath ?? DEFAULT_REPOSITORY_PATH, ...questions],
    variables: { IGNORED_PATHS: hostClientsOn(platform).join(":") },
  });
  // With Docker, a name server knows the machines.
  const ownHosts = [...machines].flatMap(([name, { address }]) => [`host ${name}`, `host ${address}`]);

  const results = await Promise.allSettled(
    [...machines].map(async ([name, machine]) => {
      const output = await runOn(machine, command, { ...limits, isLogin: true });
      return [name, new Survey([...ownHosts, ...output.split("\n")])] as const;
    }),
  );

  limits.signal.throwIfAborted();
  return new Map(results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : [])));
}

function questionsAbout(dependency: Dependency): readonly string[] {
  if (isPath(dependency)) return [`path:${dependency.name}`];
  return dependency.kind === "host" ? [`host:${dependency.name}`] : [];
}

/** The directories in which sudo searches, and those into which the site may put a program. */
function programDirectoriesOf(site: Site | undefined): readonly string[] {
  const paths = site?.hosts.flatMap(({ files, programs = {} }) => [
    ...Object.values(programs).flat(),
    ...Object.keys(files),
  ]);
  return [...SYSTEM_PATH.split(":"), ...(paths ?? []).map((path) => posix.dirname(path))];
}

/** A `kubectl` that happens to be installed on this computer must not hide that the site has none. */
function hostClientsOn({ files = [], sharesHostPrograms, site }: SurveyedPlatform): readonly string[] {
  // The site's packages are installed in the same place.
  if (!sharesHostPrograms || (site?.packages ?? []).length > 0) return [];

  const ownNames = new Set(files.map((path) => posix.basename(path)));
  const names = CLIENTS_OF_THE_HOST.filter((name) => !ownNames.has(name));
  const paths = names.flatMap((name) => SHARED_DIRECTORIES.map((directory) => posix.join(directory, name)));

  // A client may be a symlink into a directory such as /usr/lib/google-cloud-sdk/bin, where the survey looks too.
  return unique(paths.flatMap((path) => (existsSync(path) ? [path, realpathSync(path)] : [])));
}
