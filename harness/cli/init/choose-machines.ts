/** Which machines a new drill gets. They never come from the runbook, which would then be tested against itself. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { badInput, docsPath, PROGRAM } from "../../core/index.ts";
import { findService, loadSite, type Site } from "../../sandbox/site/index.ts";
import type { Terminal } from "../../runner/terminal/index.ts";
import { refuseOldVersions, type Platform } from "../../sandbox/cluster/index.ts";
import type { Project } from "../read/project.ts";
import { problemOf } from "../read/prompts.ts";
import { capture } from "./capture.ts";
import { writeInstallSite, type InstallFlags } from "./install-site.ts";
import type { Interview } from "./interview.ts";

const USUAL_FOLDER = "site";
const SNAP_GUIDE = "how-to/drill-the-microk8s-snap.md";

const INSTALL = {
  value: "install",
  description: "run your own playbook or script on blank machines; needs Docker",
};
const CAPTURE = {
  value: "capture",
  description: "copy your hosts' configuration over SSH into a directory, called a site",
};
const FOLDER = { value: "FOLDER", description: `use an existing site (${docsPath("reference/site.md")})` };
const DEFAULTS = {
  value: "defaults",
  description: "Drillbook's default configuration; its paths and systemd units may differ from yours",
};

/** The program whose version decides, for each platform that takes a site. */
const PROGRAM_BY_PLATFORM: Readonly<Record<string, VersionedProgram | undefined>> = {
  etcd: { key: "etcd", name: "etcd", example: "3.5.21" },
  kind: { key: "kubernetes", name: "Kubernetes", example: "1.36" },
};

interface VersionedProgram {
  /** Its key in a site's `versions`. */
  readonly key: keyof Site["versions"];
  readonly name: string;
  readonly example: string;
}

export interface MachineFlags extends InstallFlags {
  readonly site?: string;
  readonly clusterVersion?: string;
  /** The files `snap` and `base`. */
  readonly with?: Readonly<Record<string, string>>;
}

/** The options of `etcd()`, `kind()` and `microk8s()` that say what the machines are. */
export interface MachineChoice {
  readonly snap?: string;
  readonly base?: string;
  readonly site?: Site;
  readonly version?: string;
}

interface Context {
  readonly flags: MachineFlags;
  readonly interview: Interview;
  readonly project: Project;
  readonly terminal: Terminal;
  /** Its path. `capture` asks the hosts for what it needs. */
  readonly runbook: string;
  /** @throws DrillError `usage` if the platform cannot have such machines. */
  readonly create: (machines: MachineChoice) => Platform;
}

/** @throws DrillError `usage` for a site that cannot be captured or loaded. */
export async function chooseMachines(platform: string, context: Context): Promise<MachineChoice> {
  const { flags, terminal } = context;
  const program = PROGRAM_BY_PLATFORM[platform];
  if (flags.with !== undefined && platform !== "microk8s") {
    throw badInput("--with only works with the platform microk8s.");
  }
  if (program === undefined && (flags.site ?? flags.clusterVersion) !== undefined) {
    throw badInput("--site and --cluster-version only work with the platforms etcd and kind.");
  }
  refuseMisplacedInstallFlags(platform, flags);
  if (program === undefined) return platform === "microk8s" ? chooseSnap(context) : {};

  const folder = await chooseSiteFolder(platform, context);
  const site = folder === undefined ? undefined : loadSite(folder, terminal.cwd);
  if (site?.install !== undefined && flags.clusterVersion === undefined) return { site };

  const version = await chooseVersion(program, site, context);
  return { ...(site && { site }), ...(version !== undefined && { version }) };
}

function refuseMisplacedInstallFlags(platform: string, flags: MachineFlags): void {
  if (flags.install === undefined) {
    if ((flags.inventory ?? flags.hosts) !== undefined) throw badInput("--inventory and --hosts need --install.");
    return;
  }

  if (platform !== "etcd") throw badInput("--install only works with the platform etcd.");
  if (flags.clusterVersion !== undefined) {
    throw badInput("Your installer chooses the version. Leave out --cluster-version.");
  }
  if (flags.site === DEFAULTS.value) throw badInput("--install writes a site. Leave out --site defaults.");
}

/** Returns absolute paths, or none for Drillbook's model. */
async function chooseSnap({ flags, interview, terminal }: Context): Promise<MachineChoice> {
  const problemOfFile = (file: string): string | undefined =>
    file !== "" && existsSync(resolve(terminal.cwd, file)) ? undefined : `There is no file "${file}".`;

  const files = flags.with ?? (await askForSnap(interview, problemOfFile));
  if (files === undefined) {
    interview.say(`Machines: Drillbook's model of MicroK8s. To run the real snap, see ${docsPath(SNAP_GUIDE)}.`);
    return {};
  }

  const { base, snap } = files;
  if (snap === undefined || base === undefined) {
    throw badInput("Pass both --with snap=FILE and --with base=FILE. The base is a snap such as core22.");
  }

  const problem = problemOfFile(snap) ?? problemOfFile(base);
  if (problem !== undefined) throw badInput(`--with: ${problem}`);

  interview.say(`Machines: the snap ${snap}, without snapd or pods.`);
  return { snap: resolve(terminal.cwd, snap), base: resolve(terminal.cwd, base) };
}

