/** Redacts secrets before text is written. For what redaction can miss, see docs/how-to/troubleshoot.md. */
import { rules } from "@secretlint/secretlint-rule-preset-recommend";

type Environment = Readonly<Record<string, string | undefined>>;

export interface RedactionResult {
  readonly text: string;
  readonly secretCount: number;
}

interface SecretSpan {
  /** The offset of the text that marks the value as secret, such as the name in `password=...`. */
  readonly from: number;
  readonly start: number;
  readonly end: number;
  readonly replacement: string;
}

/** Finds and redacts secrets. Pass `latin1` if the text holds raw bytes, one per character. */
export interface SecretFinder {
  find(text: string, encoding?: "text" | "latin1"): readonly SecretSpan[];
  redact(text: string, encoding?: "text" | "latin1"): RedactionResult;
}

/** The longest secret to detect: enough for a 16,384-bit private key in base64-encoded PEM. */
export const SECRET_MAX_CHARACTERS = 24_000;

/** A known value is redacted only from this length on. Short values match ordinary words. */
const KNOWN_SECRET_MIN_CHARACTERS = 6;

/** From this length on, the value in `PASSWORD=value` is hidden everywhere, even if it has no digit. */
const WORDLIKE_SECRET_MIN_CHARACTERS = 10;

/** Name suffixes that mark a value as secret. */
const NAME =
  "(?:(?<!initial[_-]cluster[_-])token|passw(?:or)?d|passphrase|[_-]pass|[_-]pwd|secret|credentials?|(?:api|access|account|private|secret|encryption|certificate)[_-]?key)";
const SECRET_VARIABLE = new RegExp(`(?:${NAME}|_KEY|^KEY|PASS|PWD)$`, "i");

