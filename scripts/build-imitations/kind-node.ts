/**
 * Builds an imitation of kind's node image from Debian packages and Go modules. Like
 * `kind build node-image`, it preloads the component images into the node's containerd.
 */
import { cpSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { DrillError } from "../../harness/core/index.ts";
import { dockerCommand, imitationOf, type DockerEngine } from "../../harness/sandbox/programs/docker.ts";
import { etcdOfKubeadm, outputOf, runCommand } from "../../harness/sandbox/programs/index.ts";
import { officialNodeImage } from "../../harness/sandbox/programs/kind-versions.ts";
import { resolveGroup, resolvePrograms } from "../../harness/sandbox/programs/resolve.ts";
import {
  buildOnDebian,
  buildProgramImage,
  buildToolsImage,
  docker,
  DOCKERFILES_DIR,
  ETCD_PROGRAMS,
  type BuildContext,
} from "./build-steps.ts";
import { CONTAINERD_PROGRAMS, NODE_PINS_DIR, NODE_PROGRAM_GROUPS } from "./programs.ts";

/** What kind 0.33's node images hold besides kubeadm's components (pkg/build/nodeimage). */
const KIND_OWN_IMAGES = {
  pause: "registry.k8s.io/pause:3.10",
  network: "docker.io/kindest/kindnetd:v20260820-69b56db7",
  storage: "docker.io/kindest/local-path-provisioner:v20260820-69b56db7",
  helper: "docker.io/kindest/local-path-helper:v20260131-7181c60a",
} as const;

const BARE_NODE_IMAGE = imitationOf("kindest/base:latest");
const IMAGE_ARCHIVE_NAME = "images.tar";

const KUBERNETES_COMPONENTS = ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy"];
const KUBERNETES_PROGRAMS = ["kubelet", "kubeadm", "kubectl"];

const CONTAINERD_START_TIMEOUT_MS = 60_000;

/** What goes into the node image of one version of Kubernetes. */
interface NodeParts {
  /** The whole version, without a leading `v`. */
  readonly version: string;
  /** The official names of the images that the node holds. */
  readonly images: readonly string[];
  readonly pathOf: (program: string) => string;
}

/** @param version of Kubernetes, such as `1.34`. */
export async function buildKindNode(build: BuildContext, tag: string, version: string): Promise<void> {
  const parts = await obtainNodeParts(build, version);

  build.progress("making the images of Kubernetes' components and of the node (1 to 2 minutes)");
  await saveComponentImages(build, parts);
  await buildBareNodeImage(build, parts);

  await preloadComponentImages(build, parts.images, tag);
  await docker(build, "tag", tag, imitationOf(officialNodeImage(parts.version)));
}

async function obtainNodeParts(build: BuildContext, kubernetes: string): Promise<NodeParts> {
  const { engine, signal } = build;
  const names = [...KUBERNETES_COMPONENTS, ...KUBERNETES_PROGRAMS, ...ETCD_PROGRAMS, "crictl"];
  const versions = { kubernetes, etcd: etcdOfKubeadm(kubernetes) };
  const programs = [...(await resolvePrograms(names, { ...build, versions }))];

  const host = { ...engine.machine, pinsDir: NODE_PINS_DIR };
  for (const group of NODE_PROGRAM_GROUPS) programs.push(...(await resolveGroup(group, host, build)));

  const programOf = (name: string) => programs.find((program) => program.name === name);
  const pathOf = (name: string): string => programOf(name)?.path ?? name;
  const version = programOf("kubeadm")?.version ?? kubernetes;

  const args = ["config", "images", "list", `--kubernetes-version=v${version}`];
  const listing = await runCommand(engine.machine, pathOf("kubeadm"), args, { signal });
  const kubeadmImages = outputOf("kubeadm config images list", listing).split("\n");

  // kind replaces kubeadm's pause image with its own.
  const images = [
    ...kubeadmImages.filter((image) => componentOf(image) !== "pause"),
    ...Object.values(KIND_OWN_IMAGES),
  ];
  return { version, images, pathOf };
}

/** Returns `etcd` for `registry.k8s.io/etcd:3.7.0-0`. */
function componentOf(image: string): string {
  return basename(image).split(":")[0] ?? "";
}

/** Builds the images that the node holds, and saves them as one archive. */
async function saveComponentImages(build: BuildContext, parts: NodeParts): Promise<void> {
  await buildToolsImage(build);
  for (const image of parts.images) await buildComponentImage(build, image, parts);

  await docker(build, "save", "--output", join(build.tmpDir, IMAGE_ARCHIVE_NAME), ...parts.images.map(imitationOf));
}

async function buildComponentImage(build: BuildContext, image: string, { pathOf }: NodeParts): Promise<void> {
  const component = componentOf(image);
  const tag = imitationOf(image);

  switch (component) {
    case "pause":
      return buildOnDebian(build, tag, "pause");
    case "kindnetd":
    case "local-path-helper":
      return buildOnDebian(build, tag, "node-tools");
    case "coredns":
      return buildProgramImage(build, tag, { programs: [pathOf(component)], hasEntrypoint: true });
    case "etcd":
      return buildProgramImage(build, tag, { programs: ETCD_PROGRAMS.map(pathOf) });
    default:
      return buildProgramImage(build, tag, { programs: [pathOf(component)], hasShell: component === "kube-proxy" });
  }
}

/** Builds kind's node image, as yet without the Kubernetes images that get preloaded into it. */
async function buildBareNodeImage(build: BuildContext, { pathOf, version }: NodeParts): Promise<void> {
  const context = join(build.tmpDir, "node");
  cpSync(join(DOCKERFILES_DIR, "kind-base"), context, { recursive: true });

  const root = join(context, "files");
  writeFileSync(join(root, "kind/version"), `v${version}`);
  for (const name of KUBERNETES_PROGRAMS) cpSync(pathOf(name), join(root, "usr/bin", name));
  for (const name of [...CONTAINERD_PROGRAMS, "crictl"]) cpSync(pathOf(name), join(root, "usr/local/bin", name));

  const flags = Object.entries(KIND_OWN_IMAGES).map(
    ([role, image]) => `--build-arg=${role.toUpperCase()}_IMAGE=${image}`,
  );
  await buildOnDebian(build, BARE_NODE_IMAGE, context, ...flags);
}

/** Starts the bare node image, imports the Kubernetes images into its containerd, and commits it as `tag`. */
async function preloadComponentImages(build: BuildContext, images: readonly string[], tag: string): Promise<void> {
  const { engine, tmpDir } = build;
  const name = `drillbook-kind-node-${process.pid}`;
  const archive = `/${IMAGE_ARCHIVE_NAME}`;
  const mounts = ["--tmpfs", "/run", "--tmpfs", "/tmp", "--volume", `${join(tmpDir, archive)}:${archive}:ro`];

  try {
    await docker(build, "run", "--detach", "--privileged", "--name", name, ...mounts, BARE_NODE_IMAGE, "containerd");
    await waitForContainerd(engine, name);

    const ctrImages = async (...args: string[]) =>
      docker(build, "exec", name, "ctr", "--namespace=k8s.io", "images", ...args);
    await ctrImages("import", "--all-platforms", "--no-unpack", "--digests", archive);

    // Only inside a node does an imitation get the official name.
    for (const image of images) {
      await ctrImages("tag", `docker.io/${imitationOf(image)}`, image);
      await ctrImages("remove", `docker.io/${imitationOf(image)}`);
    }

    await docker(build, "stop", name);

    const entrypoint = `ENTRYPOINT ["/usr/local/bin/entrypoint", "/sbin/init"]`;
    await docker(build, "commit", "--change", entrypoint, "--change", "CMD []", name, tag);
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
