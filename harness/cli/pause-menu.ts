/** Asks the user how to continue a paused drill. */
import { addAbortListener } from "node:events";
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { isCancel, select } from "@clack/prompts";
import { execa } from "execa";
import { listOf, messageOf, printable, printableLines } from "../core/index.ts";
import type { Pause, InterventionHandler } from "../drill/debug/pause.ts";
import type { InterventionChoice } from "../ledger/index.ts";
import { rejectOnAbort } from "../runner/interrupts.ts";
import { printError, type InteractiveTerminal } from "../runner/terminal/index.ts";
import { attachShell } from "./attach-shell.ts";

interface Item<Value> {
  readonly value: Value;
  readonly label: string;
  readonly hint?: string;
}

interface Prompting {
  readonly terminal: InteractiveTerminal;
  readonly signal: AbortSignal;
}

type Action = InterventionChoice | "shell" | "edit";

const TEXT_BY_ACTION: Readonly<Record<Action, Omit<Item<Action>, "value">>> = {
  shell: { label: "Open a shell" },
  edit: { label: "Edit the runbook" },
  retry: { label: "Retry the step", hint: "commands that you added or changed above it run first" },
  skip: { label: "Skip the step" },
  restart: { label: "Start again from the top", hint: "with your edits, on the cluster as it is now" },
  "repeat-fault": { label: "Repeat the fault and the runbook", hint: "with your edits, and the same backup" },
  stop: { label: "Stop and get the verdict" },
};

const CHECK_AGAIN = { label: "Check again", hint: "includes any changes that you made in a shell" };

const PAUSE_POINT_BY_REASON: Readonly<Partial<Record<Pause["reason"], string>>> = {
  "failed-step": "at a failed step",
  "failed-checks": "after failed checks",
  "failed-drill": "before the cleanup of a failed drill",
  "failed-install": "after a failed install",
};

export function interventionHandlerAt(terminal: InteractiveTerminal): InterventionHandler {
  return async (pause, signal) => {
    const prompting = { terminal, signal };
    return pause.reason === "practice" ? practise(pause, prompting) : askUntilChosen(pause, prompting);
  };
}

async function practise(
  { machines, message, runId }: Pause,
  { signal, terminal }: Prompting,
): Promise<InterventionChoice> {
  const [workstation = "", ...nodes] = machines;
  const reach = nodes.length === 0 ? "" : `, and can use ssh to connect to ${listOf(nodes)}`;
  const lines = [
    message,
    `You are on the workstation${reach}.`,
    "The prompt shows the time since the fault. Type exit to get the verdict.",
  ];
  terminal.stdout.write(`\n${printableLines(lines.join("\n"))}\n\n`);

  await attachShell(terminal, { runId, machine: workstation, signal });
  signal.throwIfAborted();
  return "stop";
}

async function askUntilChosen(pause: Pause, prompting: Prompting): Promise<InterventionChoice> {
  const { signal, terminal } = prompting;
  const { choices, hostNames, machines, message, reason, runId } = pause;
  terminal.stdout.write(`\nPAUSED ${PAUSE_POINT_BY_REASON[reason]}\n${printableLines(message)}\n`);

  const files = pause.files.filter((file) => existsSync(resolve(terminal.cwd, file)));
  const actions: readonly Action[] = files.length === 0 ? ["shell", ...choices] : ["shell", "edit", ...choices];
  const texts = reason === "failed-checks" ? { ...TEXT_BY_ACTION, retry: CHECK_AGAIN } : TEXT_BY_ACTION;
  const items = actions.map((value) => ({ value, ...texts[value] }));

  for (;;) {
    const action = await choose("What next?", items, prompting);
    if (action !== "shell" && action !== "edit") return action;

    try {
      if (action === "shell") {
        await attachShell(terminal, {
          runId,
          machine: await chooseName("On which machine?", machines, prompting, hostNames),
          signal,
        });
      } else {
        await edit(await chooseName("Which file?", files, prompting), prompting);
      }
    } catch (error) {
      signal.throwIfAborted();
      printError(terminal, messageOf(error));
    }
  }
}

async function chooseName(
  question: string,
  names: readonly string[],
  prompting: Prompting,
  labelByName: Readonly<Record<string, string>> = {},
): Promise<string> {
  const [firstName = "", ...otherNames] = names;
  if (otherNames.length === 0) return firstName;

  const items = names.map((value) => ({ value, label: printable(labelByName[value] ?? value) }));
  return choose(question, items, prompting);
}

async function choose<Value extends string>(
  message: string,
  items: readonly Item<Value>[],
  { signal, terminal: { stdin, stdout } }: Prompting,
): Promise<Value> {
  for (;;) {
    signal.throwIfAborted();

    // The library would still print when the signal of an answered question aborts.
    const question = new AbortController();
    using _abort = addAbortListener(signal, () => question.abort());

    // It cancels on Escape as on Ctrl-C, and an Escape too many after an editor must not cost the cluster.
    let lastKey: string | undefined;
    const noteKey = (_text: unknown, key: { readonly name?: string }): void => void (lastKey = key.name);
    stdin.on("keypress", noteKey);
    const answer = await select<string>({
      message,
      options: [...items],
      input: stdin,
      output: stdout,
      signal: question.signal,
    });
    stdin.off("keypress", noteKey);

    if (!isCancel(answer)) return answer as Value;
    if (lastKey === "escape" || signal.aborted) continue;

    // A terminal in raw mode sends no signal for Ctrl-C.
    process.kill(process.pid, "SIGINT");
    await rejectOnAbort(signal);
  }
}

/** As in git, the editor's variable may have arguments. */
async function edit(file: string, { signal, terminal: { cwd, environment } }: Prompting): Promise<void> {
  const editor = environment["VISUAL"] || environment["EDITOR"] || "vi";
  await execa("sh", ["-c", `exec ${editor} "$1"`, "sh", file], { cwd, stdio: "inherit", cancelSignal: signal });
}
