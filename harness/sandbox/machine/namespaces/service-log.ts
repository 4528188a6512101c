/** Copies a service's journal to its log file on the host. */
import { fstatSync } from "node:fs";
import type { Root } from "../disk/resolve.ts";
import { openLogWithStartLine, readLogFrom, serviceLogPath, type NodeContext } from "../process/process-log.ts";
import { followLevels } from "./journal-levels.ts";
import { followJournal, wakeFollowers } from "./journal.ts";

export interface ServiceLogOptions extends NodeContext {
  /** The root without the machine's mounts, where the journal outlasts a shutdown. */
  readonly journalRoot: Root;
  /** A time before the boot. */
  readonly bootedAtUnixMs: number;
}

/** How long to wait for log lines after an exit. */
const JOURNAL_DELAY_MS = 2000;
/** Matches the message that systemd logs after a service has exited. */
const EXIT_MESSAGE_PATTERN = /: (Deactivated successfully|Failed with result)/g;

/** The log of one service during one boot. Disposing stops the copying. */
export class ServiceLog implements AsyncDisposable {
  readonly #options: ServiceLogOptions;
  readonly #service: string;

  #follower: ReturnType<typeof followJournal> = Promise.resolve(undefined);
  #levelFollower: ReturnType<typeof followLevels> = Promise.resolve(undefined);
  #exitCount = 0;
  #lastExitAtMs = -Infinity;
  /** How far the file was searched for exits, and how many were found. */
  #searched: { readonly toByte: number; readonly exitCount: number } | undefined;

  constructor(options: ServiceLogOptions, service: string) {
    this.#options = options;
    this.#service = service;
  }

  noteStart(command: readonly string[]): void {
    using log = openLogWithStartLine(this.#options, this.#service, command);
    this.#searched ??= { toByte: fstatSync(log.fd).size, exitCount: 0 };

    // The journal also has the earlier boots, whose lines are in the file already.
    const sinceBoot = `--since=@${this.#options.bootedAtUnixMs / 1000}`;
    const filter = ["--lines=all", sinceBoot, `--unit=${this.#service}.service`];
    const args = [...filter, "--output=cat"];
    const { journalRoot, node, run } = this.#options;
    const file = serviceLogPath(run, node, this.#service);
    this.#follower = this.#follower.then(async (follower) => follower ?? followJournal(journalRoot, args, file));
    this.#levelFollower = this.#levelFollower.then(
      async (follower) => follower ?? followLevels(journalRoot, filter, file),
    );
  }

  noteExit(): void {
    this.#exitCount++;
    this.#lastExitAtMs = performance.now();
  }

  /** Whether the last lines before an exit may still be on their way to the file. */
  async isBehind(): Promise<boolean> {
    if (performance.now() >= this.#lastExitAtMs + JOURNAL_DELAY_MS) return false;

    wakeFollowers(this.#options.journalRoot);
    return (await this.#countLoggedExits()) < this.#exitCount;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const followers = await Promise.all([this.#follower, this.#levelFollower]);
    for (const follower of followers) follower?.kill("SIGKILL");
  }

  async #countLoggedExits(): Promise<number> {
    const { exitCount = 0, toByte = 0 } = this.#searched ?? {};
    const file = serviceLogPath(this.#options.run, this.#options.node, this.#service);

    const text = Buffer.from(await readLogFrom(file, toByte)).toString("latin1");
    const wholeLines = text.slice(0, text.lastIndexOf("\n") + 1);
    const newExits = wholeLines.match(EXIT_MESSAGE_PATTERN) ?? [];

    this.#searched = { toByte: toByte + wholeLines.length, exitCount: exitCount + newExits.length };
    return this.#searched.exitCount;
  }
}
