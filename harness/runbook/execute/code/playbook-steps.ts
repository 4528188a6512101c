/** Turns the events of drillbook.py into steps: one for each task on each host. */
import { basename } from "node:path";
import { runSecrets } from "../../../core/index.ts";
import { currentHost } from "../../../sandbox/store/index.ts";
import { commandOfFailedTask, type FailedTask } from "../../dependencies/of-task.ts";
import { WORKSTATION_ROLE } from "../../run-env.ts";
import type { Code } from "../../code/code.ts";
import { commandOfTask } from "../../code/outline.ts";
import type { CodeRunOptions } from "./runner.ts";
import type { Step, Stream } from "./step-log.ts";
import { fileOf } from "./terminal.ts";

interface TaskEvent {
  readonly task: string;
  readonly host: string;
}

interface BeginEvent extends TaskEvent {
  readonly kind: "begin";
  readonly name: string;
  /** `FILE:LINE` on the workstation. */
  readonly path: string;
  readonly asks: boolean;
}

interface EndEvent extends TaskEvent {
  readonly kind: "end";
  /** The host that ran the task for `host`, if the task has `delegate_to`. */
  readonly delegate: string | null;
  readonly action: string;
  /** As written. Null if the task was skipped or has `no_log`. */
  readonly args: object | null;
  readonly exitCode: number;
  readonly isHandled: boolean;
  /** Null unless the task has failed, and may be shown. */
  readonly failedTask: FailedTask | null;
}

interface OutputEvent {
  readonly kind: "output";
  readonly stream: Stream;
  readonly text: string;
}

type Event =
  | BeginEvent
  | EndEvent
  | OutputEvent
  | { readonly kind: "vault"; readonly values: readonly string[] }
  | { readonly kind: "no-hosts"; readonly path: string }
  | { readonly kind: "prompt" }
  | { readonly kind: "stats"; readonly failedHosts: readonly string[] };

export class PlaybookSteps {
  /** Stands for what happens outside of any task. */
  readonly playbook: Step;
  /** The step that stopped each host. Undefined until Ansible has reached its summary. */
  failed: readonly Step[] | undefined;
  readonly #code: Code;
  readonly #options: CodeRunOptions;
  readonly #running = new Map<string, Step>();
  readonly #lastFailureByHost = new Map<string, Step>();
  /** The output of the task that ends next. */
  #output: OutputEvent[] = [];

  constructor(code: Code, options: CodeRunOptions) {
    this.#code = code;
    this.#options = options;
    this.playbook = options.log.begin({ id: basename(code.path), line: 1, node: WORKSTATION_ROLE, unit: "" });
  }

  get running(): readonly Step[] {
    return [...this.#running.values()];
  }

  /** @returns the step, if it now reads a reply. */
  onTrace(text: string): Step | undefined {
    const event = JSON.parse(text) as Event;

    switch (event.kind) {
      case "prompt":
        return this.playbook;
      case "begin":
        return this.#begin(event);
      case "output":
        this.#output.push(event);
        break;
      case "end":
        this.#end(event);
        break;
      case "no-hosts":
        this.#skipPlay(event.path);
        break;
      case "vault":
        runSecrets.add(event.values);
        break;
      case "stats":
        this.failed = event.failedHosts.flatMap((host) => this.#lastFailureByHost.get(host) ?? []);
    }
    return undefined;
  }

  /** @param source `FILE:LINE` on the workstation. */
  #locationOf(source: string): { readonly file: string | undefined; readonly line: number } {
    const [, path = "/", line] = /^(.+):(\d+)$/.exec(source) ?? [];
    const file = fileOf(this.#code, path);
    return { file, line: file === undefined ? 1 : Number(line) };
  }

  #skipPlay(source: string): void {
    const { recorder, run } = this.#options;
    const { file = this.#code.file, line } = this.#locationOf(source);
    recorder.record({ kind: "play-skipped", atMs: run.clock.nowMs(), file, line });
  }

  #begin(event: BeginEvent): Step | undefined {
    const { file, line } = this.#locationOf(event.path);

    const step = this.#options.log.begin({
      id: event.name,
      file,
      line,
      node: this.#nodeOf(event.host),
      unit: event.task,
    });
    this.#running.set(keyOf(event), step);
    return event.asks ? step : undefined;
  }

  #end(event: EndEvent): void {
    const output = this.#output;
    this.#output = [];

    const step = this.#running.get(keyOf(event));
    if (step === undefined) return;
    this.#running.delete(keyOf(event));

    if (event.args !== null) step.start = { ...step.start, command: commandOfTask(event.action, event.args) };
    if (event.delegate !== null) step.start = { ...step.start, node: this.#nodeOf(event.delegate) };
    if (event.failedTask !== null) step.start = { ...step.start, executed: commandOfFailedTask(event.failedTask) };
    for (const { stream, text } of output) step.write(text, stream);
    step.end(event.exitCode, event.isHandled);
    if (event.exitCode !== 0 && !event.isHandled) this.#lastFailureByHost.set(event.host, step);
  }

  #nodeOf(host: string): string {
    if (host === "localhost" || host === "127.0.0.1") return WORKSTATION_ROLE;

    const named = this.#options.find(this.#code.hosts?.[host] ?? host);
    // An inventory may list its hosts by address.
    const node = named ?? this.#options.cluster.nodes.find(({ machine }) => currentHost(machine.address) === host);
    return node?.name ?? host;
  }
}

function keyOf({ host, task }: TaskEvent): string {
  return `${task} ${host}`;
}
