/**
 * Deletes all containers and images on one machine, like a host cleanup run on the wrong node
 * (https://github.com/rancher/docs/issues/75). Host folders stay.
 */
import { DrillError } from "../core/index.ts";
import { runDocker, type EngineAddress } from "../machine/index.ts";
import { defineFault } from "./define-fault.ts";
import { faultType } from "./fault-type.ts";
import { probeDockerEmpty, CLOSED_PORT_SYMPTOMS } from "./probes.ts";
import { endMember } from "./steps.ts";
import { SINGLE_TARGET_SCHEMA, chooseTarget, effectOf, type SingleTarget } from "./targets.ts";

/**
 * Kills the target member and removes its machine's containers, anonymous volumes and images. Nothing can start there until the images are
 * restored. Data, certificates and other host files remain.
 */
export const loseImageStore = faultType(
  "loseImageStore",
  { requires: ["containers"], options: { target: SINGLE_TARGET_SCHEMA } },
  ({ target }: { readonly target: SingleTarget }) => {
    return defineFault({
      id: "lose-image-store",
      effect: effectOf(target, "all containers of its machine's engine are removed (SIGKILL), and all images"),
      needs: ["own-engines"],
      noRestartReason: "what stopped was in containers that are removed, and the images to make them from are gone",
      choose: (context) => {
        const selection = chooseTarget(target, context);
        const engine = selection.node.machine.engine();
        if (engine !== null) return { ...selection, engine };
        throw new DrillError("harness", "fault", `${selection.node.name} has no engine whose images could be deleted`);
      },
      blastRadius: ({ node: { name } }) => [
        `${name}: kills and deletes all containers with their anonymous volumes, deletes all images`,
      ],
      inject: async ({ engine, node }, context) => {
        // Kill the member before removing its container, so that the exit is recorded as caused by the fault.
        await endMember(node, "killed", context.run);
        await removeAllListed(engine, ["ps", "--all", "--quiet"], ["rm", "--force", "--volumes"]);
        await removeAllListed(engine, ["image", "ls", "--quiet"], ["image", "rm", "--force"]);
      },
      symptoms: {
        "engine-of-the-target-lists-no-container": async ({ node }) => probeDockerEmpty(node, "containers"),
        "engine-of-the-target-lists-no-image": async ({ node }) => probeDockerEmpty(node, "images"),
        ...CLOSED_PORT_SYMPTOMS,
      },
    });
  },
);

/** Removes everything that Docker lists. The ids are deduplicated, because an image is listed once per tag. */
async function removeAllListed(
  engine: EngineAddress,
  listArgs: readonly string[],
  removeArgs: readonly string[],
): Promise<void> {
  const ids = new Set((await runDocker(engine, listArgs)).split("\n").filter((id) => id !== ""));
  if (ids.size > 0) await runDocker(engine, [...removeArgs, ...ids]);
}
