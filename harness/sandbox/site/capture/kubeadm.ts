/**
 * Works out kubeadm's configuration from a control plane's static pods. The cluster has that configuration too, but only
 * a kubeconfig opens it, and it lacks what somebody has changed in a manifest.
 */
import { isNode, stringify, type Document } from "yaml";
import { z } from "zod";
import { parseInput, parseYaml } from "../../../core/index.ts";
import { ARGUMENTS } from "../kubeadm.ts";
import { PLACEHOLDER } from "../placeholder.ts";
import { VISIBLE_TEXT, type Answer } from "./answer.ts";
import { COMPONENTS, DEFAULT_VOLUMES, USUAL_VALUES } from "./kubeadm-defaults.ts";
import { setValue } from "./set-value.ts";
import { fillWithheld } from "./withheld.ts";

export const EMPTY_KUBEADM_CONFIGURATION = { apiVersion: "kubeadm.k8s.io/v1beta4", kind: "ClusterConfiguration" };

// An escape of YAML can spell a character that the answer itself may not have.
const text = VISIBLE_TEXT;
const words = z.array(text).default([]);
const CONTAINER = z.object({
  image: text,
  command: words,
  args: words,
  env: z.unknown().optional(),
  volumeMounts: z.array(z.object({ name: text, mountPath: text, readOnly: text.optional() })).default([]),
});
const VOLUME = z.object({
  name: text,
  hostPath: z.object({ path: text, type: text.optional() }).optional(),
});
const POD = z.object({
  spec: z.object({ containers: z.tuple([CONTAINER], z.unknown()), volumes: z.array(VOLUME).default([]) }),
});

type Pod = z.infer<typeof POD>["spec"];

interface Argument {
  readonly name: string;
  readonly value: string;
}

interface ControlPlane {
  /** Undefined if the API server's image has no tag with a version. */
  readonly version: string | undefined;
  /** Where its API server is reached. */
  readonly address: string | undefined;
  readonly dataDir: string | undefined;
  /** Describes each custom setting that the site does not get. */
  readonly dropped: readonly string[];
  /** What each component has besides kubeadm's defaults. */
  readonly extras: readonly {
    readonly path: readonly string[];
    readonly args: readonly Argument[];
    readonly volumes: readonly object[];
  }[];
}

export function manifestOf(pod: string): string {
  return `/etc/kubernetes/manifests/${pod}.yaml`;
}

/** @throws DrillError `usage` if a manifest is missing or is no pod. */
export function controlPlaneOf({ files, name }: Answer): ControlPlane {
  const podOf = (pod: string): Pod => {
    const path = manifestOf(pod);
    const content = fillWithheld(files.find((file) => file.path === path)?.content ?? "");
    return parseInput(`${name}:${path}`, POD, parseYaml(`${name}:${path}`, content).value).spec;
  };
  const flagOf = (pod: string, flag: string): string | undefined =>
    argumentsOf(podOf(pod)).findLast((argument) => argument.name === flag)?.value;

  const extras = COMPONENTS.map(({ derivedFlags, fixedFlags, path, pod }) => {
    const spec = podOf(pod);
    const isDefault = (flag: Argument): boolean =>
      derivedFlags.includes(flag.name) || fixedFlags.includes(`${flag.name}=${flag.value}`);

    return { path, args: argumentsOf(spec).filter((flag) => !isDefault(flag)), volumes: extraVolumesOf(spec) };
  });

  return {
    version: /:v(\d+\.\d+\.\d+)/.exec(podOf("kube-apiserver").containers[0].image)?.[1],
    address: flagOf("kube-apiserver", "advertise-address"),
    dataDir: hostPathOf(podOf("etcd"), flagOf("etcd", "data-dir")),
    dropped: COMPONENTS.flatMap(({ derivedFlags, pod }) => [...droppedSettingsOf(pod, podOf(pod), derivedFlags)]),
    extras,
  };
}

function* droppedSettingsOf(pod: string, spec: Pod, derivedFlags: readonly string[]): Generator<string> {
  for (const { name, value } of argumentsOf(spec)) {
    if (derivedFlags.includes(name) && USUAL_VALUES[name]?.test(value) === false) yield `${pod}: --${name}=${value}`;
  }

  if (spec.containers[0].env !== undefined) yield `${pod}: its environment variables`;
  if (pod === "etcd" && extraVolumesOf(spec).length > 0) yield `${pod}: its additional volumes`;
}

/** Sets what the manifests show, and keeps all other fields. */
export function updateKubeadmConfiguration(document: Document, { dataDir, extras }: ControlPlane): void {
  const hasArgumentMaps = document.get("apiVersion") === "kubeadm.k8s.io/v1beta3";
  setValue(document, ["etcd", "local", "dataDir"], dataDir);

  for (const { args: capturedArgs, path, volumes } of extras) {
    const args = withAnswers(capturedArgs, document.getIn([...path, "extraArgs"]));
    const extraArgs = hasArgumentMaps ? Object.fromEntries(args.map(({ name, value }) => [name, value])) : args;
    setValue(document, [...path, "extraArgs"], args.length > 0 ? extraArgs : undefined);

    // kubeadm has no such field for etcd.
    if (path[0] !== "etcd") setValue(document, [...path, "extraVolumes"], volumes.length > 0 ? volumes : undefined);
  }
}

/** Gives each withheld flag the value that it has in the site. */
function withAnswers(args: readonly Argument[], extraArgs: unknown): readonly Argument[] {
  // A site's scalars are strings, also an answer such as `30` without quotes.
  const { value } = parseYaml("extraArgs", isNode(extraArgs) ? stringify(extraArgs) : "");
  const inSite = ARGUMENTS.safeParse(value).data ?? [];

  return args.map((flag, index) => {
    if (flag.value !== PLACEHOLDER) return flag;

    // A flag such as --oidc-required-claim may be repeated.
    const repetition = args.slice(0, index).filter(({ name }) => name === flag.name).length;
    return inSite.filter(({ name }) => name === flag.name)[repetition] ?? flag;
  });
}

/** Sorted by name, as kubeadm does. */
function argumentsOf({ containers: [{ args, command }] }: Pod): readonly Argument[] {
  const flags = [...command, ...args].flatMap((word) => {
    const [, name, value = "true"] = /^--([\w-]+)(?:=(.*))?$/s.exec(word) ?? [];
    return name === undefined ? [] : { name, value };
  });
  return flags.toSorted((a, b) => a.name.localeCompare(b.name, "en"));
}

function extraVolumesOf({ containers: [{ volumeMounts }], volumes }: Pod): readonly object[] {
  return volumeMounts.flatMap(({ mountPath, name, readOnly }) => {
    const hostPath = volumes.find((volume) => volume.name === name)?.hostPath;
    if (hostPath === undefined || DEFAULT_VOLUMES.has(name)) return [];

    return {
      name,
      hostPath: hostPath.path,
      mountPath,
      ...(readOnly === "true" && { readOnly: true }),
      ...(hostPath.type && { pathType: hostPath.type }),
    };
  });
}

/** A restore often points the volume at a new folder, and leaves the path in the container as it is. */
function hostPathOf({ containers: [{ volumeMounts }], volumes }: Pod, path: string | undefined): string | undefined {
  const mount = volumeMounts.find(({ mountPath }) => mountPath === path);
  return volumes.find(({ name }) => name === mount?.name)?.hostPath?.path ?? path;
}
