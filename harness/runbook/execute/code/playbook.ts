/**
 * Runs a playbook or a role with ansible-core, from the workstation. Never give Ansible a playbook on the host: merely
 * loading one runs its lookups, its plugins and its password script.
 */
import { readFile } from "node:fs/promises";
import { basename, dirname, posix } from "node:path";
import { DrillError, shellQuote, type RunContext } from "../../../core/index.ts";
import { runOn, type MachineDriver } from "../../../sandbox/machine/index.ts";
import { currentHost } from "../../../sandbox/store/index.ts";
import type { Runbook } from "../runbook.ts";
import { isRole } from "../../code/code.ts";
import { hasCopy } from "./copied-files.ts";
import { inventoryFileOf } from "../../code/inventory.ts";
import { PlaybookSteps } from "./playbook-steps.ts";
import { requireMachine, type BoundCode, type OpenRunner, type CodeRunOptions } from "./runner.ts";
import type { Ending, Stream } from "./step-log.ts";
import {
  configureNetwork,
  copyFolder,
  destinationOf,
  expand,
  fileOf,
  folderOf,
  moveFilesCommand,
  newTempFolder,
  pathOnMachine,
  placeCode,
  repositoryPathOf,
  runInTerminal,
} from "./terminal.ts";

const CALLBACK = new URL("drillbook.py", import.meta.url);
const NETWORK_FACTS = new URL("network-facts.sh", import.meta.url);
/** On a busy host, kubespray's playbooks take almost a minute to load. */
const LOAD_TIMEOUT_MS = 300_000;
/** Ansible also exits with this for an unreachable host, but only after its summary. */
const PARSER_ERROR_EXIT_CODE = 4;

/** Replaces an inventory's login. Ansible prefers the names with `ssh`, but tries the others if a value is empty. */
const OWN_LOGIN = {
  ansible_ssh_user: "{{ ansible_user }}",
  ansible_ssh_port: 22,
  ansible_password: "",
  ansible_ssh_pass: "",
  ansible_ssh_password: "",
  ansible_private_key_file: "",
  ansible_ssh_private_key_file: "",
  ansible_ssh_common_args: "",
  ansible_ssh_extra_args: "",
};

interface InventoryHost {
  readonly name: string;
  readonly address?: string;
}

interface Invocation {
  readonly machine: MachineDriver;
  readonly tempFolder: string;
  /** The copy of the code's folder in which Ansible runs. */
  readonly folder: string;
  /** The extra variables, as JSON. */
  readonly vars: string;
  readonly hostOf: (name: string) => InventoryHost;
  /** The names and aliases of the machines. Default: none. */
  readonly hostNames?: readonly string[];
}

export const openPlaybook: OpenRunner = async (code) => async (options) => runPlaybook(code, options);

/**
 * Lets Ansible load each playbook without running a task. That finds missing roles, collections, files and groups.
 * @throws DrillError `environment` if it cannot.
 */
export async function checkPlaybooks(runbook: Runbook, workstation: MachineDriver, run: RunContext): Promise<void> {
  for (const code of runbook.code ?? []) {
    if (code.form === "playbook") await checkPlaybook(code, workstation, run);
  }
}

async function checkPlaybook(code: BoundCode, machine: MachineDriver, run: RunContext): Promise<void> {
  const tempFolder = newTempFolder();
  // Loading may change files, so it gets a copy.
  const base = `${tempFolder}/copy`;
  const folder = folderOf(code, base);
  const vars = JSON.stringify(code.vars ?? {});
  const ansible = await prepareAnsible(code, { machine, tempFolder, folder, vars, hostOf: (name) => ({ name }) });

  const repository = repositoryPathOf(code);
  const hasRepository = code.trackedFiles !== undefined;
  const isMissing = (path: string): boolean => !hasRepository || !hasCopy(machine, path, destinationOf(code, path));
  await copyFolder(code, machine, `${tempFolder}/files`, run, isMissing);

  const limits = { timeoutMs: LOAD_TIMEOUT_MS, signal: run.signal };
  if (hasRepository) await runOn(machine, `cp -a ${repository} ${base}`, limits);
  await runOn(machine, moveFilesCommand(tempFolder, folder), limits);

  // launch-ansible.py then unpacks the collections that these files name.
  const environment = { ...code.env, DRILLBOOK_UNPACK_FOR: base };
  const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  const words = ["env", `--chdir=${folder}`, ...variables, ...ansible, "--list-hosts", ...(code.args ?? [])];
  // The list has the names of the plays, with their values filled in.
  const command = `${words.map(shellQuote).join(" ")} </dev/null >/dev/null`;

  const chunks: Buffer[] = [];
  await using session = await machine.openSession({});
  const result = await session.run(command, { ...limits, output: (chunk) => void chunks.push(Buffer.from(chunk)) });
  await runOn(machine, `rm -rf ${tempFolder}`, limits);

  if (result.status === "timed-out") throw loadError(code, `It did not end within ${LOAD_TIMEOUT_MS / 1000} s.`);
  if (result.exitCode === 0) return;

  const output = Buffer.concat(chunks).toString().replaceAll(base, repository);
  if (!isAboutLaterValue(code, output)) throw loadError(code, output);
}

