/**
 * The etcd-quorum-loss drill without Drillbook: one plain bash script that starts three members, kills two, and
 * runs the runbook's blocks one after the other. Drillbook only creates the certificates and settings beforehand.
 */
import { symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { execa } from "execa";
import { runbookAt } from "../../fixtures/in-memory/runbook.ts";
import { etcdctlEnvironment, LAYOUT, type MemberAddress } from "../../harness/platforms/etcd/layout.ts";
import { resolvePrograms } from "../../harness/tools/index.ts";
import {
  connectToN1,
  CONFIG_FILE_FLAG,
  createMemberFolders,
  SUBNET_PREFIX,
  withRelativePaths,
} from "./member-folder.ts";

const RUNBOOK_PATH = "scenarios/etcd/quorum-loss/runbook.md";
/** About as many writes as a drill makes before its fault: 200 per second for 6 s, plus the probes. */
const WRITES_BEFORE_FAULT = 1500;

/** Breaks and recovers etcd with plain bash in `folder`. Returns each step's duration by line and the `total`, in ms. */
export async function timeRecoveryInBash(folder: string): Promise<Record<string, number>> {
  const members = await createMemberFolders(folder, 3);
  for (const { name, path } of await resolvePrograms(["etcd", "etcdctl", "etcdutl"], { progress: console.log }))
    await symlink(path, join(folder, name));
  await writeFile(join(folder, "systemctl"), FAKE_SYSTEMCTL_SCRIPT, { mode: 0o755 });
  const script = scriptWithoutHarness(folder, members);
  const env = { PATH: `${folder}:/usr/sbin:/usr/bin:/sbin:/bin`, LANG: "C.UTF-8" };
  const bash = execa("bash", ["--noprofile", "--norc", "-c", script], { env, extendEnv: false });
  const durationMsByStep: Record<string, number> = {};
  for await (const line of bash) {
    if (line === "provisioned") await writeKeys(folder).finally(() => bash.stdin.end("\n"));
    const [, name, fromNs, toNs] = /^(\S+) (\d{16,}) (\d{16,})$/.exec(line) ?? [];
    if (name !== undefined)
      durationMsByStep[name] = (durationMsByStep[name] ?? 0) + (Number(toNs) - Number(fromNs)) / 1e6;
  }
  return durationMsByStep;
}

/** A stand-in for `systemctl` in plain bash. It waits for etcd's "ready" log line instead of a systemd notification. */
const FAKE_SYSTEMCTL_SCRIPT = `#!/usr/bin/env bash
runs() { grep -qs '^State:[[:space:]]*[^Z]' "/proc/$(cat etcd.pid 2>/dev/null)/status"; }
start() {
  : >etcd.log
  setsid etcd ${CONFIG_FILE_FLAG} >>etcd.log 2>&1 </dev/null & echo $! >etcd.pid
  [ "$1" = --no-block ] || until grep -q 'ready to serve client requests' etcd.log; do runs || exit 1; sleep 0.01; done
}
stop() { kill -TERM "$(cat etcd.pid)"; while runs; do sleep 0.01; done; }
case $1 in
  start) start "$2" ;;
  stop) stop ;;
  restart) stop; start ;;
  is-active) runs || exit 3 ;;
esac
`;

function scriptWithoutHarness(folder: string, members: readonly MemberAddress[]): string {
  const shellFunctions = members.map((member) => {
    const { clientUrl, name, peerUrl } = member;
    const environment = { ...etcdctlEnvironment([clientUrl]), CLIENT_URL: clientUrl, PEER_URL: peerUrl };
    const variables = Object.entries(environment).map(([key, value]) => `${key}='${withRelativePaths(value)}'`);
    return `${name}() { cd '${join(folder, name)}'; export ${variables.join(" ")}; hostname() { echo ${name}; }; }`;
  });
  const allClientUrls = members.map((member) => member.clientUrl).join(",");
  const steps = runbookAt(RUNBOOK_PATH).steps.map(
    (step) => `step=$(now)\non ${step.role}\n${withRelativePaths(step.text)}\necho "line-${step.line} $step $(now)"`,
  );
  return `set -e
trap 'kill -TERM $watchers || true; kill -KILL $(cat ${folder}/n?/etcd.pid) || true' EXIT
now() { date +%s%N; }
${shellFunctions.join("\n")}
on() { case $1 in survivor) $survivor ;; replacement-1) $lost1 ;; replacement-2) $lost2 ;; workstation) n1; export ETCDCTL_ENDPOINTS='${allClientUrls}' ;; esac; }
# A machine's client URL is its name's address.
url() { echo "https://${SUBNET_PREFIX}.\${1#n}:$2"; }
for node in n1 n2 n3; do $node; systemctl start --no-block etcd; done
for node in n1 n2 n3; do $node; until etcdctl --command-timeout=1s put "by-hand/$node" 1 >/dev/null 2>&1; do :; done; done
echo provisioned
read -r _
# With open watches, as in the drill and in production, a graceful stop of a member that has a leader takes seven seconds.
watch() { trap 'kill -KILL $! 2>/dev/null; exit' TERM; while :; do etcdctl watch --prefix by-hand/ >/dev/null 2>&1 </dev/null & wait $! || true; sleep 0.25; done; }
for node in n1 n2 n3; do $node; watch & watchers="$watchers $!"; done
n1; leader=$(ETCDCTL_ENDPOINTS='${allClientUrls}' etcdctl endpoint status | grep ', true, false,' | sed 's|.*${SUBNET_PREFIX}\\.\\([0-9]\\):2379.*|n\\1|')
survivor=$leader; set -- $(echo n1 n2 n3 | sed "s/$leader//"); lost1=$1; lost2=$2
for pair in SURVIVOR:$survivor REPLACEMENT_1:$lost1 REPLACEMENT_2:$lost2; do
  role=\${pair%:*}; node=\${pair#*:}
  export "\${role}_NAME=$node" "\${role}_CLIENT_URL=$(url $node 2379)" "\${role}_PEER_URL=$(url $node 2380)"
done
for node in $lost1 $lost2; do $node; kill -KILL "$(cat etcd.pid)"; rm -rf ${LAYOUT.dataDir}; done
on survivor; until etcdctl endpoint status --write-out=fields | grep '^"Leader" : 0$' >/dev/null; do :; done
begun=$(now)
${steps.join("\n")}
echo "total $begun $(now)"
`;
}

/** Writes as much as the drill does before its fault, so that a joining member must fetch as much data. */
async function writeKeys(folder: string): Promise<void> {
  await using store = connectToN1(folder);
  for (let index = 0; index < WRITES_BEFORE_FAULT; index++) {
    const { outcome } = await store.put(`bench/${index % 1000}`, "".padEnd(128, "."));
    if (outcome !== "acknowledged") throw new Error("the bare cluster did not take a write");
  }
}
