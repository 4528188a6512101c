/** Guesses how a drill calls a script or a playbook. */
import { unique } from "../../core/index.ts";
import { playsOf, type Code } from "../code/code.ts";
import type { PLATFORMS } from "./detect.ts";

const SNAPSHOT = "/var/backups/etcd.db";

/** Drafts `runbook` and `backup` for drill.ts. `hosts` has the members of an `--initial-cluster` that is written out. */
export function draftCodeFields(
  code: Code,
  platform: (typeof PLATFORMS)[number],
  needsBackup: boolean,
): { readonly fields: string; readonly helper?: string; readonly hosts?: Readonly<Record<string, string>> } {
  const { file, form, text } = code;
  const peers = [...text.matchAll(/([a-z][a-z\d.-]*)=https:\/\/(\d+\.\d+\.\d+\.\d+):2380/g)];
  const hosts = platform === "etcd" && peers.length > 0 ? Object.fromEntries(peers.map((peer) => peer.slice(1))) : null;
  const on = platform === "kind" ? "master-0" : (Object.keys(hosts ?? {})[0] ?? "n1");
  const groups = unique(playsOf(code).map((play) => play.hosts)).filter((name) => /^(?!localhost$)[\w-]+$/.test(name));
  const options =
    form === "script"
      ? `{ on: "${on}"${needsBackup && /\$\{?1\b/.test(text) ? `, args: ["${SNAPSHOT}"]` : ""} }`
      : `{ groups: { ${groups.map((name) => `"${name}": "each member"`).join(", ")} }, vars: {} }`;
  const backup = `// A guess. Put the snapshot where your runbook expects it, or name your own backup script.
  backup: async ({ machine }) => {
    await machine("${on}").$\`etcdctl snapshot save ${SNAPSHOT}\`;${form === "playbook" ? `\n    await machine("${on}").$\`scp ${SNAPSHOT} workstation:${SNAPSHOT}\`;` : ""}
  },
  `;
  const runbook = form === "function" ? JSON.stringify(file) : `${form}(${JSON.stringify(file)}, ${options})`;
  return {
    fields: `${needsBackup ? backup : ""}runbook: ${runbook},`,
    ...(form !== "function" && { helper: form }),
    ...(hosts && { hosts }),
  };
}
