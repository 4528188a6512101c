/** Makes the output of programs readable in a verdict. The ledger and the report's list of steps keep it as it was. */

/** From the start of a JSON object to its end, or to the end of a line that was cut off. */
const JSON_OBJECT = /\{\s*"[^"]*":(?:.*\}|.*)/;
/** The fields in which etcd's and Ansible's JSON say what went wrong. The last one may be cut off. */
const MESSAGE_FIELD = /"(?:msg|message|error|stderr)":\s*"((?:[^"\\]|\\.)*)/g;
/** Points at a column of the line above, as the errors of Ansible and Python do. */
const POINTER_LINE = /^[\s~]*\^[\s^~]*(?:here|column \d+)?$/;

/** The lines that say something. A line that is repeated stands once, with its count. */
export function plainLines(output: string): readonly string[] {
  const lines = output
    .split("\n")
    .filter((line) => !POINTER_LINE.test(line))
    .map((line) => line.replace(JSON_OBJECT, messageOfJson).trimEnd())
    .filter((line) => line !== "");

  const runs: { readonly line: string; count: number }[] = [];
  for (const line of lines) {
    const last = runs.at(-1);
    if (last?.line === line) last.count++;
    else runs.push({ line, count: 1 });
  }
  return runs.map(({ count, line }) => (count === 1 ? line : `${line} (${count} times)`));
}

/** The same, in one line. */
export function plainText(text: string): string {
  return plainLines(text)
    .map((line) => line.trim().replaceAll("\t", " "))
    .join(" ");
}

function messageOfJson(json: string): string {
  const messages = [...json.matchAll(MESSAGE_FIELD)].map(([, text = ""]) => unescapeJson(text));
  return messages.filter((message) => message !== "").join(": ");
}

/** `JSON.parse` would refuse a string that is cut off. */
function unescapeJson(text: string): string {
  const unescaped = text.replaceAll(/\\(["\\/nrt])/g, (_, escaped: string) =>
    "nrt".includes(escaped) ? " " : escaped,
  );
  return unescaped.replaceAll(/\s+/g, " ").trim();
}

/** Splits a text into its sentences. A full stop within quotes ends none. */
export function sentencesOf(text: string): readonly string[] {
  const sentences: string[] = [];
  let start = 0;
  let isQuoted = false;

  for (const { 0: mark, index } of text.matchAll(/"|(?<!\.\.|e\.g)[.?](?= )/g)) {
    if (mark === '"') {
      isQuoted = !isQuoted;
    } else if (!isQuoted) {
      sentences.push(text.slice(start, index + 1));
      start = index + 1;
    }
  }
  return [...sentences, text.slice(start)].map((sentence) => sentence.trim()).filter((sentence) => sentence !== "");
}
