/** Finds the calls that `read` checks against the `--help` of etcd's programs. */
import { posix } from "node:path";
import type { Diagnostic } from "../../core/index.ts";
import type { Snippet } from "../commands/snippet.ts";
import { hasSubcommand, type Words } from "../commands/calls.ts";
import { lookedUpBy } from "../commands/flow.ts";
import { callsIn, programOf, type ProgramCall } from "../commands/list-calls.ts";

/** A call, with the severity of a mistake in it. A container may have another version of etcd, so there it is a note. */
export interface EtcdCall extends Pick<Diagnostic, "file" | "line" | "severity"> {
  readonly program: string;
  readonly words: Words;
}

const CLIENTS = new Set(["etcdctl", "etcdutl"]);

/** Lists the calls of etcd, etcdctl and etcdutl. */
export function findEtcdCalls({ calls, file }: Pick<Snippet, "calls" | "file">): readonly EtcdCall[] {
  return calls.flatMap((call) => {
    if (lookedUpBy(call.node).length > 0) return [];

    const isDirect = programOf(call) === "etcd" || CLIENTS.has(programOf(call));
    const commands = isDirect ? [call.words] : clientsInContainer(call);

    // No process can take an argument with a NUL character.
    const askable = commands.filter((words) => words[1] !== "help" && !words.join().includes("\0"));
    return askable.map(([program = "", ...args]): EtcdCall => ({
      file,
      line: call.line,
      severity: isDirect && !call.isFunction ? "error" : "note",
      program: posix.basename(program),
      words: args,
    }));
  });
}

/** Whether the call is right up to etcd 3.5, and wrong from 3.6 on. */
export function dependsOnVersion({ program, words }: EtcdCall): boolean {
  return program === "etcdctl" && hasSubcommand(words, "snapshot restore", "snapshot status");
}

function clientsInContainer({ words }: ProgramCall): readonly Words[] {
  // Where a page has joined lines, a backslash makes the blank after it part of a word.
  const trimmed = words.map((word) => word.trim()).filter((word) => word !== "");
  if (!trimmed.includes("exec") && !trimmed.includes("rsh")) return [];

  return trimmed.flatMap((word, index) => {
    if (/\s/.test(word)) {
      const clients = callsIn({ text: word, line: 1 }).filter((call) => CLIENTS.has(programOf(call)));
      return clients.map((call) => call.words);
    }

    // After -c, it is the name of a container.
    return CLIENTS.has(posix.basename(word)) && trimmed[index - 1] !== "-c" ? [trimmed.slice(index)] : [];
  });
}
