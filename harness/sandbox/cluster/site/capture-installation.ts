/** Turns freshly installed machines into a site that a drill can load. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DrillError, runSecrets, shellQuote, tryOr } from "../../../core/index.ts";
import { programGroupOf, refuseOldVersion } from "../../programs/index.ts";
import {
  asInstalled,
  parseInstalledHost,
  saveInstallation,
  unfilteredCaptureScript,
  type InstallationRecord,
  type InstalledHost,
  type Site,
} from "../../site/index.ts";
import { storeOf } from "../../store/index.ts";
import { machineOf } from "../machine-of.ts";
import type { Platform } from "../platform.ts";
import type { BlankMachines } from "../start-cluster.ts";
import {
  pathsOfSettings,
  readPemFiles,
  requireAddressesInCertificates,
  selectCertificates,
  type PemFile,
} from "./installed-certificates.ts";
import { awaitHealthyCluster, chooseClient } from "./installed-health.ts";
import { awaitEtcdUnits, installationError, type InstalledUnit } from "./installed-units.ts";

const TOOLS = ["etcdctl", "etcdutl"];
const TLS_FILE_SETTINGS = ["cert-file", "key-file", "trusted-ca-file", "peer-cert-file", "peer-key-file"];
const ELF_MAGIC = Buffer.from("\x7fELF");

/**
 * Waits for a healthy cluster, and writes `FOLDER/site`, from which `useInstallation` loads the installed site.
 * @throws DrillError `environment` that says why, if the installer has left no healthy cluster that a drill supports.
 */
export async function captureInstallation(machines: BlankMachines, site: Site, folder: string): Promise<void> {
  const { nodes, run } = machines;
  const possibleMembers = nodes.filter(({ initialRole }) => initialRole === "member");
  const units = await awaitEtcdUnits(possibleMembers, run);

  const captures = units.map(async (unit) => [unit.node.name, await captureHost(unit)] as const);
  const hostByName = Object.fromEntries(await Promise.all(captures));
  const record: InstallationRecord = { folder, hostByName, tools: {}, authorities: [], client: undefined };
  const installedSite = asInstalled(site, record);
  addSecretsOf(installedSite);

  const cluster = { platform: platformOn(installedSite, machines.platform), units, run };
  const hasTls = cluster.platform.member.tls?.client !== false;
  const pemFiles = await collectPemFiles(machines, cluster.platform);
  if (hasTls) requireAddressesInCertificates(pemFiles, cluster.platform);

  const { authorities, clients } = selectCertificates(pemFiles, cluster.platform);
  const client = hasTls ? await chooseClient(cluster, clients) : undefined;
  await awaitHealthyCluster(cluster, client);

  saveInstallation({ ...record, authorities, client, tools: await saveTools(units, record) });
}

/** Tells the run's filter the secrets that the installer has written into the members' settings. */
function addSecretsOf({ hosts }: Site): void {
  for (const { files } of hosts) {
    for (const { content } of Object.values(files)) runSecrets.addFrom(String(content));
  }
}

async function captureHost({ name, node }: InstalledUnit): Promise<InstalledHost> {
  try {
    // An error quotes the first line of its command.
    const output = await node.run(`# capture\nbash -c ${shellQuote(unfilteredCaptureScript())}`);
    return parseInstalledHost(node.name, output);
  } catch (error) {
    if (!(error instanceof DrillError) || error.code === "interrupted") throw error;

    // The script prints the reason last, and before it the files that it has read, which may hold secrets.
    const reason = error.message.split("\n").at(-1) ?? "";
    throw installationError([`the settings of ${name} on ${node.name} cannot be read.`, reason]);
  }
}

/** @throws DrillError `environment` if no drill can run on what was installed. */
function platformOn(site: Site, provisional: Platform): Platform {
  const { onceInstalled } = provisional;
  const { etcd: version } = site.versions;
  if (onceInstalled === undefined) throw new DrillError("harness", "install", "the platform takes no installer");

  try {
    if (version !== undefined) refuseOldVersion(programGroupOf(storeOf(provisional).program), version);
    return onceInstalled(site);
  } catch (error) {
    if (!(error instanceof DrillError) || error.code !== "usage") throw error;

    throw installationError([
      "a drill does not support the cluster that the installer has built.",
      `  ${error.message}`,
      "Change it through the installer's variables, or in a further script under `install`.",
      "If that host is not meant to be a member, mark it with `spare: true`.",
    ]);
  }
}

async function collectPemFiles(
  { nodes, run, workstation }: BlankMachines,
  platform: Platform,
): Promise<readonly PemFile[]> {
  const drivers = [workstation, ...nodes.map(({ machine }) => machine)];
  const named = pathsOfSettings(platform, TLS_FILE_SETTINGS);

  const filesByMachine = drivers.map(async (driver) => {
    const ownPaths = named.filter(({ machine }) => machine === driver.name).map(({ path }) => path);
    return readPemFiles(machineOf(driver, run), driver.disk, ownPaths);
  });
  return (await Promise.all(filesByMachine)).flat();
}

/**
 * Copies the installer's etcdctl and etcdutl, for Drillbook's own commands on machines that lack them. Never run such a
 * copy on the host. @returns the path of each copy, by name.
 */
async function saveTools(
  units: readonly InstalledUnit[],
  { folder, hostByName }: InstallationRecord,
): Promise<Record<string, string>> {
  const directory = join(folder, "site", "tools");
  await mkdir(directory, { recursive: true, mode: 0o700 });

  const pathByTool: Record<string, string> = {};
  for (const tool of TOOLS) {
    const candidates = units.flatMap(({ node }) => {
      const paths = hostByName[node.name]?.programs?.[tool] ?? [];
      return paths.map((path) => ({ disk: node.disk, path }));
    });

    for (const { disk, path } of candidates) {
      // A wrapper script may add flags of its own, and needs the program that it wraps.
      const bytes = await disk.readBytes(tryOr(() => disk.realPath(path), path));
      if (!ELF_MAGIC.equals(bytes.subarray(0, ELF_MAGIC.length))) continue;

      pathByTool[tool] = join(directory, tool);
      await writeFile(join(directory, tool), bytes, { mode: 0o755 });
      break;
    }
  }
  return pathByTool;
}
