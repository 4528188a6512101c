/** Guesses from a runbook's text which platform and which disaster it is for. */

/** The platforms that `init` can write a drill for. */
export const PLATFORMS = ["etcd", "kind", "microk8s", "rke"] as const;
/** The disasters that `init` can write a drill for. */
export const FAULTS = ["restore", "quorum-loss", "one-member", "full-quota"] as const;

const OWN_PLATFORM = "Describe it as a platform of your own (docs/how-to/add-a-platform.md)";

/** Says why no drill can be written for the file, and what can be done. With a chosen platform, only its form counts. */
export function whyNotDrillable(file: string, text: string, hasPlatform: boolean): string | undefined {
  const forms = [
    [file.endsWith(".rst"), "is reStructuredText, not Markdown. Convert it: pandoc --from rst --to gfm."],
    [file.endsWith(".adoc"), "is AsciiDoc, not Markdown. Convert it to Markdown."],
  ] as const;
  const platforms = [
    [/\btalosctl /.test(text), "is for Talos, which cannot be drilled: its machines have no shell."],
    [/\bk3s[ .]|\/k3s\b|\bk3s$/m.test(text), `is for k3s, which Drillbook does not have. ${OWN_PLATFORM}.`],
    [/\brke2[ -]/.test(text), `is for RKE2, which Drillbook does not have. ${OWN_PLATFORM}.`],
    [
      /cluster-(?:restore|backup)\.sh|openshift-etcd/.test(text),
      "is for OpenShift, which cannot be drilled. For a hosted control plane, see hypershift().",
    ],
  ] as const;
  return [...forms, ...(hasPlatform ? [] : platforms)].find(([isSo]) => isSo)?.[1];
}

/** A guess, and the words of the runbook that led to it. */
interface Guess<Name> {
  readonly name: Name;
  readonly reason: string;
}

/** Guesses the platform and the disaster. The first sign that the text has decides. */
export function detect(text: string): {
  readonly platform: Guess<(typeof PLATFORMS)[number]>;
  readonly fault: Guess<(typeof FAULTS)[number]>;
} {
  const first = <Name>(fallback: Name, signs: readonly (readonly [Name, RegExp])[]): Guess<Name> => {
    const [name = fallback, sign] = signs.find(([, pattern]) => pattern.test(text)) ?? [];
    return {
      name,
      reason:
        sign === undefined ? "nothing in the runbook says otherwise" : `the runbook has "${sign.exec(text)?.[0]}"`,
    };
  };
  // Prose also mentions what not to do, and what other programs do.
  const code = text.replaceAll(/(?<!`)`[^`\n]+`(?!`)/g, "");
  return {
    platform: first("etcd", [
      ["microk8s", /\bmicrok8s[ .]/],
      ["etcd", /\bsystemctl (?:start|stop|restart) etcd(?![\w-])|\bservice etcd \w+|\bname: etcd\b/],
      ["kind", /\/etc\/kubernetes\/manifests|\bkubeadm /],
      ["rke", /\brke (?:up|etcd)|\bdocker (?:stop|start|exec) etcd\b/],
    ] as const),
    fault: first<(typeof FAULTS)[number]>("quorum-loss", [
      [
        "quorum-loss",
        /force.new.cluster/i.test(code) || !code.includes("snapshot restore") ? /force.new.cluster/i : /(?!)/,
      ],
      // A snapshot that the recovery itself takes comes from a member that is left.
      [
        /^#.*\b(?:back ?up|nightly|snapshotting)/im.test(text) || !code.includes("snapshot save")
          ? "restore"
          : "quorum-loss",
        /snapshot restore/,
      ],
      ["one-member", /member remove/],
      ["full-quota", /NOSPACE|alarm disarm|database space exceeded/],
    ]),
  };
}
