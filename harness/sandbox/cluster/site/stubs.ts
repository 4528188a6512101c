/** Installs a site's stubs on a machine, and reads which of them have run. */
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { badInput, tryOr, unique } from "../../../core/index.ts";
import type { Disk, Machine } from "../../machine/index.ts";
import { baseNameOf, STATED_PROGRAMS, type SiteStub } from "../../site/index.ts";
import { makeAuthority } from "../../store/index.ts";
import type { Platform } from "../platform.ts";
import { appendTo } from "./append-to.ts";

/** The change log ignores both folders. */
const SERVER_FOLDER = "/etc/.drillbook-stubs";
/** A stub that runs creates a file here. Every user can, also a unit with a private /tmp, and it outlasts a reboot. */
const MARKER_FOLDER = "/var/lib/.drillbook-stubs";

const ANCHOR_FOLDER = "/usr/local/share/ca-certificates";

const UNIT_FOLDER = "/etc/systemd/system";
const IDLE_SERVICE = "drillbook-stub.service";
const SERVER_SERVICE = "drillbook-stub-server.service";
const DO_NOTHING = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecReload=/bin/true\n";
const START_AT_BOOT = "[Install]\nWantedBy=multi-user.target\n";

/** What serves and reaches a bucket, besides the platform's programs. */
const BUCKET_NAMES = ["s3", "aws"];

const KUBERNETES_NAMES = [
  "kubeadm",
  "kubectl",
  "kubelet",
  "kube-apiserver",
  "kube-controller-manager",
  "kube-proxy",
  "kube-scheduler",
  "containerd",
  "crictl",
  "ctr",
  "runc",
];

/** @throws DrillError `usage` with the line of a stub that would replace a part of this platform. */
export function refuseStubsOfPlatform({ member, name, programs, site }: Platform): void {
  const { apiServer, runsAs } = member;
  const isPlainService = "service" in runsAs && apiServer === undefined;

  const ownNames = Object.keys(programs);
  if (site?.install !== undefined) ownNames.push(...STATED_PROGRAMS);
  if (!isPlainService) ownNames.push(...KUBERNETES_NAMES);
  if ("rclone" in programs) ownNames.push(...BUCKET_NAMES);
  if ("service" in runsAs) ownNames.push(runsAs.service);

  const stub = site?.stubs.find((candidate) => ownNames.includes(baseNameOf(candidate)));
  if (stub === undefined) return;

  throw badInput(
    `${stub.place}: stubs: no stub may replace ${stub.name}: it is part of this drill on ${name}. Remove it.`,
  );
}

export async function installStubs(machine: Machine, stubs: readonly SiteStub[]): Promise<void> {
  if (stubs.length === 0) return;

  const { program: programs = [], unit: units = [], url: urls = [] } = Object.groupBy(stubs, ({ kind }) => kind);
  await machine.run(`install -d -m 1777 ${MARKER_FOLDER}`);

  for (const program of programs) await installProgram(machine, program);
  if (units.length > 0) await installUnits(machine, units);
  if (urls.length > 0) await serveUrls(machine, urls);
}

/** Lists the stubs that have run on a machine. None if its disk cannot be read. */
export function stubsRunOn(disk: Disk, stubs: readonly SiteStub[]): readonly SiteStub[] {
  return stubs.filter((stub) => tryOr(() => disk.exists(markerOf(stub)), false));
}

/** Lists the stubs of URLs that have answered a GET on a machine. None if its disk cannot be read. */
export function stubsDownloadedOn(disk: Disk, stubs: readonly SiteStub[]): readonly SiteStub[] {
  return stubs.filter((stub) => tryOr(() => disk.exists(`${markerOf(stub)}.get`), false));
}

function markerOf({ name }: SiteStub): string {
  return `${MARKER_FOLDER}/${Buffer.from(name).toString("base64url")}`;
}

