/** Decides whether a task runs directly or in Drillbook's container image, without a prompt or a container. */
import { capabilitiesNotInNamespaces, DOCKER_ONLY, HostError, SUBSTRATES } from "../../sandbox/machine/index.ts";
import { missingPrograms, surveyLocalPackages, type NoDockerEngine } from "../../sandbox/programs/index.ts";
import { findImageEngine, type ImageEngine } from "./engine.ts";

/** What is needed besides machines of namespaces. */
export interface Needs {
  readonly needsContainers?: boolean;
  readonly capabilities?: readonly string[];
  readonly programs?: readonly string[];
  /** Debian packages, which only Drillbook's image can provide. */
  readonly packages?: readonly string[];
}

/** `unmetPrerequisite` says why it cannot run directly. `reason` and `remedy` are about Docker. */
export type ExecutionMode =
  | { readonly kind: "direct" }
  | { readonly kind: "image"; readonly unmetPrerequisite: string; readonly engine: ImageEngine }
  | ({ readonly kind: "neither"; readonly unmetPrerequisite: string } & NoDockerEngine);

export async function chooseExecutionMode(needs: Needs = {}): Promise<ExecutionMode> {
  const unmetPrerequisite = await findUnmetPrerequisite(needs);
  if (unmetPrerequisite === undefined) return { kind: "direct" };

  const engine = await findImageEngine();
  return "socket" in engine
    ? { kind: "image", unmetPrerequisite, engine }
    : { kind: "neither", unmetPrerequisite, ...engine };
}

async function findUnmetPrerequisite({
  capabilities = [],
  needsContainers,
  packages = [],
  programs = [],
}: Needs): Promise<string | undefined> {
  try {
    await SUBSTRATES.process.find();
    if (needsContainers || capabilities.some((name) => name in DOCKER_ONLY)) await SUBSTRATES.docker.find();
  } catch (error) {
    if (error instanceof HostError) return error.unmetPrerequisite;
    throw error;
  }

  for (const { capability, reason } of capabilitiesNotInNamespaces()) {
    if (capabilities.includes(capability) && !(capability in DOCKER_ONLY)) return reason;
  }

  const { missing: missingPackages } = await surveyLocalPackages(packages);
  if (missingPackages.length > 0) return `the site lists Debian packages (${missingPackages.join(", ")})`;

  const missing = await missingPrograms(programs);
  return missing.length === 0 ? undefined : `this host can neither download nor build ${missing.join(", ")}`;
}
