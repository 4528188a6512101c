/** Runs a Perl program that prints a line for each thing that a machine attempts, and waits for the harness's answer. */
import { execa } from "execa";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { DrillError } from "../../core/index.ts";
import { SYSTEM_PATH } from "./process/paths.ts";

interface RefuserOptions {
  readonly program: URL;
  readonly argument: string;
  /** What the program watches, for an error's message. */
  readonly subject: string;
  /** The machine waits for the answer. So an entry that this function records lies within the step that made the attempt. */
  readonly answer: (line: string) => "refuse" | "ignore";
}

/** Resolves once the program is ready. Disposing ends it. @throws DrillError `environment` if the program fails. */
export async function startRefuser({ answer, argument, program, subject }: RefuserOptions): Promise<AsyncDisposable> {
  const refuser = execa("perl", [fileURLToPath(program), argument], {
    env: { PATH: SYSTEM_PATH },
    extendEnv: false,
    buffer: { stdout: false },
    reject: false,
    // It ends with its input. A signal for the run must not end it before the teardown.
    detached: true,
  });
  const awaitExit = async (): Promise<void> => {
    const { failed, message } = await refuser;
    if (failed) throw new DrillError("environment", "machine", `cannot watch ${subject}: ${message}`);
  };

  const lines = createInterface({ input: refuser.stdout });
  await Promise.race([once(lines, "line"), awaitExit()]);

  const onLine = (line: string): void => void refuser.stdin.write(`${answer(line)}\n`);
  lines.on("line", onLine);

  return {
    [Symbol.asyncDispose]: async () => {
      lines.off("line", onLine);
      refuser.stdin.end();
      await awaitExit();
    },
  };
}
