/** Rejects the settings of a site's members that a drill does not support, before anything starts. */
import { isLoopbackUrl, type Site } from "../../platform-api.ts";
import { parseFlag, variableNameOf } from "./flags.ts";
import { hasSelfSignedCertificate, isOn, refusal, type EtcdMember } from "./member.ts";
import { missingUnitsOf } from "./required-units.ts";

const NO_DISCOVERY = "the drill has no discovery service";

/** Settings that must be off, each with the reason. */
const UNSUPPORTED_SETTINGS = {
  discovery: NO_DISCOVERY,
  "discovery-endpoints": NO_DISCOVERY,
  "discovery-srv": NO_DISCOVERY,
  "force-new-cluster": "each start would drop the other members",
  proxy: "a proxy is not a cluster member",
};
const REVOCATION_SETTINGS = ["client-crl-file", "crl-file", "peer-crl-file"];

/** Values of a unit's keys, each with the reason. */
const UNSUPPORTED_DIRECTIVES = [
  { key: "Type", value: /^(?:forking|oneshot|dbus)$/, reason: "the drill watches the unit's main process" },
  { key: "DynamicUser", value: /^(?:1|yes|true|on)$/, reason: "the data directory needs a fixed owner" },
  { key: "RootDirectory", value: /./, reason: "Drillbook cannot find etcd's files under a different root directory" },
  { key: "RootImage", value: /./, reason: "Drillbook cannot find etcd's files under a different root directory" },
];

const SYSTEM_FOLDERS = /^\/(?:$|usr\/local$|(?:bin|dev|lib\w*|proc|sbin|sys|usr(?!\/local\/))(?:\/|$))/;
const VOLATILE_FOLDERS = /^\/(?:run|tmp|var\/run)(?:\/|$)/;

/** @throws DrillError `usage` for the first problem, at the place of the member's `ExecStart=`. */
export function refuseUnsupported(members: readonly EtcdMember[], site: Site): void {
  for (const member of members) {
    const [problem] = [
      ...loopbackProblems(member, members),
      ...settingProblems(member, site),
      ...shadowedVariableProblems(member),
      ...unitProblems(member),
      ...(site.install === undefined ? problemsOfCopiedHost(member, site) : []),
      ...pathProblems(member, site),
      ...differences(member, members),
    ];
    if (problem !== undefined) throw refusal(member.service, problem);
  }
}

/**
 * Drillbook's default etcd has no flag `--enable-v2`, since 3.6 has removed it.
 * @throws DrillError `usage` if a member has that flag. Call it if nothing chooses a version.
 */
export function refuseFlagOfOldVersion(members: Iterable<EtcdMember>, site: Site): void {
  for (const { service } of members) {
    if (!service.command.some((word) => parseFlag(word).name === "enable-v2")) continue;

    const fix = `Add your version to ${site.file}, such as \`versions: { etcd: 3.5.21 }\``;
    throw refusal(service, `etcd 3.6 has removed --enable-v2, and the site does not say which etcd it has. ${fix}.`);
  }
}

function* loopbackProblems({ client, peer, peerUrls }: EtcdMember, members: readonly EtcdMember[]): Generator<string> {
  if (!client.isRemote) {
    const problem = "etcd listens only on loopback, which a drill does not support: it connects from another machine";
    yield `${problem}. Add the host's address to listen-client-urls.`;
  }

  const hasPeers = members.filter(({ host }) => !host.isSpare).length > 1;
  if (hasPeers && !peer.isRemote) {
    yield "etcd listens for peers only on loopback, where the other members cannot reach it. Add the host's address to listen-peer-urls.";
  }
  if (hasPeers && peerUrls.some(isLoopbackUrl)) {
    yield "etcd tells the other members to reach it on loopback. Put the host's address into initial-advertise-peer-urls.";
  }
}

function* settingProblems(member: EtcdMember, { install }: Site): Generator<string> {
  const { client, peer, service } = member;
  const { settings } = service;

  for (const [setting, reason] of Object.entries(UNSUPPORTED_SETTINGS)) {
    if (isOn(settings[setting])) yield `a drill cannot run etcd with ${setting}: ${reason}.`;
  }

  const isSelfSigned = hasSelfSignedCertificate(member);
  if (client.hasTls && !settings["cert-file"] && !isSelfSigned) {
    yield "etcd serves clients by https, and has no cert-file.";
  }
  if (isSelfSigned && install !== undefined) {
    yield "a drill cannot use auto-tls after install: it takes its clients' certificate from the machines.";
  }

  const hasPeerCertificate = Boolean(settings["peer-cert-file"]) || isOn(settings["peer-auto-tls"]);
  if (peer.hasTls && !hasPeerCertificate) yield "etcd serves peers by https, and has no peer-cert-file.";
}