async function askForSnap(
  { prompts }: Interview,
  problemOfFile: (file: string) => string | undefined,
): Promise<MachineFlags["with"]> {
  if (prompts === undefined) return undefined;

  const question = "Which snap file should the nodes run (experimental)? Leave it empty for Drillbook's model.";
  const snap = await prompts.askUntilValid(question, "", (reply) => (reply === "" ? undefined : problemOfFile(reply)));
  if (snap === "") return undefined;

  return { snap, base: await prompts.askUntilValid("Which file is its base, such as core22?", "", problemOfFile) };
}

/** Whether a site decides how many machines there are. */
export function listsHosts({ site }: MachineChoice = {}): boolean {
  return site !== undefined && site.hosts.length > 0;
}

/** Whether the team's installer builds the machines. It then decides etcd's version, settings and certificates. */
export function isInstalled({ site }: MachineChoice = {}): boolean {
  return site?.install !== undefined;
}

/** Undefined if there is no site, or if it does not tell. @throws DrillError `usage` if it cannot be loaded. */
export function platformOfSite(flags: MachineFlags, cwd: string): string | undefined {
  const folder = flags.site ?? USUAL_FOLDER;
  if (!hasSiteIn(folder, cwd) || folder === DEFAULTS.value) return undefined;

  const { hosts, install, kubeadm, versions } = loadSite(folder, cwd);
  if (install !== undefined || hosts.some((host) => findService(host, "etcd") !== undefined)) return "etcd";
  return (kubeadm ?? versions.kubernetes) === undefined ? undefined : "kind";
}

function hasSiteIn(folder: string, cwd: string): boolean {
  return existsSync(resolve(cwd, folder, "site.yaml"));
}

/** @returns undefined for the default machines. */
async function chooseSiteFolder(platform: string, context: Context): Promise<string | undefined> {
  const { create, flags, interview, runbook, terminal } = context;
  if (flags.install !== undefined) {
    const folder = flags.site ?? USUAL_FOLDER;
    await writeInstallSite(folder, context);
    return folder;
  }

  const { prompts } = interview;
  const canInstall = platform === "etcd";
  const hasSite = hasSiteIn(USUAL_FOLDER, terminal.cwd);
  const found = hasSite ? { value: USUAL_FOLDER, description: "the site of this project" } : undefined;

  if (flags.site !== undefined || prompts === undefined) {
    const answer = flags.site ?? found?.value ?? DEFAULTS.value;
    if (answer !== DEFAULTS.value) {
      interview.say(`Machines: configured from the site in ${answer}.`);
      return answer;
    }

    const installHint = canInstall ? " pass your installer with --install," : "";
    const siteHint = `To use your own configuration,${installHint} run "${PROGRAM} capture HOST...", or pass --site.`;
    interview.say(`Machines: defaults (${DEFAULTS.description}). ${siteHint}`);
    return undefined;
  }

  const newSites = canInstall ? [INSTALL, CAPTURE] : [CAPTURE];
  const choices = [...(found === undefined ? newSites : [found]), FOLDER, DEFAULTS];
  const answer = await prompts.choose("How should the drill's machines be configured?", choices, found?.value);
  if (answer === DEFAULTS.value) return undefined;
  if (answer === FOLDER.value) {
    const findProblem = (folder: string) => problemOf(() => create({ site: loadSite(folder, terminal.cwd) }));
    return prompts.askUntilValid("Which directory contains the site?", "", findProblem);
  }

  if (answer === INSTALL.value) await writeInstallSite(USUAL_FOLDER, context);
  if (answer === CAPTURE.value) {
    const hosts = await prompts.askUntilValid(
      "Which hosts? Separate them with spaces, for example: admin@etcd-1 admin@etcd-2",
      "",
      (reply) => (reply === "" ? "Name at least one host." : undefined),
    );
    await capture(hosts.split(/[\s,]+/), USUAL_FOLDER, terminal, runbook);
  }
  return USUAL_FOLDER;
}

/** @returns undefined if the site has the version, or the default applies. */
async function chooseVersion(
  { example, key, name }: VersionedProgram,
  site: Site | undefined,
  { create, flags, interview }: Context,
): Promise<string | undefined> {
  const ofSite = site?.versions[key];
  const question = `Which version of ${name} do you run, such as ${example}? Leave it empty for Drillbook's default.`;
  const versionIn = (reply = ""): string | undefined => reply.trim().replace(/^v/, "") || undefined;
  const findProblem = (reply: string): string | undefined => {
    const typed = versionIn(reply);
    return typed && problemOf(() => refuseOldVersions(create({ ...(site && { site }), version: typed })));
  };

  const isKnown = (flags.clusterVersion ?? ofSite) !== undefined;
  const version = versionIn(
    isKnown ? flags.clusterVersion : await interview.prompts?.askUntilValid(question, "", findProblem),
  );

  if (version !== undefined) {
    interview.say(`Version: ${name} ${version}.`);
  } else if (ofSite === undefined) {
    interview.say(
      `Version: Drillbook's default ${name} version. Commands differ between versions, so set yours with --cluster-version, or later as "version" in drill.ts.`,
    );
  } else {
    interview.say(`Version: ${name} ${ofSite}, from your site.`);
  }
  return version;
}
