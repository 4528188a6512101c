/** Finds the common mistakes of real restores. What depends on the cluster is a note. */
import { MISTAKES, type MistakeId } from "../../ledger/index.ts";
import type { Command } from "../commands/split.ts";
import { sectionOf, type Passage } from "../passages.ts";
import type { Lint } from "./finding.ts";
import { findMachine } from "./machines.ts";

const FORCE_NEW_CLUSTER = /force.new.cluster/i;
const RESTORE = /\bsnapshot restore\b/;

interface BlockCommand extends Command {
  readonly passage: Passage;
}

/** A command with what surrounds it. */
interface Context extends BlockCommand {
  readonly earlier: readonly BlockCommand[];
  /** The text of the commands before and after it. */
  readonly before: string;
  readonly after: string;
  /** The passage above its block. */
  readonly leadIn: string;
  /** All prose and code below its block. */
  readonly laterText: string;
}

interface Mistake extends Pick<Lint, "level" | "message"> {
  readonly rule: MistakeId;
}

/** Checks each `snapshot restore`, and each `force-new-cluster`. */
export function restoreMistakes(passages: readonly Passage[]): readonly Lint[] {
  const commands = passages.flatMap((passage) => passage.commands.map((command) => ({ ...command, passage })));

  return commands.flatMap((command, index) => {
    const { line, passage, text } = command;
    if (!RESTORE.test(text) && !FORCE_NEW_CLUSTER.test(text)) return [];

    const earlier = commands.slice(0, index);
    const context = {
      ...command,
      earlier,
      before: textOf(earlier),
      after: textOf(commands.slice(index + 1)),
      leadIn: passages[passages.indexOf(passage) - 1]?.text ?? "",
      laterText: textOf(passages.filter((other) => other.line > passage.line)),
    };

    const checks = RESTORE.test(text)
      ? [checkIdentity, checkFiles, checkMembers, checkKubernetes, checkWait]
      : [checkForceNewCluster];
    const mistakes = checks.flatMap((check) => [...check(context)]);
    return mistakes.map(({ level, message, rule }) => {
      const { fix, source } = MISTAKES[rule];
      return { line, rule, level, message: `${message} ${fix} See ${source}` };
    });
  });
}

function textOf(parts: readonly { readonly text: string }[]): string {
  return parts.map(({ text }) => text).join("\n");
}

function note(rule: MistakeId, message: string): Mistake {
  return { rule, level: "note", message };
}

function* checkForceNewCluster({ after, laterText, text }: Context): Iterable<Mistake> {
  const writesFlag = />>|\bsed |\btee /.test(text) && !/\/d\b|false|grep/.test(text);
  const startsEtcd = /start|manifests/.test(`${text}\n${after}`);
  if (!writesFlag || !startsEtcd || FORCE_NEW_CLUSTER.test(after)) return;

  const proseMayRemoveIt = FORCE_NEW_CLUSTER.test(laterText) || /\b(?:flag|revert|undo)\b/i.test(laterText);
  const mayReplaceFile = /\b(?:cp|mv|rm) /.test(after);
  yield {
    rule: "force-new-cluster-kept",
    level: proseMayRemoveIt || mayReplaceFile ? "note" : "error",
    message: "No later command removes force-new-cluster, so the next restart drops all other members.",
  };
}

