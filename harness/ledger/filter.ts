/** Redacts private text in a run's header and entries. Progress, reports and the history use only its output. */
import { secretFinder, type KnownSecrets, type SecretFinder } from "../core/index.ts";
import { Aliases, isInSettingName } from "./aliases.ts";
import { ENTRY_SCHEMAS, type LedgerEntry } from "./entries.ts";
import { HEADER, type LedgerHeader, type RunbookRecord } from "./header.ts";
import { isCompared, mapTexts, type Privacy } from "./privacy.ts";
import { LEFT_OUT, withoutPrivateParts } from "./private-output.ts";

/** Finds secrets only by their format or label, so it treats a text the same throughout a run. */
const FORMATS = secretFinder();

interface FilterOptions {
  readonly secrets: KnownSecrets;
  /** Whether the cluster holds the user's backup, which must not show. */
  readonly hidesData: boolean;
  /** What the user wrote besides the header's runbook, such as the backup's script. */
  readonly sources?: readonly string[];
  /** The machines' names. A member's start command has them before the first `node` entry does. */
  readonly nodes?: readonly string[];
}

/** Filters one run. Give it the header first, then the entries in their order. privacy.ts has the rules. */
export class RunFilter {
  readonly #secrets: KnownSecrets;
  readonly hidesData: boolean;
  readonly #sources: string[] = [];
  readonly #aliases = new Aliases();
  readonly #changedPaths = new Set<string>();
  #hasRunbookStarted = false;
  #hidesOutput = false;

  constructor({ secrets, hidesData, nodes = [], sources = [] }: FilterOptions) {
    this.#secrets = secrets;
    this.hidesData = hidesData;
    for (const node of nodes) this.#aliases.allowWordsOf(node);
    for (const source of sources) this.#addSource(clean(secrets, source, ""));
  }

  /** The header is written before any machine has the backup, so it only loses its secrets. */
  header(header: LedgerHeader): LedgerHeader {
    this.#hidesOutput ||= header.secretSources !== undefined;
    const runbook = header.runbook && this.#cleanRunbook(header.runbook);

    return mapTexts(HEADER, { ...header, runbook }, this.#cleanSource);
  }

  entry(entry: LedgerEntry): LedgerEntry {
    if (entry.kind === "runbook-edited") {
      const runbook = this.#cleanRunbook(entry.runbook);
      return mapTexts(ENTRY_SCHEMAS[entry.kind], { ...entry, runbook }, this.#cleanSource);
    }

    this.#hasRunbookStarted ||= entry.kind === "runbook";
    if (entry.kind === "node") this.#aliases.allowWordsOf(JSON.stringify(entry));
    // A worker has no `node` entry, and the judge compares its name with the subject of its certificate.
    if (entry.kind === "certificate") this.#aliases.allowWordsOf(entry.node);
    if (entry.kind === "file-change") this.#changedPaths.add(entry.path);

    const kept = this.#hidesOutput ? withoutPrivateParts(entry, this.#changedPaths) : entry;

    return mapTexts(ENTRY_SCHEMAS[kept.kind], kept, (text, privacy, label) => {
      if (privacy === "dispensable" && this.hidesData) return null;
      return this.text(text, privacy, label);
    });
  }

  /** Filters one text. Use it for what is in no entry, such as an error. */
  text(text: string, privacy: Privacy = "private", label = ""): string {
    if (privacy === "safe" || text === "") return text;
    if (isCompared(privacy)) return this.#cleanCompared(text, privacy, label);

    const cleaned = clean(this.#secrets, text, label);
    if (!this.hidesData || privacy === "authored") return cleaned;

    const isInRunbook = privacy === "quoted" && this.#sources.some((source) => source.includes(cleaned));
    return isInRunbook ? cleaned : LEFT_OUT;
  }

  readonly #cleanSource = (text: string, privacy: Privacy, label: string): string => {
    const cleaned =
      privacy === "safe" || isCompared(privacy) ? this.text(text, privacy, label) : clean(this.#secrets, text, label);
    this.#addSource(cleaned);
    return cleaned;
  };

  #addSource(cleaned: string): void {
    this.#sources.push(cleaned);
    this.#aliases.allowWordsOf(cleaned);
  }

  #cleanCompared(text: string, privacy: Privacy, label: string): string {
    const cleaned = clean(FORMATS, text, label, ({ start, end }) => {
      const secret = text.slice(start, end);
      return isInSettingName(text, start, end) ? secret : this.#aliases.ofSecret(secret);
    });

    // Only a step can copy something from the backup, or a secret in any encoding, into a setting.
    const mayHoldData = (this.hidesData || this.#hidesOutput) && this.#hasRunbookStarted && privacy === "setting";
    return this.#aliases.replaceWords(cleaned, { secrets: this.#secrets.values.find(cleaned), mayHoldData });
  }

  /** Keeps the line numbers, which the steps refer to. */
  #cleanRunbook(runbook: RunbookRecord): RunbookRecord {
    let { redactions } = runbook;
    const text = clean(this.#secrets, runbook.text, "", ({ start, end, replacement }) => {
      redactions++;
      return replacement + runbook.text.slice(start, end).replaceAll(/[^\n]/g, "");
    });
    return { ...runbook, text, redactions };
  }
}

function clean(
  secrets: SecretFinder,
  text: string,
  label: string,
  replace = (secret: FoundSecret): string => secret.replacement,
): string {
  let cleaned = text;

  for (const span of secrets.find(label + text).toReversed()) {
    const start = Math.max(0, span.start - label.length);
    const end = span.end - label.length;
    if (end > 0) cleaned = cleaned.slice(0, start) + replace({ ...span, start, end }) + cleaned.slice(end);
  }
  return cleaned;
}

type FoundSecret = ReturnType<SecretFinder["find"]>[number];

/** Formats an environment variable for the ledger. Only etcd's variables keep their values. */
export function redactVariable(variable: string): string {
  return variable.startsWith("ETCD_") ? variable : variable.replace(/=.*/s, "");
}
