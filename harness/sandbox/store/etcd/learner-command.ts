/** Derives the command of a temporary learner from the way in which a member was started. */
import { stringify } from "yaml";
import { DrillError } from "../../../core/index.ts";
import { effectiveSettings, parseConfigFile } from "../../../ledger/index.ts";

/** How a process is started. `configuration` is the text of its `--config-file`. */
export interface Invocation {
  readonly command: readonly string[];
  readonly variables: readonly string[];
  readonly configuration?: string | undefined;
}

/** What sets the learner apart from the member. */
export interface LearnerIdentity {
  readonly name: string;
  /** An empty directory. The configuration file belongs at `configFileIn(directory)`. */
  readonly directory: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  /** The peer URLs of each member that the cluster already has. */
  readonly otherPeerUrls: readonly (readonly string[])[];
}

/** The member's settings that would make the learner use its ports or files, or start another cluster. */
const NOT_INHERITED = /^(?:listen-|discovery|force-new-cluster|wal-dir$|config-file$|enable-log-rotation$)/;

/** Through these, the learner would pose as the member's unit. */
const SYSTEMD_VARIABLE = /^(?:NOTIFY_SOCKET|JOURNAL_STREAM|LISTEN_\w+)=/;

export function configFileIn(directory: string): string {
  return `${directory}/etcd.conf.yml`;
}

export function dataDirIn(directory: string): string {
  return `${directory}/data`;
}

/** The member's program, with all its settings and certificates, except for the learner's identity. */
export function learnerInvocation(member: Invocation, learner: LearnerIdentity): Invocation {
  const [program = "etcd"] = member.command;
  const ownSettings = ownSettingsOf(learner);
  const isInherited = (name: string): boolean => !NOT_INHERITED.test(name) && !Object.hasOwn(ownSettings, name);
  const variables = member.variables.filter((text) => !text.startsWith("ETCD_") && !SYSTEMD_VARIABLE.test(text));

  // The file's values have other forms than the flags, such as durations in nanoseconds.
  if (member.configuration !== undefined) {
    const fields = parseConfigFile(member.configuration);
    if (fields === undefined) throw new DrillError("harness", "new-member", "the member's settings cannot be parsed");

    const inheritedFields = Object.fromEntries(Object.entries(fields).filter(([name]) => isInherited(name)));
    const command = [program, `--config-file=${configFileIn(learner.directory)}`];

    // YAML 1.1 quotes a string such as "on", which etcd would take for a boolean.
    return { command, variables, configuration: stringify({ ...inheritedFields, ...ownSettings }, { version: "1.1" }) };
  }

  // Every setting becomes a variable, because etcd refuses an unknown flag, and a flag beside its variable.
  const inherited = [...effectiveSettings(member)].filter(([name]) => isInherited(name));
  const assignments = [...inherited, ...Object.entries(ownSettings)].map(
    ([name, value]) => `ETCD_${name.toUpperCase().replaceAll("-", "_")}=${String(value)}`,
  );
  return { command: [program], variables: [...variables, ...assignments] };
}

function ownSettingsOf(learner: LearnerIdentity): Readonly<Record<string, string | number | readonly string[]>> {
  const { clientUrl, directory, name, otherPeerUrls, peerUrl } = learner;
  const others = otherPeerUrls.flatMap((urls, index) => urls.map((url) => `member-${index}=${url}`));

  return {
    name,
    "data-dir": dataDirIn(directory),
    "listen-client-urls": onEveryAddress(clientUrl),
    "advertise-client-urls": clientUrl,
    "listen-peer-urls": onEveryAddress(peerUrl),
    "initial-advertise-peer-urls": peerUrl,
    "initial-cluster": [...others, `${name}=${peerUrl}`].join(","),
    "initial-cluster-state": "existing",
    "log-outputs": ["stderr"],
    // No quota. The log may hold writes that once filled the database, and the learner would raise an alarm for all.
    "quota-backend-bytes": -1,
  };
}

/** etcd can't listen on a host's name. */
function onEveryAddress(url: string): string {
  const { port, protocol } = new URL(url);
  return `${protocol}//0.0.0.0:${port}`;
}
