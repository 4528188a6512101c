import { DrillError } from "../core/index.ts";
import type { MachineDriver } from "./substrate.ts";

/**
 * Runs a command in a new shell.
 * @returns what it printed.
 * @throws DrillError `environment` when it does not exit with 0 in time.
 */
export async function runOn(
  machine: Pick<MachineDriver, "name" | "openSession">,
  command: string,
  { signal, timeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs: number },
): Promise<string> {
  await using session = await machine.openSession({});
  const chunks: Uint8Array[] = [];
  const output = (chunk: Uint8Array): void => void chunks.push(chunk);
  const { exitCode, status } = await session.run(command, { timeoutMs, signal, output });

  const outputText = Buffer.concat(chunks).toString("utf8");
  if (exitCode === 0) return outputText;

  const failure = status === "ran" ? `exited with ${exitCode}` : status;
  const firstLine = command.replace(/\n[^]*/, " ...");
  throw new DrillError("environment", "shell", `\`${firstLine}\` on ${machine.name} ${failure}: ${outputText.trim()}`);
}