async function installProgram(machine: Machine, stub: SiteStub): Promise<void> {
  // This folder comes first on the PATH, also with sudo.
  const path = stub.name.startsWith("/") ? stub.name : `/usr/local/sbin/${stub.name}`;
  // The file may belong to another user who has called the stub before.
  const script = `#!/bin/sh\n{ true >>${markerOf(stub)}; } 2>/dev/null\nexit 0\n`;

  await machine.run(`rm -f ${path}`);
  await machine.write(path, script, 0o755);
}

/** Each is active from the start, as on a server, so it counts as run. */
async function installUnits(machine: Machine, units: readonly SiteStub[]): Promise<void> {
  await machine.write(`${UNIT_FOLDER}/${IDLE_SERVICE}`, DO_NOTHING);

  for (const unit of units) {
    await machine.write(`${UNIT_FOLDER}/${unit.name}`, sectionOf(unit) + START_AT_BOOT);
    await machine.write(markerOf(unit), "");
  }
  await machine.run(`systemctl enable --now ${units.map(({ name }) => name).join(" ")}`);
}

function sectionOf({ name }: SiteStub): string {
  if (name.endsWith(".timer")) return `[Timer]\nOnActiveSec=1year\nUnit=${IDLE_SERVICE}\n`;
  if (name.endsWith(".socket")) return `[Socket]\nListenStream=/run/.drillbook-%n\nService=${IDLE_SERVICE}\n`;
  return DO_NOTHING;
}

/** Each machine answers its own requests on its loopback interface, so none leaves it, whatever the fault. */
async function serveUrls(machine: Machine, urls: readonly SiteStub[]): Promise<void> {
  const hosts = unique(urls.map(({ name }) => new URL(name).hostname));
  const addressOf = (host: string): string => (isIP(host) === 0 ? `127.0.80.${hosts.indexOf(host) + 1}` : host);

  const authority = await makeAuthority("Drillbook's stubs");
  const { certificate, key } = await authority.issue({ name: "stub", addresses: hosts, usages: ["server"] });
  await machine.write(`${SERVER_FOLDER}/server.pem`, certificate + key, 0o600);
  await machine.write(`${SERVER_FOLDER}/server.py`, readFileSync(new URL("stub-server.py", import.meta.url)));
  await appendTo(machine, "/etc/ssl/certs/ca-certificates.crt", [authority.certificate]);
  // An installer may run `update-ca-certificates`, which builds that file anew.
  const addAnchor = `echo '${authority.certificate}' >${ANCHOR_FOLDER}/drillbook-stubs.crt`;
  await machine.run(`if [ -d ${ANCHOR_FOLDER} ]; then ${addAnchor}; fi`);

  const { addresses = [], names = [] } = Object.groupBy(hosts, (host) => (isIP(host) === 0 ? "names" : "addresses"));
  const hostLines = names.map((name) => `${addressOf(name)} ${name}`);
  await appendTo(machine, "/etc/hosts", hostLines);
  // Otherwise, `ssh` to such a host would log in to this machine.
  const sshLines = hosts.map((host) => `Host ${host}\n  HostName ${host}.invalid`);
  await appendTo(machine, "/etc/ssh/ssh_config", sshLines);

  const listeners = urls.map((stub) => {
    const { hostname, port, protocol } = new URL(stub.name);
    const scheme = protocol.replace(":", "");
    return `${scheme} ${addressOf(hostname)} ${port || (scheme === "https" ? 443 : 80)} ${markerOf(stub)}`;
  });
  const unit = [
    "[Service]",
    "Type=forking",
    ...addresses.map((address) => `ExecStartPre=ip address replace ${address}/32 dev lo scope host`),
    `ExecStart=/usr/bin/python3 ${SERVER_FOLDER}/server.py ${SERVER_FOLDER}/server.pem ${listeners.join(" ")}`,
    START_AT_BOOT,
  ];
  await machine.write(`${UNIT_FOLDER}/${SERVER_SERVICE}`, unit.join("\n"));
  await machine.run(`systemctl enable --now ${SERVER_SERVICE}`);
}
