/**
 * What looks like a secret in a text, and its replacement, before anything of it is written. Pure.
 * It changes only what people read: no exit code, count or time is ever taken from a text that went through here.
 * What it cannot see (a secret without a name and without a form of its own) stands in docs/robustness.md.
 */
import { rules } from "@secretlint/secretlint-rule-preset-recommend";

/** The variables of a process. */
type Environment = Readonly<Record<string, string | undefined>>;

/** A text without its secrets. */
export interface Redacted {
  readonly text: string;
  /** How many were replaced. */
  readonly replaced: number;
}

/** The part of a text from `start` to before `end` must not be written; it reads `instead`. */
interface SecretSpan {
  /** Where that begins by which it is known as a secret, such as its name. */
  readonly from: number;
  readonly start: number;
  readonly end: number;
  readonly instead: string;
}

/** Finds secrets in a text. In `latin1` a text stands for bytes: one character each. */
export interface SecretFinder {
  find(text: string, reading?: "text" | "latin1"): readonly SecretSpan[];
  redact(text: string, reading?: "text" | "latin1"): Redacted;
}

/** No secret that is found is longer: a private key of 16,384 bits in PEM, once more in base64. */
export const SECRET_MAX_CHARACTERS = 24_000;

/** A shorter value of a variable would be found in half the words of a runbook. */
const KNOWN_VALUE_MIN_CHARACTERS = 6;

/** The end of a name that says that its value is secret. */
const NAME =
  "(?:(?<!initial[_-]cluster[_-])token|passw(?:or)?d|passphrase|[_-]pass|[_-]pwd|secret|credentials?|(?:api|access|account|private|secret|encryption|certificate)[_-]?key)";
const SECRET_VARIABLE = new RegExp(`(?:${NAME}|_KEY|^KEY|PASS|PWD)$`, "i");

