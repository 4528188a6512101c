/** Recognizes the calls that wait for somebody at the terminal. */
import { hasSubcommand } from "./calls.ts";
import { programOf, type ProgramCall } from "./list-calls.ts";

const FULL_SCREEN_PROGRAMS = new Set(["vi", "vim", "nano", "emacs", "sudoedit", "top", "htop"]);
const PROGRAMS_WITH_EDIT = new Set(["kubectl", "oc", "talosctl", "systemctl"]);

/** Whether the call opens an editor, or another program that fills the screen. */
export function isInteractive(call: ProgramCall): boolean {
  const program = programOf(call);
  if (program === "top" && call.words.some((word) => word.startsWith("-b"))) return false;

  if (PROGRAMS_WITH_EDIT.has(program)) {
    // With `EDITOR=tee`, a program does the editing.
    return hasSubcommand(call.words, "edit") && !call.text.includes("EDITOR=") && !hasInput(call);
  }
  return FULL_SCREEN_PROGRAMS.has(program) || /^(?:sudo )?\$EDITOR(?: |$)/.test(call.text);
}

/** Whether the call is a `read` that waits for a typed reply. */
export function isPrompt(call: ProgramCall): boolean {
  const [program, ...args] = call.words;
  const hasTimeoutOrDescriptor = args.some((word) => /^-\w*[tu]/.test(word));
  return program === "read" && !hasInput(call) && !hasTimeoutOrDescriptor;
}

function hasInput({ node, parents }: ProgramCall): boolean {
  return [...parents, node].some((part) => {
    if (part.type === "Pipeline") return part.commands.length > 1;

    const redirects = part.type === "Command" || part.type === "Redirected" ? part.redirects : [];
    return redirects.some(({ operator }) => operator.startsWith("<"));
  });
}
