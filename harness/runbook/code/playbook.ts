/** Runs a playbook or a role with ansible-core, from the workstation. Each task on each host is a step. */
import { mkdtempDisposable, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join, posix } from "node:path";
import { DrillError, exec, messageOf } from "../../core/index.ts";
import { WORKSTATION_ROLE } from "../runbook.ts";
import { shellQuote } from "../steps.ts";
import { commandOfTask, isRole } from "./code.ts";
import { requireMachine, type BoundCode, type OpenOptions, type OpenRunner } from "./runner.ts";
import type { Step } from "./step-log.ts";
import { expand, fileOf, FOLDER, newTempFolder, onEachMachine, pathOnMachine, runInTerminal } from "./terminal.ts";

/** What drillbook.py reports. */
type Event =
  | { kind: "begin"; task: string; host: string; name: string; path: string; asks: boolean }
  | {
      kind: "end";
      task: string;
      host: string;
      action: string;
      args: object | null;
      exitCode: number;
      isHandled: boolean;
      output: string;
    }
  | { kind: "prompt" }
  | { kind: "stats"; failedHosts: string[] };

/** Without this, a play for an unknown group is skipped and the playbook ends green. */
const SETTINGS = { ANSIBLE_HOST_PATTERN_MISMATCH: "error", ANSIBLE_STDOUT_CALLBACK: "drillbook", ANSIBLE_NOCOLOR: "1" };
const CALLBACK = new URL("drillbook.py", import.meta.url);

/**
 * Ansible reads the interfaces from /sys, which shows the network of the namespace that mounted it. It takes the default
 * address from the route to 8.8.8.8 (module_utils/facts/network/linux.py).
 */
const NETWORK_FACTS = `ip route get 8.8.8.8 || ip route add 8.8.8.8 dev eth0
[ -e /sys/class/net/eth0 ] || { sys=$(mktemp -d); mount -t sysfs -o ro sysfs $sys
for path in class/net devices/virtual/net; do mount --bind $sys/$path /sys/$path; done; umount $sys; rmdir $sys; }`;

export const openPlaybook: OpenRunner = async (code, openOptions) => {
  await checkPlaybook(code, openOptions);
  return async (options) => {
    const [{ log }, machine, tempFolder] = [options, options.cluster.workstation, newTempFolder()];
    const aliases = Object.entries(code.hosts ?? {}).map(
      ([host, name]) => [host, requireMachine(options, name)] as const,
    );
    const machineOf = (host: string) => aliases.find(([alias]) => alias === host)?.[1] ?? requireMachine(options, host);
    const inventory = inventoryOf(code, (host) => {
      const {
        machine: { address },
        name,
      } = machineOf(host);
      const alias = host in (code.hosts ?? {}) ? host : aliases.find(([, other]) => other.name === name)?.[0];
      return [alias ?? name, { ansible_host: address }];
    });
    const inventoryFile = posix.join(
      code.inventory ? `${tempFolder}/files/${code.inventory}` : tempFolder,
      "drillbook.json",
    );
    const vars = { ansible_user: "root", ansible_python_interpreter: "/usr/bin/python3", ...code.vars };
    const files = {
      [inventoryFile]: inventory,
      [`${tempFolder}/vars.json`]: expand(JSON.stringify(vars), machine, options),
      [`${tempFolder}/role.yml`]: playOfRole(pathOnMachine(code)),
      [`${tempFolder}/drillbook.py`]: await readFile(CALLBACK, "utf8"),
    };
    for (const [path, text] of Object.entries(files)) await machine.disk.write(path, text, 0o600);
    await onEachMachine(options, () => NETWORK_FACTS);

    const whole = log.begin({ id: basename(code.path), line: 1, node: WORKSTATION_ROLE, unit: "" });
    const [running, lastFailures, failed] = [new Map<string, Step>(), new Map<string, Step>(), [] as Step[]];
    const onTrace = (text: string): Step | undefined => {
      const event = JSON.parse(text) as Event;
      if (event.kind === "prompt") return whole;
      if (event.kind === "stats")
        return void failed.push(...event.failedHosts.flatMap((host) => lastFailures.get(host) ?? []));
      const key = `${event.task} ${event.host}`;
      if (event.kind === "begin") {
        const [, path = "/", line] = /^(.+):(\d+)$/.exec(event.path) ?? [];
        const [file, isLocal] = [fileOf(code, path), /^(?:localhost|127\.0\.0\.1)$/.test(event.host)];
        const node = isLocal
          ? WORKSTATION_ROLE
          : (options.find(code.hosts?.[event.host] ?? event.host)?.name ?? event.host);
        running.set(
          key,
          log.begin({ id: event.name, file, line: file === undefined ? 1 : Number(line), node, unit: event.task }),
        );
        return event.asks ? running.get(key) : undefined;
      }
      const step = running.get(key);
      if (step === undefined) return undefined;
      running.delete(key);
      if (event.args !== null)
        step.start = { ...step.start, command: commandOfTask(event.action, event.args).slice(0, 2000) };
      step.write(event.output);
      step.end(event.exitCode, event.isHandled);
      if (event.exitCode !== 0 && !event.isHandled) lastFailures.set(event.host, step);
      return undefined;
    };
    // A connection that an earlier run has left open may lead to a machine that is gone.
    const settings = { ...SETTINGS, ANSIBLE_CALLBACK_PLUGINS: tempFolder, ANSIBLE_SSH_CONTROL_PATH_DIR: tempFolder };
    const words = [
      ...Object.entries(settings).map((pair) => pair.join("=")),
      ...["ansible-playbook", "--inventory", inventoryFile.replace(`${tempFolder}/files`, FOLDER)],
      ...["--extra-vars", `@${tempFolder}/vars.json`, isRole(code) ? `${tempFolder}/role.yml` : pathOnMachine(code)],
    ];
    const [command, waitsAfter] = [
      words.map(shellQuote).join(" "),
      (text: string) => text.startsWith('{"kind": "begin"'),
    ];
    const program = { machine, tempFolder, command, onTrace, waitsAfter, onOutput: whole.write };
    const result = await runInTerminal(code, program, options);
    if (result.exitCode === 0) return { ...result, failed: [] };
    if (result.status !== "ran") failed.push(...running.values());
    return { ...result, failed: failed.length > 0 ? failed : [whole] };
  };
};