/** What stands beside such a name and is no secret: a variable, a file (but not base64), a blank to fill in, a placeholder. */
const NO_VALUE = String.raw`["']?(?:[$~<([{*%${"`"}.]|\\(?!")|/(?![\w+/]{8,}=)|(?:true|false|null|none|string|simple|jwt)(?![^\s"',;&|)}\]]))`;
const VALUE = String.raw`((?!${NO_VALUE})(?:\\"[^"\\\n]{1,16000}\\"|"(?:[^"\\\n]|\\[^\n]){1,8000}"|'[^'\n]{1,16000}'|[^\s"',;&|)}\]\\]{1,16000}))`;
const QUOTE = String.raw`(?:\\?["'])?`;
const PEM_KEY = "[A-Z0-9 ]{0,40}PRIVATE KEY[A-Z ]{0,10}-----";

/**
 * Each: what it is, its pattern, flags. The secret is the group at the pattern's end, or all of it. Nothing that must stand
 * before a secret is looked for by lookbehind, since a stream may have written it already.
 */
const FORMS: readonly { readonly what: string; readonly pattern: RegExp }[] = (
  [
    ["named a secret", String.raw`${NAME}${QUOTE}(?:=|[ \t]{1,8}=[ \t]{1,8})${VALUE}`, "i"],
    ["named a secret", String.raw`${NAME}${QUOTE}[ \t]{0,8}:[ \t]{0,8}(?=\\?["'][^"'\n]|[^\s"']{6})${VALUE}`, "i"],
    ["named a secret", String.raw`(?<![\w.-])--?[\w.-]{0,64}?${NAME}(?:[ \t]{1,8}|",[ \t]{0,8})(?!-)${VALUE}`, "i"],
    // Only in capitals: etcdctl prints "key=" before what it stores, and tests count what they "pass".
    ["named a secret", String.raw`(?:_KEY|PASS|PWD)=(?!\d{1,5}\b)${VALUE}`],
    [
      "named a secret",
      String.raw`name${QUOTE}[ \t]{0,8}:[ \t]{0,8}${QUOTE}[\w.-]{0,64}?(?:${NAME}|_KEY)${QUOTE}[ \t]{0,8},?[ \t]{0,8}\r?\n?[ \t]{0,64}${QUOTE}value${QUOTE}[ \t]{0,8}:[ \t]{0,8}${VALUE}`,
      "i",
    ],

    // One whose end has not come, or was cut off, reaches as far as a key can.
    ["private key", `-----BEGIN ${PEM_KEY}(?:.{0,16384}?-----END ${PEM_KEY}|.{0,16384})`, "s"],
    // A kubeconfig holds keys and certificates in base64: "-----BEGIN", but neither " CERT" nor " PUBL".
    ["private key", "LS0tLS1CRUdJTi(?!BDRVJU|BQVUJM)[A-Za-z0-9+/]{20,22000}={0,2}"],

    ["token", String.raw`K10[0-9a-f]{64}::[^\s"'\\]{1,512}`], // https://docs.k3s.io/cli/token
    ["token", String.raw`:25000/(\w{32}(?:/\w{1,64})?)`], // https://microk8s.io/docs/clustering
    // https://kubernetes.io/docs/reference/access-authn-authz/bootstrap-tokens
    ["token", String.raw`(?<![A-Za-z0-9.])[a-z0-9]{6}\.[a-z0-9]{16}(?!\.?[A-Za-z0-9])`],
    ["certificate key", String.raw`certificate key:\r?\n?[ \t]{0,8}([0-9a-f]{64})`],
    ["token", String.raw`(?<![\w-])eyJ[\w-]{8,4096}\.[\w-]{8,8192}(?:\.[\w-]{1,4096})?`],
    // OpenShift, AWS, Google, npm, age.
    [
      "key",
      String.raw`(?<!\w)(?:sha256~[\w-]{43}|A[KS]IA[A-Z0-9]{16}|AIza[\w-]{35}|npm_\w{36}|AGE-SECRET-KEY-1[A-Z0-9]{58})(?!\w)`,
    ],

    ["bearer token", String.raw`(?<![\w-])Bearer[ \t]{1,8}((?=[^\s\d]{0,4096}\d|\S{20})[\w.~+/-]{8,16000}={0,2})`, "i"],
    [
      "credentials",
      String.raw`(?:authorization|cookie)${QUOTE}:[ \t]{0,8}${QUOTE}((?![\s[$<])(?:="[^"\r\n]{0,4096}"|[^"'\\\r\n]){1,16000})`,
      "i",
    ],
    ["credentials", String.raw`(?<![\w-])(?:-b|--cookie)[= \t]{1,8}(?=["']?[\w.-]{1,128}=)${VALUE}`],
    ["credentials", String.raw`"auth\\?"[ \t]{0,8}:[ \t]{0,8}\\?"([A-Za-z0-9+/]{12,16000}={0,2})`],
    ["signature", String.raw`[?&](?:sig|[\w-]{0,32}signature)=([^\s"'&\\[]{1,4096})`, "i"],

    ["password", String.raw`://[^\s/:@]{0,256}:([^\s/@["'\\]{1,512})(?=@)`],
    // curl and etcdctl take user and password in one word; other programs take the numbers of a user and a group.
    [
      "password",
      String.raw`(?<![\w-])(?:--(?:proxy-)?user|ETCDCTL_USER|user add|-[A-Za-z]{0,8}[uU])[= \t]{1,8}["']?[\w.@-]{1,64}:(?!\d{1,10}\b)${VALUE}`,
    ],
    [
      "password",
      String.raw`(?<!\w)(?:sshpass|(?:docker|podman|registry|oc) login|mysql\w{0,16})\b[^\n|;&]{0,256}?[ \t]-p[ \t]?${VALUE}`,
    ],
    ["password", String.raw`-pass\w{0,3}[ \t]{1,8}["']?pass:${VALUE}`],
    ["password", String.raw`machine[ \t]\S{1,256}[ \t]login[ \t]\S{1,256}[ \t]password[ \t]${VALUE}`],
    ["password", String.raw`\$(?:1|2[abxy]|5|6|y|apr1)\$[\w./$=,]{8,512}`],
  ] as const
).map(([what, pattern, flags = ""]) => ({ what, pattern: new RegExp(pattern, `g${flags}`) }));

/** A rule of secretlint, as far as it is used here. */
interface Rule {
  readonly meta: { readonly id: string };
  create(
    context: {
      createTranslator(): () => object;
      report(found: { readonly range: readonly [start: number, end: number] }): void;
    },
    options: object,
  ): { file(source: { readonly content: string }): void };
}

/** The tokens of some twenty vendors. Not the rules that report more than the secret, or what has a form above. */
const VENDORS = (rules as readonly Rule[])
  .filter(({ meta }) => !/-(?:aws|gcp|privatekey|npm|basicauth|connection-string|comments)$/.test(meta.id))
  .map((rule) => {
    let found: SecretSpan[] = [];
    const instead = placeholder(rule.meta.id.replace(/.*-rule-/, ""));
    const scanner = rule.create(
      {
        createTranslator: () => () => ({}),
        report: ({ range: [start, end] }) => void found.push({ from: start, start, end, instead }),
      },
      {},
    );
    return (content: string): readonly SecretSpan[] => {
      found = [];
      scanner.file({ content });
      return found;
    };
  });

/** A finder that also knows the values of the variables whose names say that they are secret. */
export function secretFinder(...environments: readonly Environment[]): SecretFinder {
  const values = environments.flatMap(secretValues);
  const forms = (known: readonly string[]): typeof FORMS =>
    known.length === 0 ? FORMS : [...FORMS, { what: "value of a variable", pattern: anyOf(known) }];
  const asText = forms(values);
  const asBytes = forms(values.map((value) => Buffer.from(value).toString("latin1")));
  const find: SecretFinder["find"] = (text, reading = "text") =>
    apart([
      ...(reading === "text" ? asText : asBytes).flatMap(({ what, pattern }) =>
        Array.from(text.matchAll(pattern), ({ 0: whole, 1: secret = whole, index }) => ({
          from: index,
          start: index + whole.length - secret.length,
          end: index + whole.length,
          instead: placeholder(what),
        })),
      ),
      ...VENDORS.flatMap((spansIn) => spansIn(text)),
    ]);
  return {
    find,
    redact: (text, reading) => replaceSpans(text, find(text, reading)),
  };
}

/** The text with the spans replaced; they must be in order and apart, as `find` gives them. */
function replaceSpans(text: string, spans: readonly SecretSpan[]): Redacted {
  let at = 0;
  const parts: string[] = [];
  for (const { start, end, instead } of spans) {
    parts.push(text.slice(at, start), instead);
    at = end;
  }
  parts.push(text.slice(at));
  return { text: parts.join(""), replaced: spans.length };
}

/** What stands for a secret. Nothing in it looks like a secret, so that a second pass changes nothing. */
function placeholder(what: string): string {
  return `[secret left out: ${what}]`;
}

/** The values of the variables that are secret by their name, a path or something very short aside. */
function secretValues(environment: Environment): readonly string[] {
  const noValue = new RegExp(`^${NO_VALUE}`);
  return Object.entries(environment).flatMap(([name, value = ""]) =>
    SECRET_VARIABLE.test(name) && value.length >= KNOWN_VALUE_MIN_CHARACTERS && !noValue.test(value) ? [value] : [],
  );
}

function anyOf(values: readonly string[]): RegExp {
  const longestFirst = values.toSorted((a, b) => b.length - a.length);
  return new RegExp(longestFirst.map((value) => RegExp.escape(value)).join("|"), "g");
}

/** In order and without overlap: spans that touch one secret are one, and read as the widest of them. */
function apart(spans: readonly SecretSpan[]): readonly SecretSpan[] {
  const result: SecretSpan[] = [];
  for (const span of spans.toSorted((a, b) => a.start - b.start || b.end - a.end)) {
    const last = result.at(-1);
    if (last === undefined || span.start >= last.end) result.push(span);
    else {
      const [from, end] = [Math.min(last.from, span.from), Math.max(last.end, span.end)];
      result[result.length - 1] = { ...last, from, end };
    }
  }
  return result;
}

// Takes secrets out of bytes that come in arbitrary pieces: what may be the beginning of a secret is held back until its
// end has been seen. Bytes that are no secret come out as they went in.

/** A stream without its secrets. */
export interface SecretStream {
  /** Takes the next bytes and gives those that may be written by now. */
  write(chunk: Uint8Array): Buffer;
  /** The rest. */
  end(): Buffer;
  /** How many secrets have been replaced so far. */
  replaced(): number;
}

/** Not for every chunk: a command that prints byte by byte would have its last line looked through thousands of times. */
const LOOK_EVERY_BYTES = 8192;

/** A stream that holds back at most some 40,000 bytes more than it was just given. */
export function secretStream(finder: SecretFinder): SecretStream {
  let held = "";
  let waiting: Buffer[] = [];
  let waitingBytes = 0;
  let replaced = 0;
  const all = (): string => {
    const text = held + Buffer.concat(waiting).toString("latin1");
    waiting = [];
    waitingBytes = 0;
    return text;
  };
  const take = (text: string, cut: number): Buffer => {
    const spans = finder.find(text, "latin1");
    // A secret across the cut is not cut, nor is it parted from its name.
    const upTo = spans.reduceRight((at, { from, end }) => (from < at && end > at ? from : at), cut);
    const done = replaceSpans(
      text.slice(0, upTo),
      spans.filter(({ end }) => end <= upTo),
    );
    held = text.slice(upTo);
    replaced += done.replaced;
    return Buffer.from(done.text, "latin1");
  };
  return {
    write: (chunk) => {
      waiting.push(Buffer.from(chunk));
      waitingBytes += chunk.byteLength;
      if (waitingBytes < LOOK_EVERY_BYTES) return Buffer.alloc(0);
      const text = all();
      return take(text, safeCut(text));
    },
    end: () => {
      const text = all();
      return take(text, text.length);
    },
    replaced: () => replaced,
  };
}

/** The end of the last line but one, since a name and its value may stand on two lines; of endless lines, all but what a secret may be long. */
function safeCut(text: string): number {
  const last = text.lastIndexOf("\n");
  const lastButOne = last <= 0 ? -1 : text.lastIndexOf("\n", last - 1);
  return Math.max(lastButOne + 1, text.length - SECRET_MAX_CHARACTERS);
}