/** Values that are not secrets: variables, paths (but not base64) and placeholders. */
const NOT_A_SECRET = String.raw`["']?(?:[$~<([{*%${"`"}.]|\\(?!")|/(?![\w+/]{8,}=)|(?:true|false|null|none|string|simple|jwt)(?![^\s"',;&|)}\]]))`;
/** Bash's `$'...'`, in which zx and `printf %q` put a value with special characters. */
const ANSI_C_QUOTED = String.raw`\$'(?:[^'\\\n]|\\[^\n]){1,8000}'`;
const VALUE = String.raw`(${ANSI_C_QUOTED}|(?!${NOT_A_SECRET})(?:\\"[^"\\\n]{1,16000}\\"|"(?:[^"\\\n]|\\[^\n]){1,8000}"|'[^'\n]{1,16000}'|[^\s"',;&|)}\]\\]{1,16000}))`;
const OPT_QUOTE = String.raw`(?:\\?["'])?`;
const PEM_KEY_LABEL = "[A-Z0-9 ]{0,40}PRIVATE KEY[A-Z ]{0,10}-----";

/**
 * Patterns that find secrets. The secret is the last capture group, or else the whole match. Required context must be
 * part of the match and not a lookbehind, because a stream may already have written out the earlier text.
 */
const SECRET_PATTERNS: readonly { readonly name: string; readonly pattern: RegExp }[] = (
  [
    ["named a secret", String.raw`${NAME}${OPT_QUOTE}(?:=|[ \t]{1,8}=[ \t]{1,8})${VALUE}`, "i"],
    ["named a secret", String.raw`${NAME}${OPT_QUOTE}[ \t]{0,8}:[ \t]{0,8}(?=\\?["'][^"'\n]|[^\s"']{6})${VALUE}`, "i"],
    ["named a secret", String.raw`(?<![\w.-])--?[\w.-]{0,64}?${NAME}(?:[ \t]{1,8}|",[ \t]{0,8})(?!-)${VALUE}`, "i"],
    // Match only upper case here, because etcdctl prints "key=" and test runners print "pass=".
    ["named a secret", String.raw`(?:_KEY|PASS|PWD)=(?!\d{1,5}\b)${VALUE}`],
    [
      "named a secret",
      String.raw`name${OPT_QUOTE}[ \t]{0,8}:[ \t]{0,8}${OPT_QUOTE}[\w.-]{0,64}?(?:${NAME}|_KEY)${OPT_QUOTE}[ \t]{0,8},?[ \t]{0,8}\r?\n?[ \t]{0,64}${OPT_QUOTE}value${OPT_QUOTE}[ \t]{0,8}:[ \t]{0,8}${VALUE}`,
      "i",
    ],

    [
      "named a secret",
      String.raw`secret generic [^\n|;&]{0,256}?--from-literal[= ]["']?[\w.-]{1,64}=((?!${NOT_A_SECRET})\S{1,4096}(?: --from-literal[= ]\S{1,4096}){0,4})`,
    ],

    // This pattern also matches a private key whose END line is missing.
    ["private key", `-----BEGIN ${PEM_KEY_LABEL}(?:.{0,16384}?-----END ${PEM_KEY_LABEL}|.{0,16384})`, "s"],
    // A base64-encoded PEM block, as in a kubeconfig, unless it is a certificate or a public key.
    ["private key", "LS0tLS1CRUdJTi(?!BDRVJU|BQVUJM)[A-Za-z0-9+/]{20,22000}={0,2}"],

    ["token", String.raw`K10[0-9a-f]{64}::[^\s"'\\]{1,512}`], // https://docs.k3s.io/cli/token
    ["token", String.raw`:25000/(\w{32}(?:/\w{1,64})?)`], // https://microk8s.io/docs/clustering
    // https://kubernetes.io/docs/reference/access-authn-authz/bootstrap-tokens
    ["token", String.raw`(?<![A-Za-z0-9.])[a-z0-9]{6}\.[a-z0-9]{16}(?!\.?[A-Za-z0-9])`],
    ["certificate key", String.raw`certificate key:\r?\n?[ \t]{0,8}([0-9a-f]{64})`],
    ["token", String.raw`(?<![\w-])eyJ[\w-]{8,4096}\.[\w-]{8,8192}(?:\.[\w-]{1,4096})?`],
    // Key formats of OpenShift, AWS, Google, npm and age.
    [
      "key",
      String.raw`(?<!\w)(?:sha256~[\w-]{43}|A[KS]IA[A-Z0-9]{16}|AIza[\w-]{35}|npm_\w{36}|AGE-SECRET-KEY-1[A-Z0-9]{58})(?!\w)`,
    ],

    ["bearer token", String.raw`(?<![\w-])Bearer[ \t]{1,8}((?=[^\s\d]{0,4096}\d|\S{20})[\w.~+/-]{8,16000}={0,2})`, "i"],
    [
      "credentials",
      String.raw`(?:authorization|cookie)${OPT_QUOTE}:[ \t]{0,8}${OPT_QUOTE}((?![\s[$<])(?:="[^"\r\n]{0,4096}"|[^"'\\\r\n]){1,16000})`,
      "i",
    ],
    ["credentials", String.raw`(?<![\w-])(?:-b|--cookie)[= \t]{1,8}(?=["']?[\w.-]{1,128}=)${VALUE}`],
    ["credentials", String.raw`"auth\\?"[ \t]{0,8}:[ \t]{0,8}\\?"([A-Za-z0-9+/]{12,16000}={0,2})`],
    ["signature", String.raw`[?&](?:sig|[\w-]{0,32}signature)=([^\s"'&\\[]{1,4096})`, "i"],

    ["password", String.raw`://[^\s/:@]{0,256}:([^\s/@["'\\]{1,512})(?=@)`],
    // Matches user:password, as curl and etcdctl take it, but not a numeric uid:gid.
    [
      "password",
      String.raw`(?<![\w-])(?:--(?:proxy-)?user|ETCDCTL_USER|user add|-[A-Za-z]{0,8}[uU])[= \t]{1,8}(?:\$?["'])?[\w.@-]{1,64}:(?!\d{1,10}\b)${VALUE}`,
    ],
    [
      "password",
      String.raw`(?<!\w)(?:sshpass|(?:docker|podman|registry|oc) login|mysql\w{0,16})\b[^\n|;&]{0,256}?[ \t]-p[ \t]?${VALUE}`,
    ],
    ["password", String.raw`-pass\w{0,3}[ \t]{1,8}["']?pass:${VALUE}`],
    ["password", String.raw`machine[ \t]\S{1,256}[ \t]login[ \t]\S{1,256}[ \t]password[ \t]${VALUE}`],
    ["password", String.raw`\$(?:1|2[abxy]|5|6|y|apr1)\$[\w./$=,]{8,512}`],
  ] as const
).map(([label, pattern, flags = ""]) => ({ name: label, pattern: new RegExp(pattern, `g${flags}`) }));

/** The part of secretlint's rule API that is used here. */
interface SecretlintRule {
  readonly meta: { readonly id: string };
  create(
    context: {
      createTranslator(): () => object;
      report(match: { readonly range: readonly [start: number, end: number] }): void;
    },
    options: object,
  ): { file(source: { readonly content: string }): void };
}

/** secretlint's rules as scan functions. Omits rules that match too much text or duplicate SECRET_PATTERNS. */
const SECRETLINT_SCANNERS = (rules as readonly SecretlintRule[])
  .filter(({ meta }) => !/-(?:aws|gcp|privatekey|npm|basicauth|connection-string|comments)$/.test(meta.id))
  .map((rule) => {
    let spans: SecretSpan[] = [];
    const replacement = placeholder(rule.meta.id.replace(/.*-rule-/, ""));
    const scanner = rule.create(
      {
        createTranslator: () => () => ({}),
        report: ({ range: [start, end] }) => void spans.push({ from: start, start, end, replacement }),
      },
      {},
    );
    return (content: string): readonly SecretSpan[] => {
      spans = [];
      scanner.file({ content });
      return spans;
    };
  });

/** Creates a finder for common secret formats and for these values. */
export function secretFinder(knownValues: readonly string[] = []): SecretFinder {
  const values = knownValues.filter((value) => value.length >= KNOWN_SECRET_MIN_CHARACTERS).flatMap(spellingsOf);
  const buildPatterns = (knownSecrets: readonly string[]): typeof SECRET_PATTERNS =>
    knownSecrets.length === 0
      ? SECRET_PATTERNS
      : [...SECRET_PATTERNS, { name: "value of a variable", pattern: patternMatchingAnyOf(knownSecrets) }];
  const textPatterns = buildPatterns(values);
  const bytePatterns = buildPatterns(values.map((value) => Buffer.from(value).toString("latin1")));
  const find: SecretFinder["find"] = (text, encoding = "text") => {
    const spans = mergeOverlaps([
      ...(encoding === "text" ? textPatterns : bytePatterns).flatMap(({ name: label, pattern }) =>
        Array.from(text.matchAll(pattern), ({ 0: fullMatch, 1: secret = fullMatch, index }) => ({
          from: index,
          start: index + fullMatch.length - secret.length,
          end: index + fullMatch.length,
          replacement: placeholder(label),
        })),
      ),
      ...SECRETLINT_SCANNERS.flatMap((scanText) => scanText(text)),
    ]);
    return outsidePlaceholders(text, spans);
  };
  return { find, redact: (text, encoding) => replaceSpans(text, find(text, encoding)) };
}

/** The secrets that a text spells out. Plain words are left out: `token: required` must not hide every "required". */
export function secretsIn(text: string): readonly string[] {
  const spans = secretFinder().find(text);

  return spans.flatMap(({ end, from, start }) => {
    const value = text.slice(start, end).replace(/^\$?(["'])(.*)\1$/, "$2");
    const isLongVariable = /^[A-Z_]+=$/.test(text.slice(from, start)) && value.length >= WORDLIKE_SECRET_MIN_CHARACTERS;
    return isLongVariable || /^.*\d.*$/.test(value) ? [value] : [];
  });
}

/** How programs print a value: as it is, in a Kubernetes Secret, in JSON and in a URL. */
function spellingsOf(value: string): readonly string[] {
  const base64 = Buffer.from(value).toString("base64");
  return [...new Set([value, base64, JSON.stringify(value).slice(1, -1), encodeURIComponent(value.toWellFormed())])];
}

/** Replaces each span of the text with its placeholder. The spans must be sorted and must not overlap. */
function replaceSpans(text: string, spans: readonly SecretSpan[]): RedactionResult {
  let offset = 0;
  const parts: string[] = [];
  for (const { start, end, replacement } of spans) {
    parts.push(text.slice(offset, start), replacement);
    offset = end;
  }
  parts.push(text.slice(offset));
  return { text: parts.join(""), secretCount: spans.length };
}

/** Makes it safe to redact twice, even if a password is "secret". */
function outsidePlaceholders(text: string, spans: readonly SecretSpan[]): readonly SecretSpan[] {
  const placeholders = [...text.matchAll(/\[secret left out: [\w -]{1,24}\]/g)];
  return spans.filter(
    ({ start, end }) => !placeholders.some((match) => match.index < start && end < match.index + match[0].length),
  );
}

/** Returns the text that replaces a secret. */
function placeholder(label: string): string {
  return `[secret left out: ${label}]`;
}

/** The values of the variables whose names mark them as secret. */
export function secretValues(environment: Environment): readonly string[] {
  const nonSecret = new RegExp(`^${NOT_A_SECRET}`);
  return Object.entries(environment).flatMap(([name, value = ""]) =>
    SECRET_VARIABLE.test(name) && !nonSecret.test(value) ? [value] : [],
  );
}

function patternMatchingAnyOf(values: readonly string[]): RegExp {
  const longestFirst = values.toSorted((a, b) => b.length - a.length);
  return new RegExp(longestFirst.map((value) => RegExp.escape(value)).join("|"), "g");
}

function mergeOverlaps(spans: readonly SecretSpan[]): readonly SecretSpan[] {
  const result: SecretSpan[] = [];
  for (const span of spans.toSorted((a, b) => a.start - b.start || b.end - a.end)) {
    const lastSpan = result.at(-1);
    if (lastSpan === undefined || span.start >= lastSpan.end) {
      result.push(span);
    } else {
      const [from, end] = [Math.min(lastSpan.from, span.from), Math.max(lastSpan.end, span.end)];
      result[result.length - 1] = { ...lastSpan, from, end };
    }
  }
  return result;
}

/** Redacts a byte stream. Holds back up to about 40 KB, because a secret can span chunks. */
export interface StreamRedactor {
  write(chunk: Uint8Array): Buffer;
  end(): Buffer;
  redactionCount(): number;
}

/** Scan only after this many new bytes, because some commands print one byte at a time. */
const SCAN_EVERY_BYTES = 8192;

export function streamRedactor(finder: SecretFinder): StreamRedactor {
  let pendingText = "";
  let unscannedBytes = 0;
  let redactionCount = 0;
  const flush = (limit: number): Buffer => {
    const spans = finder.find(pendingText, "latin1");
    // Never flush only part of a secret, or only its label (such as `password=`).
    const flushEnd = spans.reduceRight(
      (offset, { from, end }) => (from < offset && end > offset ? from : offset),
      limit,
    );
    const secretsToFlush = spans.filter(({ end }) => end <= flushEnd);
    const { text } = replaceSpans(pendingText.slice(0, flushEnd), secretsToFlush);
    pendingText = pendingText.slice(flushEnd);
    unscannedBytes = 0;
    redactionCount += secretsToFlush.length;
    return Buffer.from(text, "latin1");
  };
  return {
    write: (chunk) => {
      pendingText += Buffer.from(chunk).toString("latin1");
      unscannedBytes += chunk.byteLength;
      return unscannedBytes < SCAN_EVERY_BYTES ? Buffer.alloc(0) : flush(safeFlushOffset(pendingText));
    },
    end: () => flush(pendingText.length),
    redactionCount: () => redactionCount,
  };
}

/** Returns how much text can be flushed. Holds back the last full line: it may name a secret that is on the next. */
function safeFlushOffset(text: string): number {
  const lastNewline = text.lastIndexOf("\n");
  const previousNewline = lastNewline <= 0 ? -1 : text.lastIndexOf("\n", lastNewline - 1);
  return Math.max(previousNewline + 1, text.length - SECRET_MAX_CHARACTERS);
}