/** Checks the revision and the membership that the restored member gets. */
function* checkIdentity({ before, earlier, text }: Context): Iterable<Mistake> {
  const saves = earlier.filter((command) => command.text.includes("snapshot save"));
  const isFresh = saves.some(({ passage }) => !/back ?up|nightly/i.test(sectionOf(passage)));
  if (!text.includes("--bump-revision") && !isFresh) {
    yield note("no-revision-bump", "An earlier backup takes the revision back, and open watches miss writes.");
  }

  const mayHaveFlags = /--initial-cluster[= ]|\$\{?\w*(?:FLAGS|ARGS|OPTS)/.test(text);
  if (!mayHaveFlags && !before.includes("ETCD_INITIAL_CLUSTER=")) {
    yield note("no-member-flags", 'The restored member is "default" at http://localhost:2380, alone.');
  }
}

function* checkFiles({ after, before, text }: Context): Iterable<Mistake> {
  const folder = /--data-dir[= ]"?(\/[\w./-]*\w)/.exec(text)?.[1];

  const mayBeEmptied =
    /\b(?:rm|mv|find) .*(?:\/var\/lib\/etcd|\$|\{\{)/.test(before) || before.includes("state=absent");
  if (folder === "/var/lib/etcd" && !mayBeEmptied) {
    yield note(
      "restore-into-live-folder",
      `No command before it empties ${folder}, and the restore refuses a folder that is not empty.`,
    );
  }

  if (folder !== undefined && /\b(?:cp|mv) .*\bdefault\.etcd/.test(after)) {
    const message = `The restore writes to ${folder}, but a later command takes default.etcd, which nothing makes.`;
    yield { rule: "restore-not-used", level: "error", message };
  }

  if (text.includes("--skip-hash-check") && !before.includes("snap/db")) {
    yield note("skip-hash-check", "--skip-hash-check accepts a damaged snapshot.");
  }
}

function* checkMembers(context: Context): Iterable<Mistake> {
  const { after, passage, text } = context;
  const listsSeveral = /--initial-cluster[= ]\S+,/.test(text);
  const titleSaysSeveral = countsSeveralMembers(passage.headings.join(" "));
  const othersJoin = /member add|kubeadm join/.test(after);

  const needsSeveral = listsSeveral || (titleSaysSeveral && !othersJoin);
  if (needsSeveral && !mayRestoreSeveral(context)) {
    yield note(
      "one-member-restored",
      "The cluster has several members, and only one seems to be restored. The others would start empty.",
    );
  }
}

function countsSeveralMembers(title: string): boolean {
  const afterNumbers = title.split(/\b(?:three|five|[35])[ -]/i).slice(1);
  return afterNumbers.some((words) => /^(?:node|member|master|control.plane)s?\b/i.test(words));
}

function mayRestoreSeveral({ after, before, comment, laterText, leadIn, passage, text }: Context): boolean {
  if (RESTORE.test(before) || RESTORE.test(after) || /\b(?:for|ssh) /.test(text)) return true;

  const leadIns = [...passage.items, leadIn, comment, ...passage.headings];
  const saysEach = /\b(?:all|each|every|repeat)\b/i.test(leadIns.join(" ") + laterText.match(/repeat/i)?.[0]);
  return saysEach || findMachine(leadIns)?.includes(",") === true;
}

function* checkKubernetes({ after, before, text }: Context): Iterable<Mistake> {
  const isKubernetes = /\bkube(?:let|ctl|adm)\b|\/etc\/kubernetes/.test([before, text, after].join("\n"));
  if (!isKubernetes) return;

  const untilStart = before + after.split(/\bstart /)[0];
  const movesAllManifests = /manifests\/\*|\b(?:mv|cd) \S*manifests\/?(?![\w/.-])/.test(untilStart);
  if (!movesAllManifests && !untilStart.includes("kube-apiserver")) {
    yield note("api-server-running", "No command stops the API servers, so they keep caches of the old data.");
  }

  if (!text.includes("--bump-revision") && !/start kubelet|\breboot\b/.test(after)) {
    yield note("kubelets-not-restarted", "No command restarts the kubelets, so they start no pods.");
  }
}

function* checkWait({ before }: Context): Iterable<Mistake> {
  const manifestMove = /\bmv .*manifests.*/.exec(before);
  if (manifestMove === null) return;

  const sinceMove = before.slice(manifestMove.index + manifestMove[0].length);
  if (!/\b(?:until|while|wait|wait_for|crictl stop)\b/.test(sinceMove)) {
    yield note(
      "no-wait-for-etcd",
      "The kubelet notices a moved manifest within 20 s, and etcd then needs time to stop.",
    );
  }
}
