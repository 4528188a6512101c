/** Hides parts of a machine's settings so that the judge can still compare them: each part gets a numbered alias. */

const WORD = /[\p{L}\p{N}]+/gu;
/** A port, a pid, a timeout or a part of an address. */
const SMALL_NUMBER = /^\d{1,7}$/;
/** The judge calculates with some settings, such as a quota. A longer number is no quantity, and may be a token. */
const NUMBER = /^\d{1,13}$/;
/** The name in `--name=value`, `ETCD_NAME=value` and `name: value`. */
const SETTING_NAME = /(?<!\S)--?[a-z][a-z\d-]*|^ETCD_\w+|^ *[a-z-]+(?=:\s)/gm;

/** Words of etcd, systemd, ssh and the kubelet whose meaning the judge needs. */
const SYSTEM_WORDS = [
  "true false t f null info zap new existing http https",
  "NOSPACE CORRUPT",
  "root service timer RuntimeMaxUSec RestartPreventExitStatus",
  "target slice scope mount automount socket path transient frozen",
  "dev shm run tmp part member d crt",
  "/etc/cron /etc/crontab /usr/lib/systemd/system/multi-user.target.wants",
  "usage available command commands subcommand deprecated compact compaction",
  "ssh sshd session mux gpg agent",
  "O=system:nodes CN=system:node",
  "/etc/kubernetes/kubelet.conf /var/lib/kubelet/pki/kubelet-client-current.pem",
  "/etc/kubernetes/manifests/kube-apiserver.yaml",
].join(" ");

/** Whether this range of the text lies in the name of a setting, and not in its value. */
export function isInSettingName(text: string, start: number, end: number): boolean {
  return text.matchAll(SETTING_NAME).some((name) => name.index <= start && end <= name.index + name[0].length);
}

/** Why a text may hold something private. */
interface Risks {
  /** Where the text has the value of a known secret. */
  readonly secrets: readonly { readonly start: number; readonly end: number }[];
  /** Whether a step may have copied the text from the user's backup. */
  readonly mayHoldData: boolean;
}

/**
 * A word gets its alias when it first occurs, or never. For example, a new token is hidden in every setting. A member's
 * address is hidden in none, even after a step has saved it. So equal settings stay equal, whenever a secret is found.
 */
export class Aliases {
  readonly #allowedWords = new Set<string>();
  readonly #wordAliases = new Map<string, string>();
  readonly #secretAliases = new Map<string, string>();
  readonly #secretPrefix: string;

  /** @param secretPrefix begins the alias of a secret's word. A second pass over a ledger needs one of its own. */
  constructor(secretPrefix = "redacted") {
    this.#secretPrefix = secretPrefix;
    this.allowWordsOf(SYSTEM_WORDS);
  }

  /** Declares that the text is neither secret nor from the backup. */
  allowWordsOf(text: string): void {
    for (const [word] of text.matchAll(WORD)) this.#allowedWords.add(word.toLowerCase());
  }

  /** The alias has no brackets or spaces, so a YAML file keeps its structure. */
  ofSecret(secret: string): string {
    const alias = aliasIn(this.#secretAliases, secret, "secret-left-out-");
    this.allowWordsOf(alias);
    return alias;
  }

  /** Replaces the words that have an alias, and the new words that may be private. An alias is one word, too. */
  replaceWords(text: string, { mayHoldData, secrets }: Risks): string {
    return text.replaceAll(WORD, (word, start: number) => {
      const end = start + word.length;
      const alias = this.#wordAliases.get(word);
      const isAllowed = alias === undefined && this.#allowedWords.has(word.toLowerCase());
      if (isAllowed || SMALL_NUMBER.test(word)) return word;

      if (isInSettingName(text, start, end)) {
        if (!mayHoldData) this.allowWordsOf(word);
        return word;
      }
      if (alias !== undefined) return alias;
      if (mayHoldData) return aliasIn(this.#wordAliases, word, "hidden");

      const isSecret = !NUMBER.test(word) && secrets.some((secret) => secret.start < end && start < secret.end);
      if (isSecret) return aliasIn(this.#wordAliases, word, this.#secretPrefix);

      this.allowWordsOf(word);
      return word;
    });
  }
}

function aliasIn(aliases: Map<string, string>, original: string, prefix: string): string {
  const alias = aliases.get(original) ?? `${prefix}${aliases.size + 1}`;
  aliases.set(original, alias);
  return alias;
}
