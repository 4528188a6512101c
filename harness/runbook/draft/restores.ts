/** Finds the common mistakes of real restores. What depends on the cluster is a note. */
import { MISTAKES, type MistakeId } from "../../ledger/index.ts";
import { sectionOf, type Passage } from "../passages.ts";
import type { Lint } from "./lint.ts";
import { findMachine } from "./machines.ts";

const SEVERAL_MEMBERS = /\b(?:three|five|[35])[ -](?:nodes?|members?|masters?|control.planes?)\b/i;

/** Checks each `snapshot restore`, and each `force-new-cluster`. */
export function restoreMistakes(passages: readonly Passage[]): readonly Lint[] {
  const commands = passages.flatMap((passage) => passage.commands.map((command) => ({ ...command, passage })));
  const textOf = (list: readonly { readonly text: string }[]): string => list.map(({ text }) => text).join("\n");
  const restores = commands.filter(({ text }) => /\bsnapshot restore\b/.test(text));
  return commands.flatMap((command, index): readonly Lint[] => {
    const { line, passage, text } = command;
    const [before, after] = [textOf(commands.slice(0, index)), textOf(commands.slice(index + 1))];
    const finding = (isSo: boolean, rule: MistakeId, level: Lint["level"], message: string): readonly Lint[] =>
      isSo ? [{ line, rule, level, message: `${message} ${MISTAKES[rule].fix} See ${MISTAKES[rule].source}` }] : [];
    const laterText = textOf(passages.filter((other) => other.line > passage.line));
    const forced = finding(
      /force.new.cluster/i.test(text) &&
        /^(?!.*(?:\/d\b|false|grep)).*(?:>>|\bsed |\btee )/s.test(text) &&
        /start|manifests/.test(`${text}\n${after}`) &&
        !/force.new.cluster/i.test(after),
      "force-new-cluster-kept",
      /force.new.cluster|\b(?:flag|revert|undo)\b/i.test(laterText) || /\b(?:cp|mv|rm) /.test(after) ? "note" : "error",
      "No later command removes force-new-cluster, so the next restart drops all other members.",
    );
    if (!restores.includes(command)) return forced;
    const folder = /--data-dir[= ]"?(\/[\w./-]*\w)/.exec(text)?.[1];
    const isLiveFolder =
      folder === "/var/lib/etcd" && !/\b(?:rm|mv|find) [^\n]*(?:\/var\/lib\/etcd|\$|\{\{)|state=absent/.test(before);
    const isFresh = commands
      .slice(0, index)
      .some((other) => /snapshot save/.test(other.text) && !/back ?up|nightly/i.test(sectionOf(other.passage)));
    const leadIns = [
      ...passage.items,
      passages[passages.indexOf(passage) - 1]?.text ?? "",
      command.comment,
      ...passage.headings,
    ];
    const movesManifest = /\bmv [^\n]*manifests[^\n]*/.exec(before);
    const afterMove = before.slice((movesManifest?.index ?? 0) + (movesManifest?.[0].length ?? 0));
    const isKubernetes = /\bkube(?:let|ctl|adm)\b|\/etc\/kubernetes/.test(textOf(commands));
    return [
      ...finding(
        !text.includes("--bump-revision") && !isFresh,
        "no-revision-bump",
        "note",
        "An earlier backup takes the revision back, and open watches miss writes.",
      ),
      ...finding(
        !/--initial-cluster[= ]|\$\{?\w*(?:FLAGS|ARGS|OPTS)/.test(text) && !/ETCD_INITIAL_CLUSTER=/.test(before),
        "no-member-flags",
        "note",
        'The restored member is "default" at http://localhost:2380, alone.',
      ),
      ...finding(
        isLiveFolder,
        "restore-into-live-folder",
        "note",
        `No command before it empties ${folder}, and the restore refuses a folder that is not empty.`,
      ),
      ...finding(
        folder !== undefined && /\b(?:cp|mv) [^\n]*\bdefault\.etcd/.test(after),
        "restore-not-used",
        "error",
        `The restore writes to ${folder}, but a later command takes default.etcd, which nothing makes.`,
      ),
      ...finding(
        text.includes("--skip-hash-check") && !before.includes("snap/db"),
        "skip-hash-check",
        "note",
        "--skip-hash-check accepts a damaged snapshot.",
      ),
      ...finding(
        restores.length === 1 &&
          (/--initial-cluster[= ]\S+,/.test(text) ||
            (SEVERAL_MEMBERS.test(passage.headings.join(" ")) && !/member add|kubeadm join/.test(after))) &&
          !/\b(?:for|ssh) /.test(text) &&
          !/\b(?:all|each|every|repeat)\b/i.test(leadIns.join(" ") + laterText.match(/repeat/i)?.[0]) &&
          findMachine(leadIns)?.includes(",") !== true,
        "one-member-restored",
        "note",
        "The cluster has several members, and only one seems to be restored. The others would start empty.",
      ),
      ...finding(
        isKubernetes &&
          !/kube-apiserver|manifests\/\*|\b(?:mv|cd) \S*manifests\/?(?![\w/.-])/.test(
            before + after.split(/\bstart /)[0],
          ),
        "api-server-running",
        "note",
        "No command stops the API servers, so they keep caches of the old data.",
      ),
      ...finding(
        isKubernetes && !text.includes("--bump-revision") && !/(?:re)?start kubelet|\breboot\b/.test(after),
        "kubelets-not-restarted",
        "note",
        "No command restarts the kubelets, so they start no pods.",
      ),
      ...finding(
        movesManifest !== null && !/\b(?:until|while|wait|wait_for|crictl stop)\b/.test(afterMove),
        "no-wait-for-etcd",
        "note",
        "The kubelet notices a moved manifest within 20 s, and etcd then needs time to stop.",
      ),
    ];
  });
}
