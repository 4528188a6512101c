/** Ansible's collections and libraries, from the host's download to a playbook on the workstation. */
import { existsSync, symlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { programsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { writeFiles } from "../../../../fixtures/helpers/sites/write-files.ts";
import { serveCollection } from "../../../../fixtures/fakes/tools/galaxy-server.ts";
import { openProcessSubstrate, runOn } from "../../../sandbox/machine/index.ts";
import { ANSIBLE_PROGRAM, localHost, resolveProgramsWithPackages } from "../../../sandbox/programs/index.ts";
import { installAnsiblePackages } from "./install-ansible.ts";

const SILENT = { progress: () => {} };

/** Lets a playbook on a new workstation print a template. */
async function render(
  template: string,
  programs: Readonly<Record<string, string>>,
  packages: readonly string[] = [],
): Promise<string> {
  await using scratch = scratchRun();
  await using substrate = await openProcessSubstrate(scratch);
  const workstation = await substrate.createWorkstation({ name: "workstation", programs });
  await installAnsiblePackages(workstation, packages, scratch.run);

  const play = { hosts: "localhost", gather_facts: false, tasks: [{ debug: { msg: template } }] };
  await workstation.disk.write("/root/play.yml", JSON.stringify([play]));

  const limits = { signal: scratch.run.signal, timeoutMs: 60_000 };
  return await runOn(workstation, "ansible-playbook /root/play.yml </dev/null 2>&1 | cat", limits);
}

/** @returns the directory that has the wheel of the module `greeting`. */
async function buildWheel(source: string, metadata = ""): Promise<string> {
  const cwd = writeFiles({
    "greeting.py": source,
    "greeting-1.0.dist-info/METADATA": `Metadata-Version: 2.1\nName: greeting\nVersion: 1.0\n${metadata}`,
    "greeting-1.0.dist-info/WHEEL": "Wheel-Version: 1.0\nTag: py3-none-any\n",
  });

  await execa({ cwd })`/usr/bin/python3 -m zipfile -c greeting-1.0-py3-none-any.whl greeting.py greeting-1.0.dist-info`;
  return cwd;
}

test("provides the collections of the package ansible, netaddr and jmespath by default", async (context) => {
  const programs = await programsOrSkip(context, ANSIBLE_PROGRAM);
  const { ansiblePackages } = await resolveProgramsWithPackages([ANSIBLE_PROGRAM], SILENT);
  const template = "{{ {'host': '::1'} | json_query('host') | ansible.utils.ipwrap }}:2379";

  expect(await render(template, programs, ansiblePackages)).toContain("[::1]:2379");
});

test("unpacks ahead the collections that a project's files name, and no others", async (context) => {
  const programs = await programsOrSkip(context, ANSIBLE_PROGRAM);
  const { ansiblePackages = [] } = await resolveProgramsWithPackages([ANSIBLE_PROGRAM], SILENT);
  await using scratch = scratchRun();
  await using substrate = await openProcessSubstrate(scratch);
  const workstation = await substrate.createWorkstation({ name: "workstation", programs });
  await installAnsiblePackages(workstation, ansiblePackages, scratch.run);

  await workstation.disk.write("/root/project/included.yml", "- sysctl: { name: vm.swappiness }\n");
  await workstation.disk.write("/root/project/hosts.j2", "{{ text | ansible.netcommon.type5_pw }}\n");
  const load = "DRILLBOOK_UNPACK_FOR=/root/project ansible-playbook --version 2>&1 | cat >/dev/null";
  const list = "cd /opt/.drillbook-ansible/libraries/ansible_collections; echo */*";
  const folders = await runOn(workstation, `${load}; ${list}`, { signal: scratch.run.signal, timeoutMs: 60_000 });

  // ansible.netcommon depends on ansible.utils.
  expect(folders).toBe("ansible/netcommon ansible/posix ansible/utils\n");
});

test("downloads nothing for a drill without Ansible", async () => {
  const { ansiblePackages } = await resolveProgramsWithPackages([], SILENT, { python: ["netaddr"] });

  expect(ansiblePackages).toBeUndefined();
});

test("loads a site's collections and libraries only on the workstation", async (context) => {
  const programs = await programsOrSkip(context, ANSIBLE_PROGRAM);
  const cacheDir = writeFiles({});
  const coreFolder = dirname(programs[ANSIBLE_PROGRAM] ?? "");
  symlinkSync(coreFolder, join(cacheDir, basename(coreFolder)));

  const marker = join(cacheDir, "loaded");
  const leaveMarker = `import os\nos.makedirs("${marker}", exist_ok=True)\n`;
  const filter = `import greeting
class FilterModule:
    def filters(self):
        return {"greet": greeting.TEXT.format}
`;
  await using galaxy = await serveCollection({ "plugins/filter/greet.py": leaveMarker + filter });
  const host = localHost({
    ...process.env,
    ANSIBLE_GALAXY_SERVER: galaxy.url,
    ANSIBLE_HOME: cacheDir,
    PIP_FIND_LINKS: await buildWheel(`${leaveMarker}TEXT = "Hello, {}"\n`),
    PIP_NO_INDEX: "1",
  });

  const requirements = { python: ["greeting"], collections: [{ name: "team.tools", version: "*" }] };
  const options = { ...SILENT, machine: { ...host, cacheDir } };
  const { ansiblePackages } = await resolveProgramsWithPackages([ANSIBLE_PROGRAM], options, requirements);

  expect(ansiblePackages).toHaveLength(2);
  expect(await render("{{ 'team' | team.tools.greet }}", programs, ansiblePackages)).toContain("Hello, team");
  expect(existsSync(marker)).toBe(false);
});

test("builds no source distribution that a wheel depends on", async (context) => {
  await programsOrSkip(context, ANSIBLE_PROGRAM);
  const cacheDir = writeFiles({});
  const marker = join(cacheDir, "built");
  const source = writeFiles({ "setup.py": `open("${marker}", "w")\n` });
  const wheels = await buildWheel("", `Requires-Dist: tool @ file://localhost${source}\n`);

  const host = localHost({ ...process.env, PIP_FIND_LINKS: wheels, PIP_NO_INDEX: "1" });
  const options = { ...SILENT, machine: { ...host, cacheDir } };
  const download = resolveProgramsWithPackages([ANSIBLE_PROGRAM], options, { python: ["greeting"] });

  await expect(download).rejects.toThrow("A dependency is not a wheel");
  expect(existsSync(marker)).toBe(false);
});
