/** Checks where a call expects etcd's data and settings. */
import { wordsOf } from "../commands/calls.ts";
import { withoutComments } from "../commands/lines.ts";
import { programOf, redirectedFilesOf, type ProgramCall } from "../commands/list-calls.ts";
import { createsPath, dataDirsIn } from "../commands/mentions.ts";
import { severityOf, type RuleContext, type Hits } from "./rule.ts";

/** Appending to a missing file succeeds, and no member reads the result. */
export function* checkAppends(call: ProgramCall, { calls, env: { files = [], inventory } }: RuleContext): Hits {
  const appended = programOf(call) === "tee" ? call.words : redirectedFilesOf(call);
  if (inventory?.origin === "site") return;

  for (const subject of appended.filter((path) => /^\/etc\/[\w/.-]*etcd[\w.-]*$/.test(path))) {
    if (files.includes(subject) || calls.some(({ text }) => createsPath(text, subject))) continue;

    const message = `The drill's machines have no ${subject}.`;
    yield { rule: "unknown-file", severity: severityOf(call.isCertain), subject, message };
  }
}

export function* checkSettings(call: ProgramCall, { env: { dataDir, member }, text }: RuleContext): Hits {
  const severity = severityOf(call.isCertain);
  const content = withoutComments(`${call.text}\n${call.data}`);

  const subject = dataDirsIn(content).find((path) => path !== dataDir);
  const isShared = Object.values(member?.pathsByNode ?? {}).every((paths) => paths.dataDir === dataDir);
  if (subject !== undefined && dataDir !== undefined && isShared && !dataDirsIn(text).includes(dataDir)) {
    const message = `The members keep their data in ${dataDir}, not in ${subject}.`;
    yield { rule: "other-data-dir", severity, subject, message };
  }

  if (!content.includes("etcd.conf.yml")) return;

  // In `echo ETCD_NAME=a | tee FILE`, another call has the variable.
  const parent = call.parents.at(-1);
  const piped = parent?.type === "Pipeline" ? parent.commands.filter((part) => part.type === "Command") : [];
  if ([content, ...piped.flatMap(wordsOf)].some((part) => /(?<![\w${])ETCD_[A-Z]/.test(part))) {
    const message =
      "On the drill's machines, etcd reads etcd.conf.yml and ignores ETCD_ variables. If yours reads an environment file, create a site with `drillbook capture`.";
    yield { rule: "no-environment-file", severity, message };
  }
}