function inventoryOf({ hosts = {}, hostsByGroup }: BoundCode, entryOf: (host: string) => [string, object]): string {
  const group = (names: readonly string[]): object => ({ hosts: Object.fromEntries(names.map(entryOf)) });
  const { all = [], ...groups } = hostsByGroup;
  const children = Object.fromEntries(Object.entries(groups).map(([name, names]) => [name, group(names)]));
  return JSON.stringify({ all: { ...group([...Object.keys(hosts), ...all]), children } });
}

function playOfRole(path: string): string {
  const task = { import_role: { name: dirname(dirname(path)), tasks_from: basename(path) } };
  return JSON.stringify([{ hosts: "all", become: true, tasks: [task] }]);
}

/** Lets Ansible load the playbook without running it. That finds missing roles, collections, files and groups. */
async function checkPlaybook(code: BoundCode, { programs, run }: OpenOptions): Promise<void> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "drillbook-ansible-"));
  const files = {
    "hosts.json": inventoryOf(code, (host) => [host, {}]),
    "vars.json": JSON.stringify(code.vars ?? {}),
    "role.yml": playOfRole(code.path),
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder.path, name), text);
  const args = ["--list-hosts", `--inventory=${folder.path}/hosts.json`, `--extra-vars=@${folder.path}/vars.json`];
  // The workstation has nothing of this user's ~/.ansible.
  const env = {
    ...SETTINGS,
    ...code.env,
    ANSIBLE_STDOUT_CALLBACK: "default",
    HOME: folder.path,
    PATH: "/usr/bin:/bin",
    LANG: "C.UTF-8",
  };
  const file = isRole(code) ? join(folder.path, "role.yml") : code.path;
  await exec(programs["ansible-playbook"] ?? "", [...args, file, ...(code.args ?? [])], {
    cwd: code.root,
    env,
    cancelSignal: run.signal,
  }).catch((error: unknown) => {
    const reason = (error as { stderr?: string }).stderr || messageOf(error);
    throw new DrillError(
      "environment",
      "preflight",
      `Ansible cannot load ${code.file}; nothing was started.\n${reason}`,
    );
  });
}
