/**
 * Handles what stayed on a host, and keeps what the user has put in its place. A value that no command needs arrives as
 * `<withheld>`, and is left empty. An argument arrives as a placeholder, which the user must replace.
 */
import { PLACEHOLDER } from "../placeholder.ts";

/** `NAME=<withheld>`, also in quotes, or YAML's `name: <withheld>`. */
const WITHHELD_VALUE = /"(?<name>\w+)=<withheld>"|(?<![\w-])(?<name>[\w-]+)(?:=|: )<withheld>/g;
const WITHHELD_VARIABLE = new RegExp(String.raw`(?<![\w-])(\w+)=${PLACEHOLDER}`, "g");

/** A line, with those that continue it. */
const LOGICAL_LINE = /(?:.*\\\n)*.*\n?/g;
const COMMAND = /^\s*(Exec\w+)\s*=/;
/** Starts the comment above a command with withheld arguments. The rest of it is the command as the host sent it. */
const COMMAND_COMMENT = "# `drillbook capture` keeps your version of this command below: ";

/** Returns a captured file as the site gets it, with the answers that the user has given in the site's file. */
export function keepAnswers(content: string, siteContent = ""): string {
  const siteLines = logicalLinesOf(siteContent);
  const siteSettings = siteLines.filter((line) => !line.startsWith("#") && !COMMAND.test(line)).join("");
  const lines = logicalLinesOf(content);

  const answered = lines.map((line, index) => {
    if (!COMMAND.test(line)) return fillVariables(fillWithheld(line, siteSettings), siteSettings);
    if (!line.includes(PLACEHOLDER)) return fillWithheld(line, siteContent);

    const command = `${line.replaceAll(/[ \t]*\\\n[ \t]*/g, " ").trim()}\n`;
    const answer = takeAnswer(command, siteLines) ?? command;

    // The blank line ends the answer, even if the user deletes the command.
    const isFollowedByText = (lines[index + 1] ?? "").trim() !== "";
    return COMMAND_COMMENT + command + answer + (isFollowedByText ? "\n" : "");
  });
  return answered.join("");
}

function logicalLinesOf(text: string): string[] {
  return text.match(LOGICAL_LINE) ?? [];
}

/**
 * Returns the lines below the command's comment, and removes that comment, since a unit may repeat a command.
 * Undefined if the site has no such comment, as when the command has changed on the host.
 */
function takeAnswer(command: string, siteLines: string[]): string | undefined {
  const start = siteLines.indexOf(COMMAND_COMMENT + command);
  if (start === -1) return undefined;

  let answer = "";
  for (const line of siteLines.slice(start + 1)) {
    const isComment = /^\s*[#;]/.test(line) && !line.startsWith(COMMAND_COMMENT);
    if (!isComment && COMMAND.exec(line)?.[1] !== COMMAND.exec(command)?.[1]) break;

    answer += line.endsWith("\n") ? line : `${line}\n`;
  }

  siteLines[start] = "\n";
  return answer;
}

function fillVariables(line: string, siteContent: string): string {
  return line.replaceAll(
    WITHHELD_VARIABLE,
    (assignment, name: string) => findAssignment(name, siteContent) ?? assignment,
  );
}

/** The names of the variables, flags and keys whose values were withheld. */
export function withheldNamesIn(content: string): readonly string[] {
  return [...content.matchAll(WITHHELD_VALUE)].map(({ groups }) => groups?.["name"] ?? "");
}

/** Gives each withheld name the value that it has in the site's file, or else an empty one. */
export function fillWithheld(content: string, siteContent = ""): string {
  const filled = content.replaceAll(WITHHELD_VALUE, (assignment) => {
    const [name = ""] = withheldNamesIn(assignment);
    return findAssignment(name, siteContent) ?? assignment;
  });
  return filled.replaceAll(/ ?<withheld>/g, "");
}

function findAssignment(name: string, text: string): string | undefined {
  const word = String.raw`(?<=[\s="])${name}=(?:"[^"\n]*"(?=\s)|[^\s"]*)`;
  const line = `(?<=^(?:export )?)${name}=.*|(?<=^ *)${name}:.*`;
  const quotedWord = `"${name}=[^"]*"`;

  // Quotes before a flag, and the rest of its line, belong to the command.
  const forms = name.startsWith("-") ? [word] : [line, quotedWord, word];
  return new RegExp(forms.join("|"), "m").exec(text)?.[0];
}
