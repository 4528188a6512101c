/** Writes a site whose machines the team's own playbook or script builds. */
import { existsSync, rmSync } from "node:fs";
import { isIPv4 } from "node:net";
import { dirname, join, relative, resolve } from "node:path";
import { Document, isMap, isSeq, visit } from "yaml";
import { badInput, docsPath, isInside, listOf, schemaComment, tryOr } from "../../core/index.ts";
import { findInventoryFiles, formOf, loadCode, type Code } from "../../runbook/index.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";
import { loadSite } from "../../sandbox/site/index.ts";
import type { Project } from "../read/project.ts";
import { problemOf } from "../read/prompts.ts";
import type { Interview } from "./interview.ts";
import { readInventory, type InventoryContents, type ListedHost } from "./inventory-hosts.ts";
import { withProposedCwd } from "./working-directory.ts";

const DEFAULT_IMAGE = "debian:13";
const HOSTS_EXAMPLE = "kv-1=192.0.2.21,kv-2=192.0.2.22,kv-3=192.0.2.23";
const NO_INVENTORY = "none";
const WHERE_SCRIPT_RUNS =
  "It runs once, on the workstation. If you run it on each server, add `on: each member` to `install` in site.yaml.";

/** The flags of `init` that describe an installer. */
export interface InstallFlags {
  readonly install?: string;
  readonly inventory?: string;
  /** Such as `kv-1=192.0.2.21,kv-2=192.0.2.22`. */
  readonly hosts?: string;
}

interface Context {
  readonly flags: InstallFlags;
  readonly interview: Interview;
  readonly project: Project;
}

interface InstallChoice extends InventoryContents {
  readonly baseImage: string;
  readonly installer: Code;
  /** An absolute path. */
  readonly inventory: string | undefined;
}

/**
 * Asks for the installer and its hosts, and writes `site.yaml` into the folder.
 * @throws DrillError `usage` if an answer is missing or wrong, or if the folder has another site.
 */
export async function writeInstallSite(folder: string, context: Context): Promise<void> {
  const { interview, project } = context;

  const installer = await chooseInstaller(context);
  const inventory = await chooseInventory(installer, context);
  const listed = inventory === undefined ? { hosts: [], users: [] } : contentsOf(inventory, project);
  const hosts = await chooseHosts(listed.hosts, context);
  const baseImage = await chooseBaseImage(interview);

  const choice = { baseImage, hosts, installer, inventory, users: listed.users };
  const file = join(folder, "site.yaml");
  saveSite(file, renderSite(choice, resolve(project.cwd, folder)), context);

  interview.say(
    `Machines: ${listOf(hosts.map(({ name }) => name))}, on which ${installer.file} installs etcd.`,
    ...(installer.form === "script" ? [WHERE_SCRIPT_RUNS] : []),
    `If it needs tags, variables or downloads, add them to ${file} (${docsPath("reference/site.md")}).`,
  );
}

async function chooseInstaller({ flags, interview, project }: Context): Promise<Code> {
  const load = (file: string): Code => {
    const path = project.locate(file);
    if (existsSync(path) && !["playbook", "script"].includes(formOf(path) ?? "")) {
      throw badInput(`${file} is neither an Ansible playbook nor a shell script.`);
    }
    return withinLimits(file, () => withProposedCwd(loadCode(resolve(project.cwd, file), file), project.cwd));
  };

  const file = await interview.settleText({
    label: "Installer",
    text: "Which playbook or script installs etcd on your servers?",
    flag: "--install",
    given: flags.install,
    findProblem: (reply) => (reply === "" ? "Name a file." : problemOf(() => load(reply))),
  });
  return load(file ?? "");
}

/** @returns an absolute path. */
async function chooseInventory(installer: Code, { flags, interview, project }: Context): Promise<string | undefined> {
  if (installer.form !== "playbook") {
    if (flags.inventory !== undefined) throw badInput("--inventory needs a playbook. For a script, pass --hosts.");
    return undefined;
  }

  const findProblem = (file: string): string | undefined =>
    file === NO_INVENTORY ? undefined : problemOf(() => contentsOf(resolve(project.cwd, file), project));
  const found = findInventoryFiles(installer).map((path) => project.nameOf(join(installer.root, path)));
  const [proposal = NO_INVENTORY] = found;

  if (flags.inventory === undefined && interview.prompts === undefined && found.length > 1) {
    throw badInput(`${installer.file} has several inventories: ${listOf(found)}. Choose one with --inventory.`);
  }

  const question = "Which inventory file do you run it with?";
  const file = flags.inventory ?? (await interview.prompts?.askUntilValid(question, proposal, findProblem)) ?? proposal;
  const problem = findProblem(file);
  if (problem !== undefined) throw badInput(`--inventory: ${problem}`);

  interview.say(`Inventory: ${file}.`);
  return file === NO_INVENTORY ? undefined : resolve(project.cwd, file);
}

