import { execFile } from "node:child_process";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { DrillError, messageOf } from "../../core/index.ts";

/** Plain data, because it is sent to the worker. */
export interface EngineAddress {
  readonly client: string;
  /** As in `DOCKER_HOST`; null for the client's default. */
  readonly host: string | null;
}

/** Most commands take a second; this allows for a loaded host. */
const COMMAND_TIMEOUT_MS = 60_000;

export function engineEnvironment({ host }: EngineAddress): Readonly<Record<string, string>> {
  return {
    // Explicit, because HOME may be a machine's.
    DOCKER_CONFIG: process.env["DOCKER_CONFIG"] ?? join(homedir(), ".docker"),
    ...(host === null ? {} : { DOCKER_HOST: host }),
  };
}

/** Runs `docker` and returns its output. Throws with Docker's error message. */
export async function tellEngine(engine: EngineAddress, args: readonly string[]): Promise<string> {
  try {
    const { stdout } = await promisify(execFile)(engine.client, [...args], {
      env: { ...process.env, ...engineEnvironment(engine) },
      timeout: COMMAND_TIMEOUT_MS,
      killSignal: "SIGKILL",
      maxBuffer: 16 * 1024 * 1024,
    });
    return stdout.trim();
  } catch (error) {
    throw new DrillError("environment", "docker", `docker ${args[0] ?? ""}: ${describeError(error)}`, { cause: error });
  }
}

function describeError(error: unknown): string {
  if (error instanceof Error && "stderr" in error && String(error.stderr).trim() !== "")
    return String(error.stderr).trim();
  if (error instanceof Error && "code" in error && error.code === "ENOENT") return "there is no docker on PATH";
  if (error instanceof Error && "killed" in error && error.killed === true) return "the engine did not answer in time";
  return messageOf(error);
}