/** etcd exits at once (pkg/flags/flag.go, verifyEnv). With a configuration file, it does not look at its variables. */
function* shadowedVariableProblems({ service: { command, configFile, variables } }: EtcdMember): Generator<string> {
  if (configFile !== undefined) return;

  for (const { name } of command.map(parseFlag)) {
    const variable = `ETCD_${variableNameOf(name)}`;
    if (Object.hasOwn(variables, variable)) {
      yield `etcd 3.4 and later refuse to start with both --${name} and ${variable}. Remove one of them.`;
    }
  }
}

function* unitProblems({ service: { directives, name } }: EtcdMember): Generator<string> {
  if (name.includes("@")) yield `a drill cannot run the template ${name}.service. Give the unit a plain name.`;

  if ((directives["ExecStart"]?.length ?? 0) > 1 && directives["Type"]?.at(-1) !== "oneshot") {
    yield "systemd refuses a second ExecStart=. To replace the first, put an empty ExecStart= above this one.";
  }

  for (const { key, reason, value } of UNSUPPORTED_DIRECTIVES) {
    const given = directives[key]?.at(-1);
    if (given !== undefined && value.test(given)) yield `a drill cannot run a unit with ${key}=${given}: ${reason}.`;
  }
}

/** Lists what a member needs, but what neither its host's files nor Drillbook provide. An installer brings all that. */
function* problemsOfCopiedHost(member: EtcdMember, site: Site): Generator<string> {
  yield* generatedFileProblems(member);
  yield* missingUnitProblems(member, site);
  yield* programProblems(member);
}

function* generatedFileProblems({ service: { settings } }: EtcdMember): Generator<string> {
  for (const setting of REVOCATION_SETTINGS) {
    if (settings[setting]) yield `a drill cannot run etcd with ${setting}: the drill's CA has no revocation list.`;
  }

  if (settings["auth-token"]?.includes("key=")) {
    yield "a drill cannot run etcd with auth-token: Drillbook does not generate JWT signing keys.";
  }
}

function* missingUnitProblems(member: EtcdMember, site: Site): Generator<string> {
  for (const { key, unit } of missingUnitsOf(member, site)) {
    yield `${key}= names ${unit}, which the site lacks. Add its file, or list it in stubs.`;
  }
}

function* programProblems({ host, program, service }: EtcdMember): Generator<string> {
  if (program in host.files) yield `the drill puts its own etcd at ${program}. Remove ${host.folder}${program}.`;

  const shadowed = Object.values(host.programs ?? {})
    .flat()
    .find((path) => path in host.files);
  if (shadowed !== undefined) {
    yield `${host.folder}${shadowed} is also listed under programs at ${host.place}. Remove either.`;
  }

  // systemd looks for a bare name on its PATH, and /bin is a symlink to /usr/bin.
  const isStarted = (path: string): boolean =>
    service.command[0] === "etcd" || [program, `/usr${program}`].includes(path);
  if (host.programs?.["etcd"]?.some(isStarted) === false) {
    yield `the unit starts ${program}, which ${host.name} lacks. Add it to programs.etcd at ${host.place}.`;
  }
}

function* pathProblems({ dataDir, host, walDir }: EtcdMember, { baseImage }: Site): Generator<string> {
  for (const directory of [dataDir, walDir ?? dataDir]) {
    const problem = `a drill cannot keep etcd's data in ${directory}`;
    const fix = "Use a directory such as /var/lib/etcd.";

    if (SYSTEM_FOLDERS.test(directory)) yield `${problem}, which belongs to the operating system. ${fix}`;
    if (VOLATILE_FOLDERS.test(directory)) yield `${problem}, which the reboot after the recovery empties. ${fix}`;
    if (baseImage !== undefined && directory.startsWith("/usr/")) {
      yield `${problem} on a baseImage, whose /usr is an overlay. ${fix}`;
    }
  }

  for (const mount of host.mounts ?? []) {
    const fix = `Remove ${mount} from mounts at ${host.place}`;
    if (mount === walDir) yield `etcd cannot create its WAL directly on a mount point. ${fix}.`;
    if (mount.startsWith(`${dataDir}/`)) yield `a drill cannot have a mount point inside the data directory. ${fix}.`;
  }
}

function* differences(member: EtcdMember, members: readonly EtcdMember[]): Generator<string> {
  const [first = member] = members;
  const describe = ({ client, peer, service }: EtcdMember): string =>
    `${service.name}.service with ${describeListener(client)} and ${describeListener(peer)}`;

  if (describe(member) !== describe(first)) {
    const both = `${member.host.name} has ${describe(member)}, and ${first.host.name} has ${describe(first)}`;
    yield `${both}. A drill needs the same unit name, ports and use of TLS on all members.`;
  }

  const namesake = members.find(({ name }) => name === member.name);
  if (namesake !== member) {
    yield `the members on ${namesake?.host.name} and ${member.host.name} have the name ${member.name}.`;
  }
}

function describeListener({ hasTls, port }: EtcdMember["client"]): string {
  return `${hasTls ? "https" : "http"} on ${port}`;
}