function contentsOf(inventory: string, project: Project): InventoryContents {
  const hostVariablesOf = (name: string): string | undefined => {
    const base = join(dirname(inventory), "host_vars", name);
    const paths = [`${base}.yml`, `${base}.yaml`, join(base, "main.yml"), base];
    return paths.map((path) => tryOr(() => project.read(path), undefined)).find((text) => text !== undefined);
  };

  const text = project.read(inventory);
  // A program that prints an inventory is not run.
  if (text.startsWith("#!")) return { hosts: [], users: [] };

  return withinLimits(project.nameOf(inventory), () => readInventory(text, hostVariablesOf));
}

async function chooseHosts(listed: readonly ListedHost[], context: Context): Promise<readonly ListedHost[]> {
  const { flags, interview } = context;
  const proposal = listed.map(({ address = "ADDRESS", name }) => `${name}=${address}`).join(",");

  const question = `Which hosts does it need, with their addresses? For example: ${HOSTS_EXAMPLE}`;
  const answer = flags.hosts ?? (await interview.prompts?.askUntilValid(question, proposal, problemOfHosts));
  if (answer === undefined && problemOfHosts(proposal) !== undefined) {
    const example = proposal || HOSTS_EXAMPLE;
    throw badInput(`The installer's hosts need names and IPv4 addresses. Pass them as --hosts ${example}.`);
  }

  const problem = problemOfHosts(answer ?? proposal);
  if (problem !== undefined) throw badInput(`--hosts: ${problem}`);

  const aliasOf = (name: string): string | undefined => listed.find((host) => host.name === name)?.alias;
  return parseHosts(answer ?? proposal).map((host) => ({ ...host, alias: aliasOf(host.name) }));
}

function parseHosts(text: string): readonly ListedHost[] {
  const pairs = text.split(/[\s,]+/).filter(Boolean);
  return pairs.map((pair) => {
    const [name = "", address] = pair.split("=");
    return { name, address };
  });
}

function problemOfHosts(text: string): string | undefined {
  const hosts = parseHosts(text);
  if (hosts.length === 0) return "Name at least one host.";

  const incomplete = hosts.find(({ address = "" }) => !isIPv4(address));
  if (incomplete !== undefined) return `${incomplete.name} needs an IPv4 address, as in kv-1=192.0.2.21.`;

  const repeated = hosts.find(({ name }, index) => hosts.findIndex((host) => host.name === name) !== index);
  return repeated && `${repeated.name} is listed twice.`;
}

async function chooseBaseImage(interview: Interview): Promise<string> {
  if (interview.prompts === undefined) {
    interview.say(`Image: ${DEFAULT_IMAGE}. If your servers run another distribution, change baseImage in site.yaml.`);
    return DEFAULT_IMAGE;
  }

  const question = "Which container image has your servers' distribution, such as ubuntu:24.04?";
  const findProblem = (reply: string): string | undefined => (/\s/.test(reply) ? "Name one image." : undefined);
  return interview.prompts.askUntilValid(question, DEFAULT_IMAGE, findProblem);
}

/** @param folder the site's absolute path. */
function renderSite({ baseImage, hosts, installer, inventory, users }: InstallChoice, folder: string): string {
  const hostEntries = hosts.map(({ address, alias, name }, index) => {
    const aliases = alias === undefined ? undefined : [alias];
    // An inventory may list a host by its address alone, but a machine needs a name.
    return [isIPv4(name) ? `host-${index + 1}` : name.toLowerCase(), { address, aliases }];
  });
  const userEntries = users.filter((user) => user !== "root").map((user) => [user, { sudo: true }]);

  const root = rootOf(installer, inventory);
  const document = new Document({
    baseImage,
    hosts: Object.fromEntries(hostEntries),
    users: userEntries.length === 0 ? undefined : Object.fromEntries(userEntries),
    install: {
      [installer.form]: relative(folder, installer.path),
      inventory: inventory && relative(folder, inventory),
      cwd: root === dirname(installer.path) ? undefined : relative(folder, root) || ".",
    },
  });

  visit(document, (_key, node, path) => {
    const isTopLevel = path.length <= 1;
    if ((isMap(node) || isSeq(node)) && !isTopLevel) node.flow = node !== document.get("hosts");
  });
  document.commentBefore = schemaComment("site", folder);
  return document.toString({ lineWidth: 0 });
}

/** The folder that is copied to the workstation, so it must contain the inventory too. */
function rootOf(installer: Code, inventory: string | undefined): string {
  let { root } = installer;
  while (inventory !== undefined && !isInside(root, inventory)) root = dirname(root);
  return root;
}

/** Leaves no file behind that does not load. The same answers again keep the file. */
function saveSite(file: string, text: string, { interview, project }: Context): void {
  const path = project.locate(file);
  if (existsSync(path)) {
    if (project.read(file) === text) return;
    throw badInput(`${file} exists already. To use it, leave out --install. To write a new one, delete it.`);
  }

  project.write(file, text);
  const problem = problemOf(() => loadSite(dirname(file), project.cwd));
  if (problem !== undefined) {
    rmSync(path);
    throw badInput(`These answers give no valid site:\n${problem}`);
  }
  interview.say(`created ${file}`);
}
