/** Proposes the platform of a runbook, and the number of its control planes. */
import { docsPath, type Diagnostic } from "../../core/index.ts";
import { usesSnapshot } from "../commands/snapshots.ts";
import { weigh, type DraftClue, type Outline, type Proposal } from "./evidence.ts";
import type { NumberedText } from "./numbered-text.ts";
import { findApplicationLine } from "./propose-application.ts";

const OWN_PLATFORM = `You can add a custom platform for it (${docsPath("how-to/add-a-platform.md")}).`;

/** What Drillbook has no platform for, with what can be done. */
const UNDRILLABLE = new Map([
  ["k3s", OWN_PLATFORM],
  ["RKE2", OWN_PLATFORM],
  ["k0s", OWN_PLATFORM],
  ["a Helm chart", OWN_PLATFORM],
  ["Docker Compose", OWN_PLATFORM],
  ["Talos", "Its machines have no shell."],
  ["OpenShift", "For a hosted control plane, see hypershift()."],
]);

type Signs = Readonly<Record<string, readonly RegExp[]>>;

/** Programs and paths of one product. Its runbooks also have those of what it is built on. */
const PRODUCT_SIGNS: Signs = {
  k3s: [/(?:^|[\s/=])k3s(?:\.service|-killall\.sh)?(?=["']?(?:\s|$))/, /\/rancher\/k3s\b/],
  RKE2: [/\brke2(?: |-server(?![\w-])|-killall)/, /\/rancher\/rke2\b/],
  k0s: [/\bk0s(?:ctl|controller)?(?: |$)/],
  Talos: [/\btalosctl /],
  OpenShift: [/\/usr\/local\/bin\/cluster-(?:restore|backup)\.sh|openshift-etcd/],
  microk8s: [/\bmicrok8s[ ./]/],
  rke: [/\brke (?:up|etcd|remove|cert)\b|\/opt\/rke\b|\brke-tools\b/],
  hypershift: [/\bhostedclusters?\b/],
  druid: [/\bdruid\.gardener\.cloud\b/],
};

/** Commands that start, stop or deploy etcd itself. */
const MEMBER_SIGNS: Signs = {
  etcd: [
    /\bsystemctl (?:--\S+ )*(?:start|stop|restart) etcd(?![\w-])/,
    /\bservice etcd (?:start|stop|restart)/,
    /^(?:service|systemd\w*) .*\bname=etcd(?![\w-])/,
  ],
  kind: [/\/etc\/kubernetes\/manifests\/\S*\betcd\b\S*\.ya?ml/],
  "a Helm chart": [/\bhelm [^]*[ /-]etcd(?![\w-])/, /\bbitnami\/etcd\b(?!:)/],
  "Docker Compose": [/\b(?:docker|podman)[ _-]compose/],
};

/** `container` is no platform. It keeps a weak sign from deciding. */
const WEAK_SIGNS: Signs = {
  etcd: [/^(?:sudo )?etcd\s+(?:\\\s+)?--(?!version)/, /\/etc\/(?:default\/|ssl\/)?etcd[/.\s]/, /\betcd\.service\b/],
  kind: [/\/etc\/kubernetes\/manifests/, /\bkubeadm /],
  container: [
    /\b(?:kubectl|oc) (?!.*kube-system).*\b(?:exec|rsh)\b/,
    /\b(?:docker|podman) (?:stop|start|restart|exec) .*etcd/,
    /\b(?:statefulsets?|sts)\b.*etcd/,
  ],
};

const PROSE_SIGNS: Signs = {
  etcd: [/\bsystemctl (?:start|stop|restart) etcd(?![\w-])/],
  kind: [/\bkubeadm\b/i, /\betcd\S* static pod/i, /\/etc\/kubernetes\/manifests\/etcd/],
  microk8s: [/\bmicrok8s\b/i],
  hypershift: [/\bhypershift\b/i],
  rke: [/\bRKE1?\b/],
};

/** Only a title refuses. Other prose may say what the team has moved away from. */
const TITLE_SIGNS: Signs = {
  ...PROSE_SIGNS,
  k3s: [/\bk3s\b/i],
  RKE2: [/\brke2\b/i],
  Talos: [/\btalos\b/i],
  "a Helm chart": [/\b(?:helm|etcd) chart\b/i],
  "Docker Compose": [/\bdocker[ -]compose\b/i],
};

function cluesIn(texts: readonly NumberedText[], signs: Signs): readonly DraftClue<string>[] {
  return texts.flatMap(({ line, text }) => {
    const matching = Object.entries(signs).filter(([, patterns]) => patterns.some((pattern) => pattern.test(text)));
    return matching.map(([value]) => ({ value, line }));
  });
}

/** The value may be something that Drillbook has no platform for. */
export function proposePlatform(outline: Outline): Proposal<string> {
  const { commands, lines, titles } = outline;

  // A runbook that uses only the Kubernetes API runs on kind, whichever distribution its title names.
  const applicationLine = findApplicationLine(outline);
  const ofApplication = applicationLine === undefined ? [] : [{ value: "kind", line: applicationLine }];

  const proposal = weigh(
    cluesIn(commands, PRODUCT_SIGNS),
    // These have the same rank, because one page may restore an application both on Docker Compose and on Kubernetes.
    [...cluesIn(commands, MEMBER_SIGNS), ...ofApplication],
    cluesIn(titles, TITLE_SIGNS),
    cluesIn(commands, WEAK_SIGNS),
    cluesIn(lines, PROSE_SIGNS),
  );

  // On kind, etcd runs on the control planes.
  const external = lines.find(({ text }) => /\bexternal etcd\b/i.test(text));
  return proposal.value === "kind" && external !== undefined ? { lines: [...proposal.lines, external.line] } : proposal;
}

/** Says that the runbook uses something that cannot be drilled, as `FILE:LINE: message`. */
export function whyNotDrillable(file: string, outline: Outline): Diagnostic | undefined {
  const { lines, value = "" } = proposePlatform(outline);
  const advice = UNDRILLABLE.get(value);
  if (advice === undefined) return undefined;

  const message = `This runbook uses ${value}, which cannot be drilled.`;
  const fix = `${advice} If the runbook is for a different platform, run init with --platform.`;
  return { rule: "other-platform", severity: "question", file, line: lines[0] ?? 1, subject: value, message, fix };
}

const SIZE_SIGNS: Signs = {
  1: [
    /\b(?:single|only|sole)[ -](?:control.plane|master|CP)\b/i,
    /\b(?:has|have|with) one (?:control.plane|master)\b/i,
  ],
  3: [
    /\b(?:three|3)[ -](?:control.plane|master|member)/i,
    /\b(?:all|each|every|other) (?:the )?(?:control.plane|master)s\b/i,
    /\b(?:on|for) (?:all|each|every) (?:control.plane|master)\b/i,
    /\bHA (?:cluster|control.plane)|\bmulti.master/i,
  ],
};
const PEER_SIGNS: Signs = { 3: [/--initial-cluster[= ]\S+,|\bmember (?:add|remove)\b/, /\bjoin\b[^]*--control-plane/] };

export function proposeControlPlanes(outline: Outline): Proposal<string> {
  const { commands, lines } = outline;
  const restores = commands.filter(({ text }) => usesSnapshot("restore", text));
  const ofOneMember = cluesIn(restores, {
    1: [/--initial-cluster[= ][^,\n]*=https[^,\n]*$/m, /--initial-cluster=\S+=\$/],
  });

  // An application's restore is the same with any number, and one is quickest.
  const applicationLine = findApplicationLine(outline);
  const ofApplication = applicationLine === undefined ? [] : [{ value: "1", line: applicationLine }];

  return weigh([...cluesIn(lines, SIZE_SIGNS), ...cluesIn(commands, PEER_SIGNS)], ofOneMember, ofApplication);
}