/** Whether Ansible's error quotes a `$NAME` or `$(COMMAND)` that gets its value only when the playbook runs. */
function isAboutLaterValue(code: BoundCode, output: string): boolean {
  const references = JSON.stringify([code.args, code.env, code.vars]).match(/\$\(?\w+/g) ?? [];
  const { reason } = parseLoadError(code, output);
  return references.some((reference) => reason.includes(reference));
}

async function runPlaybook(code: BoundCode, options: CodeRunOptions): Promise<Ending> {
  const machine = options.cluster.workstation;
  const tempFolder = newTempFolder();
  const login = inventoryFileOf(code) === undefined ? {} : OWN_LOGIN;
  const vars = { ansible_user: "root", ansible_python_interpreter: "/usr/bin/python3", ...login, ...code.vars };
  const ansible = await prepareAnsible(code, {
    machine,
    tempFolder,
    folder: folderOf(code),
    vars: expand(JSON.stringify(vars), machine, options),
    hostOf: (name) => findHost(name, code, options),
    hostNames: [...options.cluster.nodes.map(({ name }) => name), ...Object.keys(code.hosts ?? {})],
  });
  const networkFacts = await readFile(NETWORK_FACTS, "utf8");
  using _network = await configureNetwork(options, () => networkFacts);

  await placeCode(code, machine, tempFolder, options.run);
  await options.changeLog?.skip();

  const steps = new PlaybookSteps(code, options);
  const chunks: { readonly bytes: Uint8Array; readonly stream: Stream }[] = [];
  const program = {
    machine,
    tempFolder,
    command: ansible.map(shellQuote).join(" "),
    onTrace: (text: string) => steps.onTrace(text),
    waitsAfter: (text: string) => text.startsWith('{"kind": "begin"'),
    onOutput: (bytes: Uint8Array, stream: Stream) => void chunks.push({ bytes, stream }),
  };
  const result = await runInTerminal(code, program, options);

  // Ansible reads the file of an `include_tasks` only when it gets there.
  if (result.exitCode === PARSER_ERROR_EXIT_CODE && steps.failed === undefined) {
    const errorChunks = chunks.filter(({ stream }) => stream === "stderr" || !options.run.hidesOutput);
    const { location, reason } = parseLoadError(code, Buffer.concat(errorChunks.map(({ bytes }) => bytes)).toString());
    steps.playbook.start = { ...steps.playbook.start, ...location };
    steps.playbook.write(reason, "stderr");
    return { ...result, failed: [steps.playbook] };
  }

  for (const { bytes, stream } of chunks) steps.playbook.write(bytes, stream);
  if (result.exitCode === 0) return { ...result, failed: [] };

  const failed = [...(steps.failed ?? [])];
  if (result.status !== "ran") failed.push(...steps.running);
  return { ...result, failed: failed.length > 0 ? failed : [steps.playbook] };
}

/** Writes the files that Drillbook gives to Ansible. @returns the arguments of `env` that start it. */
async function prepareAnsible(code: BoundCode, invocation: Invocation): Promise<readonly string[]> {
  const { folder, hostOf, machine, tempFolder, vars } = invocation;
  const path = pathOnMachine(code, folder);
  const ownFile = inventoryFileOf(code);
  // Ansible looks for `group_vars` beside the inventory.
  const inventoryIn = (copy: string): string =>
    code.inventory && ownFile === undefined
      ? posix.join(copy, code.inventory, "drillbook.json")
      : `${tempFolder}/drillbook.json`;

  const files = {
    [inventoryIn(`${tempFolder}/files`)]: inventoryOf(code, hostOf),
    [`${tempFolder}/vars.json`]: vars,
    [`${tempFolder}/role.yml`]: playOfRole(path),
    [`${tempFolder}/drillbook.py`]: await readFile(CALLBACK, "utf8"),
  };
  for (const [file, text] of Object.entries(files)) await machine.disk.write(file, text, 0o600);

  // A later inventory wins.
  const inventories = [inventoryIn(folder)];
  if (ownFile !== undefined) {
    inventories.unshift(posix.join(folder, ownFile));
    inventories.push(await writeAddresses(invocation));
  }

  return [
    "ANSIBLE_INVENTORY_ENABLED=host_list,script,auto,yaml,ini,toml",
    `ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED=${ownFile !== undefined}`,
    // Ansible skips a play for an unknown group. That is only true to production if the inventory is the team's own.
    ...(ownFile === undefined ? ["ANSIBLE_HOST_PATTERN_MISMATCH=error"] : []),
    "ANSIBLE_NOCOLOR=1",
    "ANSIBLE_STDOUT_CALLBACK=drillbook",
    `ANSIBLE_CALLBACK_PLUGINS=${tempFolder}`,
    // A connection that an earlier run has left open may lead to a machine that is gone.
    `ANSIBLE_SSH_CONTROL_PATH_DIR=${tempFolder}`,
    "ansible-playbook",
    ...inventories.map((inventory) => `--inventory=${inventory}`),
    `--extra-vars=@${tempFolder}/vars.json`,
    isRole(code) ? `${tempFolder}/role.yml` : path,
  ];
}

/** Writes an inventory that adds no host, but leads each one with a machine's name to that machine. @returns its path. */
async function writeAddresses({ hostNames = [], hostOf, machine, tempFolder }: Invocation): Promise<string> {
  const addresses = Object.fromEntries(hostNames.map((name) => [name, hostOf(name).address]));
  const address = `${JSON.stringify(addresses)}[inventory_hostname]`;
  // The second also wins over an `ansible_host` in `host_vars`.
  const compose = { ansible_host: address, ansible_ssh_host: address };

  const path = `${tempFolder}/addresses.yml`;
  await machine.disk.write(path, JSON.stringify({ plugin: "ansible.builtin.constructed", compose }), 0o600);
  return path;
}

/** Finds a machine by its name, role or alias. The inventory lists it under its alias, if it has one. */
function findHost(wanted: string, { hosts = {} }: BoundCode, options: CodeRunOptions): InventoryHost {
  const { machine, name } = requireMachine(options, hosts[wanted] ?? wanted);
  if (wanted in hosts) return { name: wanted, address: currentHost(machine.address) };

  const [alias] = Object.entries(hosts).find(([, target]) => requireMachine(options, target).name === name) ?? [];
  return { name: alias ?? name, address: currentHost(machine.address) };
}

function inventoryOf({ hosts = {}, hostsByGroup }: BoundCode, hostOf: Invocation["hostOf"]): string {
  const group = (names: readonly string[]): object => ({
    hosts: Object.fromEntries(names.map(hostOf).map(({ address, name }) => [name, { ansible_host: address }])),
  });

  const { all = [], ...groups } = hostsByGroup;
  const children = Object.fromEntries(Object.entries(groups).map(([name, names]) => [name, group(names)]));
  return JSON.stringify({ all: { ...group([...Object.keys(hosts), ...all]), children } });
}

function playOfRole(path: string): string {
  const task = { import_role: { name: dirname(dirname(path)), tasks_from: basename(path) } };
  return JSON.stringify([{ hosts: "all", become: true, tasks: [task] }]);
}

function loadError(code: BoundCode, output: string): DrillError {
  const { location, reason } = parseLoadError(code, output);
  const where = location === undefined ? code.file : `${location.file}:${location.line}`;
  return new DrillError("environment", "runbook", `Ansible cannot load ${where}.\n${reason}`);
}

function parseLoadError(code: BoundCode, output: string) {
  // The second form is that of ansible-core 2.19.
  const origin = /The error appears to be in '(.+)': line (\d+)/.exec(output) ?? /^Origin: (.+?):(\d+)/m.exec(output);
  const [, path = "/", line] = origin ?? [];
  const file = fileOf(code, path);
  const location = file === undefined ? undefined : { file, line: Number(line) };

  // After the origin Ansible quotes the file, which may hold variables.
  const reason = output.slice(0, origin?.index).trim();
  return { location, reason };
}
