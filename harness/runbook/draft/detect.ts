/** Guesses from a runbook's text which platform and which disaster it is for. */

/** The platforms that `init` can write a drill for. */
export const PLATFORMS = ["etcd", "kind", "microk8s", "rke"] as const;
/** The disasters that `init` can write a drill for. */
export const FAULTS = ["restore", "quorum-loss", "one-member", "full-quota"] as const;

export type PlatformName = (typeof PLATFORMS)[number];
export type FaultName = (typeof FAULTS)[number];

const OWN_PLATFORM = "Describe it as a platform of your own (docs/how-to/add-a-platform.md)";

/** Says why no drill can be written for the file, and what can be done. With a chosen platform, only its form counts. */
export function whyNotDrillable(file: string, text: string, hasPlatform: boolean): string | undefined {
  if (file.endsWith(".rst")) return "is reStructuredText, not Markdown. Convert it: pandoc --from rst --to gfm.";
  if (file.endsWith(".adoc")) return "is AsciiDoc, not Markdown. Convert it to Markdown.";
  if (hasPlatform) return undefined;

  if (/\btalosctl /.test(text)) return "is for Talos, which cannot be drilled: its machines have no shell.";
  if (/\bk3s[ .]|\/k3s\b|\bk3s$/m.test(text)) return `is for k3s, which Drillbook does not have. ${OWN_PLATFORM}.`;
  if (/\brke2[ -]/.test(text)) return `is for RKE2, which Drillbook does not have. ${OWN_PLATFORM}.`;
  if (/cluster-(?:restore|backup)\.sh|openshift-etcd/.test(text)) {
    return "is for OpenShift, which cannot be drilled. For a hosted control plane, see hypershift().";
  }
  return undefined;
}

/** A guess, and the words of the runbook that led to it. */
interface Guess<Name> {
  readonly name: Name;
  readonly reason: string;
}

/** Words of a runbook that speak for a platform or a disaster. */
interface Sign<Name> {
  readonly name: Name;
  readonly pattern: RegExp;
}

const PLATFORM_SIGNS: readonly Sign<PlatformName>[] = [
  { name: "microk8s", pattern: /\bmicrok8s[ .]/ },
  { name: "etcd", pattern: /\bsystemctl (?:start|stop|restart) etcd(?![\w-])/ },
  { name: "etcd", pattern: /\bservice etcd \w+|\bname: etcd\b/ },
  { name: "kind", pattern: /\/etc\/kubernetes\/manifests|\bkubeadm / },
  { name: "rke", pattern: /\brke (?:up|etcd)|\bdocker (?:stop|start|exec) etcd\b/ },
];

const FORCE_NEW_CLUSTER = /force.new.cluster/i;

/** Guesses the platform and the disaster. The first sign that the text has decides. */
export function detect(text: string): { readonly platform: Guess<PlatformName>; readonly fault: Guess<FaultName> } {
  return { platform: guess(text, PLATFORM_SIGNS, "etcd"), fault: guess(text, faultSignsFor(text), "quorum-loss") };
}

function faultSignsFor(text: string): readonly Sign<FaultName>[] {
  // Prose also mentions what not to do, and what other programs do.
  const code = text.replaceAll(/(?<!`)`[^`\n]+`(?!`)/g, "");

  // A snapshot that the recovery itself takes comes from a member that is left.
  const hasBackupSection = /^#.*\b(?:back ?up|nightly|snapshotting)/im.test(text);
  const savesInRecovery = code.includes("snapshot save") && !hasBackupSection;
  const signs: Sign<FaultName>[] = [
    { name: savesInRecovery ? "quorum-loss" : "restore", pattern: /snapshot restore/ },
    { name: "one-member", pattern: /member remove/ },
    { name: "full-quota", pattern: /NOSPACE|alarm disarm|database space exceeded/ },
  ];

  const onlyRestores = code.includes("snapshot restore") && !FORCE_NEW_CLUSTER.test(code);
  return onlyRestores ? signs : [{ name: "quorum-loss", pattern: FORCE_NEW_CLUSTER }, ...signs];
}

function guess<Name>(text: string, signs: readonly Sign<Name>[], fallback: Name): Guess<Name> {
  for (const { name, pattern } of signs) {
    const words = pattern.exec(text)?.[0];
    if (words !== undefined) return { name, reason: `the runbook has "${words}"` };
  }
  return { name: fallback, reason: "nothing in the runbook says otherwise" };
}
