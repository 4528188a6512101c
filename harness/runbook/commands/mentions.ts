/** Finds the hosts and addresses inside the words of a command. */

const ETCD_URL_HOST = /\/\/([\w.-]+):23(?:79|80)/g;
const ADDED_MEMBER = /member add (\w[\w.-]*)(?![\w.$…-])/g;
const INITIAL_CLUSTER_MEMBER = /(?<=[ ,="])([a-z][\w.-]*)(?==https?:\S+?:2380)/g;
/** A whole IPv4 address: no prefix length follows, and no variable or template that would complete it. */
const IP_ADDRESS = /(?<![\w.])(\d{1,3}(?:\.\d{1,3}){3})(?![\w.${…]|\/\d)/g;
/** Wildcards, loopback and masks name no other host. */
const NO_HOST_PREFIXES = ["0.", "127.", "255."];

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

/** The first group of each match. */
function captures(text: string, ...patterns: readonly RegExp[]): readonly string[] {
  return patterns.flatMap((pattern) => [...text.matchAll(pattern)].map((match) => match[1] ?? ""));
}

function inOrderOf(command: string, words: readonly string[]): readonly string[] {
  return [...new Set(words)].sort((a, b) => command.indexOf(a) - command.indexOf(b));
}
