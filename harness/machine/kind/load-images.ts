import { execa } from "execa";
import { DrillError, messageOf } from "../../core/index.ts";
import { engineEnvironment, type EngineAddress } from "../containers/engine.ts";

const LOAD_TIMEOUT_MS = 600_000;
const IMPORT_COMMAND = ["ctr", "--namespace=k8s.io", "images", "import", "-"];

/** Copies images from the host's engine into a node of kind. @throws DrillError `environment` if that fails. */
export async function loadImages(
  engine: EngineAddress,
  container: string,
  images: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  if (images.length === 0) {
    return;
  }

  const options = { env: engineEnvironment(engine), timeout: LOAD_TIMEOUT_MS, cancelSignal: signal };
  try {
    const archive = execa(engine.client, ["save", "--", ...images], { ...options, buffer: { stdout: false } });
    await archive.pipe(engine.client, ["exec", "--interactive", container, ...IMPORT_COMMAND], options);
  } catch (cause) {
    signal.throwIfAborted();
    throw new DrillError("environment", "provision", `cannot load images into a node: ${messageOf(cause)}`, { cause });
  }
}
