/** Hides parts of a machine's settings so that the judge can still compare them: each part gets a numbered alias. */

const WORD = /[\p{L}\p{N}]+/gu;
/** A port, a pid, a timeout or a part of an address. */
const SMALL_NUMBER = /^\d{1,7}$/;
/** The name in `--name=value`, `ETCD_NAME=value` and `name: value`. */
const SETTING_NAME = /(?<!\S)--?[a-z][a-z\d-]*|^ETCD_\w+|^ *[a-z-]+(?=:\s)/gm;

/** Words of etcd, systemd, ssh and the kubelet whose meaning the judge needs. */
const SYSTEM_WORDS = [
  "true false t f null info zap new existing http https",
  "root service timer RuntimeMaxUSec RestartPreventExitStatus",
  "dev shm run tmp member",
  "ssh sshd session mux gpg agent",
  "O=system:nodes CN=system:node",
  "/etc/kubernetes/kubelet.conf /var/lib/kubelet/pki/kubelet-client-current.pem",
].join(" ");

/** Whether this range of the text lies in the name of a setting, and not in its value. */
export function isInSettingName(text: string, start: number, end: number): boolean {
  return text.matchAll(SETTING_NAME).some((name) => name.index <= start && end <= name.index + name[0].length);
}

export class Aliases {
  readonly #allowedWords = new Set<string>();
  readonly #wordAliases = new Map<string, string>();
  readonly #secretAliases = new Map<string, string>();

  constructor() {
    this.allowWordsOf(SYSTEM_WORDS);
  }

  /** Declares that the text is not from the backup. */
  allowWordsOf(text: string): void {
    for (const [word] of text.matchAll(WORD)) this.#allowedWords.add(word.toLowerCase());
  }

  /** The alias has no brackets or spaces, so a YAML file keeps its structure. */
  ofSecret(secret: string): string {
    const alias = aliasIn(this.#secretAliases, secret, "secret-left-out-");
    this.allowWordsOf(alias);
    return alias;
  }

  replaceNewWords(text: string): string {
    return text.replaceAll(WORD, (word, start: number) => {
      const isAllowed = this.#allowedWords.has(word.toLowerCase()) && !this.#wordAliases.has(word);
      if (isAllowed || SMALL_NUMBER.test(word) || isInSettingName(text, start, start + word.length)) return word;
      return aliasIn(this.#wordAliases, word, "hidden");
    });
  }
}

function aliasIn(aliases: Map<string, string>, original: string, prefix: string): string {
  const alias = aliases.get(original) ?? `${prefix}${aliases.size + 1}`;
  aliases.set(original, alias);
  return alias;
}
