/** Installs Ansible's collections and Python libraries on the workstation. */
import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import type { RunContext } from "../../../core/index.ts";
import { runOn, type MachineDriver } from "../../../sandbox/machine/index.ts";

/** The change log ignores a folder of this name. */
const FOLDER = "/opt/.drillbook-ansible";
const INSTALLER = new URL("install-ansible.py", import.meta.url);
const LAUNCHER = new URL("launch-ansible.py", import.meta.url);
const STUB_CALLBACK = new URL("package_stubs.py", import.meta.url);
const TIMEOUT_MS = 300_000;

/**
 * @param archives the paths of wheels and of collections' archives on the host.
 * @throws DrillError `environment` if one cannot be unpacked.
 */
export async function installAnsiblePackages(
  workstation: MachineDriver,
  archives: readonly string[],
  { signal }: RunContext,
): Promise<void> {
  const { disk } = workstation;
  // The workstation of an installed site may have them from its installer's run.
  if (disk.exists(`${FOLDER}/core`)) return;

  await disk.makeFolder(`${FOLDER}/archives`);
  for (const archive of archives) await disk.copyIn(archive, `${FOLDER}/archives/${basename(archive)}`);

  await disk.write(`${FOLDER}/install-ansible.py`, await readFile(INSTALLER));
  await disk.write(`${FOLDER}/launch-ansible.py`, await readFile(LAUNCHER), 0o755);
  await disk.write(`${FOLDER}/callbacks/package_stubs.py`, await readFile(STUB_CALLBACK));
  await runOn(workstation, `/usr/bin/python3 ${FOLDER}/install-ansible.py`, { signal, timeoutMs: TIMEOUT_MS });
}
