/**
 * Builds kind's node image from Debian packages and Go modules, for hosts without registry access. Like `kind build node-image`, it
 * preloads the component images into the node's containerd.
 */
import { cpSync, mkdirSync, mkdtempDisposableSync, mkdtempSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { REGISTRY_IMAGE } from "../../harness/cluster/deckhouse/registry.ts";
import { ETCD_IMAGE } from "../../harness/cluster/kind/hosted-etcd.ts";
import { KIND_NODE_IMAGE, LOAD_BALANCER_IMAGE } from "../../harness/cluster/kind/kind.ts";
import { runCommand, type CommandResult } from "../../harness/tools/command.ts";
import { unpackPackages } from "../../harness/tools/debian-packages.ts";
import { dockerCommand, imageId, type DockerEngine } from "../../harness/tools/docker.ts";
import type { GoBuild, ProgramFamily, ProgramKind } from "../../harness/tools/program.ts";
import { resolveFamily, resolvePrograms } from "../../harness/tools/resolve.ts";
import { ensureBaseImage } from "./base.ts";

interface Options {
  progress(line: string): void;
  readonly signal: AbortSignal;
}

const FOLDER = fileURLToPath(new URL("kind-node", import.meta.url));

/** An image with iptables and a shell. It also runs the stand-ins for kind's network plugin and volume helper. */
const TOOLS_IMAGE = "drillbook/node-tools:latest";
const STORAGE_IMAGE = "drillbook/local-path-provisioner:latest";
const BASE = "debian:bookworm-slim";
const EMPTY_NODE = "drillbook/kind-node:empty";
const INSTALL = "RUN apt-get update && apt-get install --yes --no-install-recommends";
const ARCHIVE = "images.tar";

const COMPONENTS = ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy"];
const NODE_PROGRAMS = ["kubelet", "kubeadm", "kubectl"];
const ETCD = ["etcd", "etcdctl", "etcdutl"];

const CONTAINERD_WITHIN_MS = 60_000;

/** Programs that only this image needs. */
function family({ program, ...go }: { readonly program: ProgramKind } & GoBuild): ProgramFamily {
  return {
    name: program.name,
    programs: [program],
    minimum: { version: "0", reason: "only what is pinned here was tried" },
    sources: ["cache"],
    isOptional: true,
    go,
  };
}

const ADDONS = [
  family({
    program: {
      name: "coredns",
      goPackage: "drillbook.invalid/programs/coredns",
      versionArguments: ["-version"],
      versionPattern: /^CoreDNS-(\S+)/m,
    },
    module: "github.com/coredns/coredns",
    buildTime: "2 minutes",
  }),
  family({
    program: {
      name: "local-path-provisioner",
      goPackage: "github.com/rancher/local-path-provisioner",
      versionArguments: ["--version"],
      versionPattern: /version v(\S+)$/m,
    },
    module: "github.com/rancher/local-path-provisioner",
    buildTime: "2 minutes",
    linkerFlags: (version) => [`-X=main.VERSION=v${version}`],
  }),
];

/** The containers beside the nodes: each image's Debian packages, and the rest of its Dockerfile. */
const SERVICE_IMAGES = {
  // kind writes the real configuration later. `-n` keeps its 100,000 connections within the limit for open files.
  [LOAD_BALANCER_IMAGE]: String.raw`haproxy procps
RUN mkdir -p /usr/local/etc/haproxy && printf 'listen none\n  bind :6443\n' >/usr/local/etc/haproxy/haproxy.cfg
ENTRYPOINT ["haproxy", "-n", "4000", "-W", "-db", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]`,
  [REGISTRY_IMAGE]: `docker-registry
ENTRYPOINT ["docker-registry", "serve", "/etc/docker/registry/config.yml"]`,
};

/** Context shared by the build steps. */
interface Build {
  readonly engine: DockerEngine;
  readonly signal: AbortSignal;
  /** The path of a temporary folder. */
  readonly work: string;
  readonly pathOf: (name: string) => string;
  /** Runs `docker`. @throws if it fails. */
  docker(...args: readonly string[]): Promise<string>;
}

/** Builds the missing images of a kind cluster. The first build takes 5 to 20 minutes on two cores. @throws on failure or abort. */
export async function makeKindNode(engine: DockerEngine, options: Options): Promise<void> {
  const { progress, signal } = options;
  await ensureBaseImage(engine, "bookworm", options);
  for (const [image, recipe] of Object.entries(SERVICE_IMAGES)) {
    if ((await imageId(engine, image, signal)) !== undefined) continue;
    progress(`making ${image}`);
    using context = mkdtempDisposableSync(join(engine.machine.cacheDir, ".unfinished-"));
    writeFileSync(join(context.path, "Dockerfile"), `FROM ${BASE}\n${INSTALL} ${recipe}\n`);
    const args = ["build", "--network", "host", "--tag", image, context.path];
    stdoutOf("docker", await dockerCommand(engine, args, { signal }), args);
  }
  if ((await imageId(engine, KIND_NODE_IMAGE, signal)) !== undefined) return;
  const programs = [...(await resolvePrograms([...COMPONENTS, ...NODE_PROGRAMS, ...ETCD], options))];
  for (const item of ADDONS) programs.push(...(await resolveFamily(item, engine.machine, options)));
  using scratch = mkdtempDisposableSync(join(engine.machine.cacheDir, ".unfinished-"));
  const work = scratch.path;
  const build: Build = {
    engine,
    signal,
    work,
    pathOf: (name) => programs.find((program) => program.name === name)?.path ?? name,
    docker: async (...args) => stdoutOf("docker", await dockerCommand(engine, args, { signal }), args),
  };
  progress("making the images of Kubernetes' components and of the node (1 to 2 minutes)");
  const kubeadm = build.pathOf("kubeadm");
  const runKubeadm = async (...args: readonly string[]): Promise<string> =>
    stdoutOf("kubeadm", await runCommand(engine.machine, kubeadm, args, { signal }), args);
  const version = await runKubeadm("version", "--output=short");
  const images = (await runKubeadm("config", "images", "list", `--kubernetes-version=${version}`)).split("\n");
  await saveComponents(build, images);
  await buildNode(build, version);
  await loadComponents(build);
}

/** Returns a command's stdout. @throws if it failed. */
function stdoutOf(program: string, result: CommandResult, args: readonly string[]): string {
  if (result.ok) return result.stdout.trim();
  throw new Error(`${program} ${args.slice(0, 2).join(" ")} failed: ${result.error}`);
}

/** Builds the kubeadm, storage and network images, and saves them as one archive. */
async function saveComponents({ docker, pathOf, work }: Build, images: readonly string[]): Promise<void> {
  /** The first program is the entrypoint. */
  const build = async (tag: string, programs: readonly string[], from = TOOLS_IMAGE, run = ""): Promise<void> => {
    const context = mkdtempSync(join(work, "image-"));
    mkdirSync(join(context, "bin"));
    for (const path of programs) cpSync(path, join(context, "bin", basename(path)));
    // kubeadm expects kube-proxy in /usr/local/bin, and HyperShift's runbook expects etcdctl in /usr/bin.
    const copy = "COPY bin /usr/local/bin/\nRUN ln -s /usr/local/bin/* /usr/bin/";
    const entry = programs[0] === undefined ? "" : `${copy}\nENTRYPOINT ["/usr/bin/${basename(programs[0])}"]`;
    writeFileSync(join(context, "Dockerfile"), `FROM ${from}\n${run}\n${entry}\n`);
    await docker("build", "--network", "host", "--tag", tag, context);
  };
  await build(TOOLS_IMAGE, [], BASE, `${INSTALL} conntrack iproute2 iptables`);
  const pause = join(work, "pause");
  // Trap SIGTERM, because a plain sleep would ignore it as PID 1.
  writeFileSync(pause, "#!/bin/sh\ntrap 'exit 0' INT TERM\nsleep infinity &\nwait\n", { mode: 0o755 });
  const others: Readonly<Record<string, readonly string[]>> = { etcd: ETCD.map(pathOf), pause: [pause] };
  for (const image of images) {
    const [name = ""] = basename(image).split(":");
    await build(image, others[name] ?? [pathOf(name)]);
  }
  await build(ETCD_IMAGE, ETCD.map(pathOf));
  await build(STORAGE_IMAGE, [pathOf("local-path-provisioner")]);
  await docker("save", "--output", join(work, ARCHIVE), TOOLS_IMAGE, STORAGE_IMAGE, ETCD_IMAGE, ...images);
}

/** Builds the node without the components' images. */
async function buildNode({ docker, engine, pathOf, signal, work }: Build, version: string): Promise<void> {
  const context = join(work, "node");
  cpSync(FOLDER, context, { recursive: true });
  writeFileSync(join(context, "files/kind/version"), `${version}\n`);
  mkdirSync(join(context, "programs"));
  for (const name of NODE_PROGRAMS) cpSync(pathOf(name), join(context, "programs", name));
  // Take containerd from Debian trixie, since bookworm's is too old. Keep bookworm's runc: trixie's needs a newer libc.
  const folder = join(work, "apt");
  mkdirSync(folder);
  const trixie = { release: "trixie", packages: ["containerd"], folder, signal };
  const [containerd] = await unpackPackages(engine.machine, trixie);
  for (const name of ["containerd", "ctr", "containerd-shim-runc-v2"])
    cpSync(join(containerd?.folder ?? folder, "usr/bin", name), join(context, "programs", name));
  await docker("build", "--network", "host", "--tag", EMPTY_NODE, context);
}

/** Starts containerd in a node, imports the images, and commits that as kind's image. */
async function loadComponents({ docker, engine, work }: Build): Promise<void> {
  const name = `drillbook-kind-node-${process.pid}`;
  try {
    await docker(
      ...["run", "--detach", "--privileged", "--name", name, "--tmpfs", "/run", "--tmpfs", "/tmp"],
      ...["--volume", `${join(work, ARCHIVE)}:/${ARCHIVE}:ro`, EMPTY_NODE, "containerd"],
    );
    for (const untilMs = performance.now() + CONTAINERD_WITHIN_MS; ; await delay(500)) {
      const answer = await dockerCommand(engine, ["exec", name, "ctr", "version"]);
      if (answer.ok) break;
      if (performance.now() > untilMs) throw new Error(`containerd: ${answer.error}`);
    }
    const load = ["--all-platforms", "--no-unpack", "--digests"];
    await docker("exec", name, "ctr", "--namespace=k8s.io", "images", "import", ...load, `/${ARCHIVE}`);
    await docker("stop", name);
    const entry = `ENTRYPOINT ["/usr/local/bin/entrypoint", "/sbin/init"]`;
    await docker("commit", "--change", entry, "--change", "CMD []", name, KIND_NODE_IMAGE);
  } finally {
    await dockerCommand(engine, ["rm", "--force", "--volumes", name]);
  }
}
