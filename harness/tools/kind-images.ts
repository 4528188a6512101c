/**
 * Builds kind's node image from Debian packages and Go modules, for hosts without registry access. Like `kind build node-image`, it
 * preloads the component images into the node's containerd.
 */
import { cpSync, mkdirSync, mkdtempDisposableSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { DrillError } from "../core/index.ts";
import { runCommand, type CommandResult } from "./command.ts";
import { unpackPackages } from "./debian-packages.ts";
import {
  buildOfflineImage,
  dockerCommand,
  ensureImageBuilt,
  imageId,
  LOAD_BALANCER_IMAGE,
  onlineBuildArgs,
  type DockerEngine,
} from "./docker.ts";
import type { GoBuild, ProgramGroup, ProgramSpec } from "./program.ts";
import { resolveGroup, resolvePrograms } from "./resolve.ts";
import { ensureBaseImage } from "./base-image.ts";

interface ImageBuildOptions {
  progress(line: string): void;
  readonly signal: AbortSignal;
}

const NODE_BUILD_CONTEXT = fileURLToPath(new URL("images/kind-base", import.meta.url));

/** The base image for kube-proxy, etcd and the like, with iptables and a shell. Also replaces kind's helper images. */
const TOOLS_IMAGE = "drillbook/node-tools:latest";
const STORAGE_IMAGE = "drillbook/local-path-provisioner:latest";
const BASE_IMAGE = "debian:bookworm-slim";
/** The registry of deckhouse-images-deleted, and the etcd of `hypershift()` and `druid()`. */
const REGISTRY_IMAGE = "registry:2";
const ETCD_IMAGE = "quay.io/openshift/origin-etcd:4.20";
const BARE_NODE_IMAGE = "drillbook/kind-node:empty";
/** Stands in for kind's official node image, as the base of harness/tools/images/kind-node. */
const NODE_BASE_IMAGE = "drillbook/kind-base:v1.34";
const APT_INSTALL_INSTRUCTION = "RUN apt-get update && apt-get install --yes --no-install-recommends";
const IMAGE_ARCHIVE_NAME = "images.tar";

const KUBERNETES_COMPONENTS = ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy"];
const NODE_PROGRAMS = ["kubelet", "kubeadm", "kubectl"];
const ETCD_PROGRAMS = ["etcd", "etcdctl", "etcdutl"];

const CONTAINERD_START_TIMEOUT_MS = 60_000;

/** Describes how to build a Go program that only kind's node image needs. */
function singleProgramGroup({ program, ...go }: { readonly program: ProgramSpec } & GoBuild): ProgramGroup {
  return {
    name: program.name,
    programs: [program],
    minimum: { version: "0", reason: "only what is pinned here was tried" },
    sources: ["cache"],
    isOptional: true,
    go,
  };
}

const ADDON_PROGRAM_GROUPS = [
  singleProgramGroup({
    program: {
      name: "coredns",
      goPackage: "drillbook.invalid/programs/coredns",
      versionArguments: ["-version"],
      versionPattern: /^CoreDNS-(\S+)/m,
    },
    module: "github.com/coredns/coredns",
    buildTime: "2 minutes",
  }),
  singleProgramGroup({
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

/** For kind's load balancer and the image registry: a line of Debian packages, then the rest of the Dockerfile. */
const RECIPE_BY_SERVICE_IMAGE = {
  // kind later writes a config for 100,000 connections. `-n` lowers that number to fit the limit on open files.
  [LOAD_BALANCER_IMAGE]: String.raw`haproxy procps
RUN mkdir -p /usr/local/etc/haproxy && printf 'listen none\n  bind :6443\n' >/usr/local/etc/haproxy/haproxy.cfg
ENTRYPOINT ["haproxy", "-n", "4000", "-W", "-db", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]`,
  [REGISTRY_IMAGE]: `docker-registry
ENTRYPOINT ["docker-registry", "serve", "/etc/docker/registry/config.yml"]`,
};

/** Context shared by the build steps. */
interface BuildContext {
  readonly engine: DockerEngine;
  readonly signal: AbortSignal;
  /** The path of a temporary folder. */
  readonly tmpDir: string;
  readonly pathOf: (name: string) => string;
  /** Runs `docker`. @throws if it fails. */
  docker(...args: readonly string[]): Promise<string>;
}

/** Builds the machines' images if they are missing, and with `kind` those of kind too. @throws on failure or abort. */
export async function makeImages(
  engine: DockerEngine,
  options: ImageBuildOptions & { readonly kind: boolean },
): Promise<void> {
  await ensureBaseImage(engine, "trixie", options);
  for (const name of ["node", "vm"]) await ensureImageBuilt(engine, name, options);
  if (options.kind) await makeKindNode(engine, options);
}

/** Builds the missing images of a kind cluster. The first build takes 5 to 20 minutes on two cores. @throws on failure or abort. */
async function makeKindNode(engine: DockerEngine, options: ImageBuildOptions): Promise<void> {
  const { progress, signal } = options;
  await ensureBaseImage(engine, "bookworm", options);
  for (const [image, recipe] of Object.entries(RECIPE_BY_SERVICE_IMAGE)) {
    if ((await imageId(engine, image, signal)) !== undefined) continue;
    progress(`making ${image}`);
    await buildDebianImage(engine, image, recipe, signal);
  }

  if ((await imageId(engine, NODE_BASE_IMAGE, signal)) === undefined) await makeNodeBase(engine, options);
  await ensureImageBuilt(engine, "kind-node", { ...options, base: NODE_BASE_IMAGE });
}

/** `recipe` is a line of Debian packages, then the rest of the Dockerfile. */
async function buildDebianImage(engine: DockerEngine, tag: string, recipe: string, signal: AbortSignal): Promise<void> {
  using context = mkdtempDisposableSync(join(engine.machine.cacheDir, ".unfinished-"));
  writeFileSync(join(context.path, "Dockerfile"), `FROM ${BASE_IMAGE}\n${APT_INSTALL_INSTRUCTION} ${recipe}\n`);

  const args = onlineBuildArgs(tag, context.path);
  stdoutOrThrow("docker", await dockerCommand(engine, args, { signal }), args);
}

async function makeNodeBase(engine: DockerEngine, options: ImageBuildOptions): Promise<void> {
  const { progress, signal } = options;
  const names = [...KUBERNETES_COMPONENTS, ...NODE_PROGRAMS, ...ETCD_PROGRAMS];
  const programs = [...(await resolvePrograms(names, options))];
  for (const addon of ADDON_PROGRAM_GROUPS) programs.push(...(await resolveGroup(addon, engine.machine, options)));

  using scratch = mkdtempDisposableSync(join(engine.machine.cacheDir, ".unfinished-"));
  const tmpDir = scratch.path;
  const build: BuildContext = {
    engine,
    signal,
    tmpDir,
    pathOf: (name) => programs.find((program) => program.name === name)?.path ?? name,
    docker: async (...args) => stdoutOrThrow("docker", await dockerCommand(engine, args, { signal }), args),
  };

  progress("making the images of Kubernetes' components and of the node (1 to 2 minutes)");
  const kubeadmPath = build.pathOf("kubeadm");
  const runKubeadm = async (...args: readonly string[]): Promise<string> =>
    stdoutOrThrow("kubeadm", await runCommand(engine.machine, kubeadmPath, args, { signal }), args);
  const version = await runKubeadm("version", "--output=short");
  const images = (await runKubeadm("config", "images", "list", `--kubernetes-version=${version}`)).split("\n");

  await saveComponentImages(build, images);
  await buildBareNodeImage(build, version);
  await preloadComponentImages(build);
}

/** Returns a command's stdout. @throws if it failed. */
function stdoutOrThrow(program: string, result: CommandResult, args: readonly string[]): string {
  if (result.ok) return result.stdout.trim();
  throw new DrillError("environment", "images", `${program} ${args.slice(0, 2).join(" ")} failed: ${result.error}`);
}

/** Builds an image that contains `programs`, with the first program as its entrypoint. */
async function buildProgramImage(
  { engine, signal, tmpDir }: BuildContext,
  tag: string,
  programs: readonly string[],
): Promise<void> {
  const context = mkdtempSync(join(tmpDir, "image-"));
  mkdirSync(join(context, "bin"));
  for (const path of programs) cpSync(path, join(context, "bin", basename(path)));

  const [entrypoint = ""] = programs;
  const instructions = [
    `FROM ${TOOLS_IMAGE}`,
    // kubeadm expects kube-proxy in /usr/local/bin, and HyperShift's runbook expects etcdctl in /usr/bin.
    "COPY bin /usr/local/bin/",
    "RUN ln -s /usr/local/bin/* /usr/bin/",
    `ENTRYPOINT ["/usr/bin/${basename(entrypoint)}"]`,
  ];

  writeFileSync(join(context, "Dockerfile"), `${instructions.join("\n")}\n`);

  await buildOfflineImage(engine, tag, context, signal);
}

/** Builds the kubeadm, storage and network images, and saves them as one archive. */
async function saveComponentImages(context: BuildContext, images: readonly string[]): Promise<void> {
  const { docker, engine, pathOf, signal, tmpDir } = context;
  const build = async (tag: string, programs: readonly string[]) => buildProgramImage(context, tag, programs);
  await buildDebianImage(engine, TOOLS_IMAGE, "conntrack iproute2 iptables", signal);

  const pauseScript = join(tmpDir, "pause");
  writeFileSync(pauseScript, readFileSync(new URL("pause.sh", import.meta.url)), { mode: 0o755 });
  const programsByImageName: Readonly<Record<string, readonly string[]>> = {
    etcd: ETCD_PROGRAMS.map(pathOf),
    pause: [pauseScript],
  };

  for (const image of images) {
    const [name = ""] = basename(image).split(":");
    await build(image, programsByImageName[name] ?? [pathOf(name)]);
  }

  await build(ETCD_IMAGE, ETCD_PROGRAMS.map(pathOf));
  await build(STORAGE_IMAGE, [pathOf("local-path-provisioner")]);
  await docker("save", "--output", join(tmpDir, IMAGE_ARCHIVE_NAME), TOOLS_IMAGE, STORAGE_IMAGE, ...images);
}

/** Builds kind's node image, as yet without the Kubernetes images that get preloaded into it. */
async function buildBareNodeImage(
  { docker, engine, pathOf, signal, tmpDir }: BuildContext,
  version: string,
): Promise<void> {
  const context = join(tmpDir, "node");
  cpSync(NODE_BUILD_CONTEXT, context, { recursive: true });
  writeFileSync(join(context, "files/kind/version"), `${version}\n`);
  mkdirSync(join(context, "programs"));
  for (const name of NODE_PROGRAMS) cpSync(pathOf(name), join(context, "programs", name));

  // Take containerd from Debian trixie, since bookworm's is too old. Keep bookworm's runc: trixie's needs a newer libc.
  const folder = join(tmpDir, "apt");
  mkdirSync(folder);
  const unpackOptions = { release: "trixie", packages: ["containerd"], folder, signal };
  const [containerd] = await unpackPackages(engine.machine, unpackOptions);
  for (const name of ["containerd", "ctr", "containerd-shim-runc-v2"]) {
    cpSync(join(containerd?.folder ?? folder, "usr/bin", name), join(context, "programs", name));
  }

  await docker(...onlineBuildArgs(BARE_NODE_IMAGE, context));
}

/** Starts the bare node image, imports the Kubernetes images into its containerd, and commits it as kind's image. */
async function preloadComponentImages({ docker, engine, tmpDir }: BuildContext): Promise<void> {
  const name = `drillbook-kind-node-${process.pid}`;
  const archive = `/${IMAGE_ARCHIVE_NAME}`;
  const mounts = ["--tmpfs", "/run", "--tmpfs", "/tmp", "--volume", `${join(tmpDir, archive)}:${archive}:ro`];

  try {
    await docker("run", "--detach", "--privileged", "--name", name, ...mounts, BARE_NODE_IMAGE, "containerd");
    await waitForContainerd(engine, name);

    const importFlags = ["--all-platforms", "--no-unpack", "--digests"];
    await docker("exec", name, "ctr", "--namespace=k8s.io", "images", "import", ...importFlags, archive);
    await docker("stop", name);

    const entrypoint = `ENTRYPOINT ["/usr/local/bin/entrypoint", "/sbin/init"]`;
    await docker("commit", "--change", entrypoint, "--change", "CMD []", name, NODE_BASE_IMAGE);
  } finally {
    await dockerCommand(engine, ["rm", "--force", "--volumes", name]);
  }
}

async function waitForContainerd(engine: DockerEngine, container: string): Promise<void> {
  const deadlineMs = performance.now() + CONTAINERD_START_TIMEOUT_MS;

  for (;;) {
    const { error, ok } = await dockerCommand(engine, ["exec", container, "ctr", "version"]);
    if (ok) return;
    if (performance.now() > deadlineMs) throw new DrillError("environment", "images", `containerd: ${error}`);
    await delay(500);
  }
}
