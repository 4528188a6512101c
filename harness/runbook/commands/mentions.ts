/** Finds the hosts, addresses and paths inside the words of a command. */
import { argumentsOf } from "./calls.ts";

const ETCD_URL_HOST = /\/\/([\w.-]+):23(?:79|80)/g;
const ADDED_MEMBER = /member add (\w[\w.-]*)(?![\w.$…-])/g;
const INITIAL_CLUSTER_MEMBER = /(?<=[ ,="])([a-z][\w.-]*)(?==https?:\S+?:2380)/g;
/** A whole IPv4 address: no prefix length follows, and no variable or template that would complete it. */
const IP_ADDRESS = /(?<![\w.])(\d{1,3}(?:\.\d{1,3}){3})(?![\w.${…]|\/\d)/g;
/** Wildcards, loopback and masks name no other host. */
const NO_HOST_PREFIXES = ["0.", "127.", "255."];

const REMOVED_FOLDER = /\brm (?:-f )?-\w*[rR]\w* (?:-\w+ )*"?(\/[\w./-]*)/g;
const MOVED_OR_ASSIGNED_PATH = /(?:\bmv (?:-\w+ )*|DATA(?:_DIR)?=)"?(\/[\w./-]*)/g;
/** The system's folders, folders for other things than data, and files. etcd's default folder is NAME.etcd. */
const NO_DATA_PATHS = [
  /^\/(?:etc|tmp|run|usr|lib|var\/(?:run|tmp|lock))\//,
  /\/(?:s?bin|logs?|ssl|pki|tls|certs?|cfg|conf)(?:\/|$)/,
  /\.(?!etcd\b)[a-z]+\/?$/,
];

/** The names of members, and the hosts in etcd's URLs. */
export function membersIn(command: string): readonly string[] {
  return inOrderOf(command, captures(command, ETCD_URL_HOST, ADDED_MEMBER, INITIAL_CLUSTER_MEMBER));
}

/** The IP addresses of other hosts. */
export function addressesIn(command: string): readonly string[] {
  return captures(command, IP_ADDRESS).filter(
    (address) => !NO_HOST_PREFIXES.some((prefix) => address.startsWith(prefix)),
  );
}

/** The domains after a variable, as in `ssh $HOST.example.com`. */
export function domainsIn(command: string): readonly string[] {
  return captures(command, /(?:@|\/\/|\bssh )"?\$\{?\w+\}?((?:\.[a-z][\w-]*)+)/g);
}

/** Whether the command writes the file or makes the folder, on any machine. */
export function createsPath(command: string, path: string): boolean {
  if (!command.includes(path)) return false;

  const targets = [
    ...captures(command, /(?<!>)> ?(\/[\w./-]+)/g),
    ...argumentsOf(["tee", "-out"], command).flatMap((args) => args.slice(0, 1)),
    ...argumentsOf(["mkdir", "cp", "scp", "mv"], command).flatMap((args) => args.slice(-1)),
  ];
  return targets.some((target) => target === path || target.endsWith(`:${path}`));
}

/**
 * Lists etcd's data folders among the paths that are removed, moved or assigned to a DATA_DIR variable.
 * @param text a command, or a whole runbook in any form. So it is not parsed.
 */
export function dataDirsIn(text: string): readonly string[] {
  // `rm` removes a folder only with -r.
  const paths = inOrderOf(text, captures(text, REMOVED_FOLDER, MOVED_OR_ASSIGNED_PATH));
  const etcdPaths = paths.filter((path) => path.includes("etcd") && !NO_DATA_PATHS.some((kind) => kind.test(path)));
  const folders = etcdPaths.map((path) => path.replace(/\/member\b.*|\/$/, ""));
  return folders.filter((folder) => !/backup|snap|restore|[.-](?:old|new|bak|broken|db|tgz|gz)/.test(folder));
}

/** The first group of each match. */
function captures(text: string, ...patterns: readonly RegExp[]): readonly string[] {
  return patterns.flatMap((pattern) => [...text.matchAll(pattern)].map((match) => match[1] ?? ""));
}

function inOrderOf(command: string, words: readonly string[]): readonly string[] {
  return [...new Set(words)].sort((a, b) => command.indexOf(a) - command.indexOf(b));
}
