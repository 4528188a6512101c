/** Recognizes the commands of products for which Drillbook has no platform. */
import { docsPath, type Diagnostic } from "../../core/index.ts";
import type { Code } from "../code/code.ts";
import { actingCommandsOf } from "../code/outline.ts";
import { withoutMessages } from "../commands/messages.ts";
import type { Block } from "../markdown/blocks.ts";

const OWN_PLATFORM = `You can add a custom platform for it (${docsPath("how-to/add-a-platform.md")}).`;

const PRODUCTS = [
  {
    name: "k3s",
    pattern: /(?:^|[\s/=])k3s(?:\.service|-killall\.sh)?(?=["']?(?:\s|$))|\/rancher\/k3s\b/,
    advice: OWN_PLATFORM,
  },
  { name: "RKE2", pattern: /\brke2(?: |-server(?![\w-])|-killall)|\/rancher\/rke2\b/, advice: OWN_PLATFORM },
  { name: "k0s", pattern: /\bk0s(?:ctl|controller)?(?: |$)/, advice: OWN_PLATFORM },
  { name: "Talos", pattern: /\btalosctl /, advice: "Its machines have no shell." },
  {
    name: "OpenShift",
    pattern: /\/usr\/local\/bin\/cluster-(?:restore|backup)\.sh|openshift-etcd/,
    advice: "For a hosted control plane, see hypershift().",
  },
] as const;

interface RunbookContent {
  readonly file: string;
  /** Empty for a script, a playbook or a function. */
  readonly blocks: readonly Block[];
  /** Undefined for Markdown. */
  readonly code: Code | undefined;
}

/** Names the first command that belongs to such a product. Undefined if there is none. */
export function whyNotDrillable({ blocks, code, file }: RunbookContent): Diagnostic | undefined {
  const commands = code === undefined ? blocks.flatMap((block) => block.commands) : actingCommandsOf(code);

  for (const { line, text } of commands) {
    const withoutComments = withoutMessages(text).replaceAll(/[ \t]#.*/g, "");
    const product = PRODUCTS.find(({ pattern }) => pattern.test(withoutComments));
    if (product === undefined) continue;

    const message = `This runbook uses ${product.name}, which cannot be drilled.`;
    const fix = `${product.advice} If the runbook is for a different platform, run init with --platform.`;
    return { rule: "other-platform", severity: "question", file, line, subject: product.name, message, fix };
  }
  return undefined;
}
