/** Refuses the platforms and options that do not fit a site with `baseImage` or `install`. */
import { badInput } from "../../../core/index.ts";
import { storeOf } from "../../store/index.ts";
import { hasFeature } from "../features.ts";
import type { Platform } from "../platform.ts";

/** What a drill or its command line asks of the machines. */
interface DrillOptions {
  readonly allowOutside?: boolean | undefined;
  readonly checkUpgrade?: boolean | undefined;
  /** The values of `--with`. */
  readonly versions?: Readonly<Record<string, string>> | undefined;
}

/** etcd 3.6 has moved `snapshot restore` from etcdctl to etcdutl. */
const RESTORES_WITH_ETCDCTL = /^3\.[45]\./;

/** @throws DrillError `usage` if the platform cannot build its machines in the way that its site says. */
export function refuseUnfitSite(platform: Platform): void {
  const { name, onceInstalled, site } = platform;

  const [installer] = site?.install ?? [];
  if (installer !== undefined && onceInstalled === undefined) {
    throw badInput(`${installer.place}: install: works only on etcd(), and not on ${name}. Use etcd(), or remove it.`);
  }

  if (site?.baseImage !== undefined && (hasFeature(platform, "pods") || hasFeature(platform, "containers"))) {
    throw badInput(
      `${site.file}: baseImage: the members of ${name} run in containers with their own images. Remove it.`,
    );
  }
}

/** @throws DrillError `usage` for an option that would replace what the site's installer makes, or that needs more. */
export function refuseUnfitForInstall(
  platform: Platform,
  { allowOutside, checkUpgrade, versions = {} }: DrillOptions,
): void {
  const { data, site } = platform;
  const [installer] = site?.install ?? [];
  if (site === undefined || installer === undefined) return;

  const refuse = (option: string, reason: string, fix: string): never => {
    throw badInput(`${installer.place}: install: cannot be combined with ${option}, because ${reason}. ${fix}.`);
  };

  if (allowOutside === true) {
    const fix = "Remove allowOutside, and list the hosts that you download from under `downloads`";
    refuse("allowOutside", "your installer could then reach the real servers of its inventory", fix);
  }

  const { program } = storeOf(platform);
  const ownProgram = `your installer decides which ${program} the machines have`;
  if (program in versions) refuse(`--with ${program}`, ownProgram, "Set the version in the installer's variables");
  if (checkUpgrade === true) refuse("--upgrade or checkUpgrade", ownProgram, "Remove the option");

  if (site.installation === undefined || data?.snapshot === undefined) return;

  const { tools } = site.installation;
  if ("etcdutl" in tools || ("etcdctl" in tools && RESTORES_WITH_ETCDCTL.test(site.versions.etcd ?? ""))) return;
  refuse("--data", "no member has a tool that can restore a snapshot", "Install etcdutl too, or use --size");
}
