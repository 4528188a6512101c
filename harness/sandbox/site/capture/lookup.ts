/** Asks the hosts whether something exists. The names come from a runbook, so they are not trusted. */

/** A program, a unit, a user or a file to look for. Other kinds are ignored. */
export interface Lookup {
  readonly kind: string;
  readonly name: string;
}

/**
 * A `sudoer` may run any command as root.
 * The result is `unknown` if the host was not asked, or could not tell.
 */
export const LOOKUP_RESULTS = ["absent", "unknown", "present", "sudoer"] as const;

/** What a host answers to one lookup. */
export type LookupResult = (typeof LOOKUP_RESULTS)[number];

/** A host of the site, and what it has answered. */
export interface SurveyedHost {
  readonly name: string;
  /** Its name, aliases and addresses. */
  readonly spellings: readonly string[];
  readonly isMember: boolean;
  readonly isWorker: boolean;
  readonly resultOf: (lookup: Lookup) => LookupResult;
}

const PATH = /^(?:\/(?!\.\.?(?:\/|$))[\w.@+-]{1,255}){1,30}$/;
const WORD = /^\w[\w.@+-]{0,254}$/;
const USER = /^[a-z_][\w.-]{0,31}$/;

const PATTERNS_BY_KIND = new Map([
  ["file", [PATH]],
  ["program", [PATH, WORD]],
  ["unit", [WORD]],
  ["user", [USER]],
]);

/** Whether the name means nothing to a shell, and cannot be taken for an option or a pattern. */
export function canLookUp({ kind, name }: Lookup): boolean {
  return PATTERNS_BY_KIND.get(kind)?.some((pattern) => pattern.test(name)) === true;
}

/** Identifies a lookup in the script's arguments and in its answer. */
export function keyOfLookup({ kind, name }: Lookup): string {
  return `${kind}:${name}`;
}

/** The hosts that have confirmed that it exists. */
export function hostsWith(lookup: Lookup, hosts: readonly SurveyedHost[]): readonly SurveyedHost[] {
  return hosts.filter((host) => !["absent", "unknown"].includes(host.resultOf(lookup)));
}
