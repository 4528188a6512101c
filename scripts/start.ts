/**
 * `npm start`: runs the first drill. Where machines cannot run but Docker answers, offers to run it in Drillbook's image.
 * `--image` chooses the image without asking. Other arguments go to `drillbook run`.
 */
import { dirname, join } from "node:path";
import { createInterface } from "node:readline/promises";
import { exitCodeOf, messageOf } from "../harness/core/index.ts";
import { engineEnvironment } from "../harness/machine/containers/engine.ts";
import { detectIsolation } from "../harness/machine/process/isolation.ts";
import { findEngine } from "../harness/tools/docker.ts";

const ROOT = dirname(import.meta.dirname);
const wantsImage = process.argv.includes("--image");
const runArgs = ["run", "etcd-quorum-loss", ...process.argv.slice(2).filter((arg) => arg !== "--image")];

if (!wantsImage) {
  const obstacle = await detectIsolation().then(() => undefined, messageOf);
  if (obstacle === undefined) exec(process.execPath, [join(ROOT, "harness/cli/drillbook.js"), ...runArgs]);

  console.error(`The drill cannot run on this computer: ${obstacle}.`);
}

const engine = await findEngine();
if (!("version" in engine)) {
  console.error(`Drillbook's image needs Docker, and no engine answers (${engine.reason}).`);
  process.exit(exitCodeOf("inconclusive"));
}

console.error(
  "Drillbook's image runs the drill in a privileged container, which is root on the computer or VM that runs Docker.",
);
if (!wantsImage && !(await isConfirmed())) {
  console.error("To build the image and run the drill in it: npm start -- --image");
  process.exit(exitCodeOf("inconclusive"));
}

const { buildImage } = await import("./image.ts");
await buildImage(engine).catch((error: unknown) => {
  console.error(messageOf(error));
  process.exit(exitCodeOf("broken"));
});

const dockerFlags = ["--rm", "--privileged", "-v", `${ROOT}:/project`];
if (process.stdin.isTTY && process.stdout.isTTY) dockerFlags.push("-it");
exec(engine.client, ["run", ...dockerFlags, "drillbook", ...runArgs], engineEnvironment(engine));

async function isConfirmed(): Promise<boolean> {
  if (!process.stdin.isTTY) return false;

  const prompt = createInterface(process.stdin, process.stderr);
  const answer = await prompt.question("Build the image and run the drill in it? [y/N] ").catch(() => "");
  prompt.close();
  return /^y(es)?$/i.test(answer.trim());
}

/** Replaces this process, so that signals and the exit code need no forwarding. */
function exec(program: string, args: readonly string[], environment = {}): void {
  process.execve?.(program, [program, ...args], { ...process.env, ...environment });
}
