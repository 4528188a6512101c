/** Access to the user's own Kubernetes cluster. A run owns one namespace there, which carries the run's label. */
import { statSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import type { CoreV1Api, KubeConfig } from "@kubernetes/client-node";
import { badInput, DrillError, messageOf, unknownName } from "../../core/index.ts";
import { RUN_LABEL } from "./engine.ts";

/** A context of a kubeconfig. */
export interface KubeContext {
  readonly name: string;
  /** Absolute paths of kubeconfig files, in the format of KUBECONFIG. */
  readonly kubeconfig: string;
  /** The API server's URL when the run began. A context that points elsewhere later is refused. */
  readonly server?: string | undefined;
}

export interface KubeClient {
  readonly config: KubeConfig;
  readonly core: CoreV1Api;
}

/** Loads the context's credentials. Sends no request. @throws DrillError `usage` if there is no such context. */
export async function openKubeContext({ kubeconfig, name, server }: KubeContext): Promise<KubeClient> {
  // Import the Kubernetes client only when needed, because it is slow to load.
  const { CoreV1Api, KubeConfig } = await import("@kubernetes/client-node");
  // As kubectl does, skip files that are missing or empty. Of two entries with the same name, the first counts.
  const files = kubeconfig.split(":").filter((file) => statSync(file, { throwIfNoEntry: false })?.size);
  const config = new KubeConfig();
  for (const file of files) {
    const fileConfig = new KubeConfig();
    try {
      fileConfig.loadFromFile(file);
    } catch (error) {
      // The rest of the message quotes the file, which holds credentials.
      throw badInput(`The kubeconfig ${file} cannot be loaded: ${messageOf(error).split("\n", 1).join()}`);
    }
    for (const list of ["clusters", "contexts", "users"] as const) config[list].push(...(fileConfig[list] as never[]));
  }
  const names = config.getContexts().map((context) => context.name);
  if (!names.includes(name)) throw badInput(`--context: ${unknownName("context", name, names)}`);
  config.setCurrentContext(name);
  if (server !== undefined && server !== config.getCurrentCluster()?.server)
    throw badInput(`The context ${name} no longer points to ${server}, where the run has a namespace.`);
  return { config, core: config.makeApiClient(CoreV1Api) };
}

export async function listRunNamespaces({ core }: KubeClient, runId: string): Promise<readonly string[]> {
  const { items } = await core.listNamespace({ labelSelector: `${RUN_LABEL}=${labelValueOf(runId)}` });
  return items.flatMap(({ metadata }) => metadata?.name ?? []);
}

/** A label value has at most 63 characters. The start time and the random suffix keep a shortened run id unique. */
export function labelValueOf(runId: string): string {
  return runId.length <= 63 ? runId : `${runId.slice(0, 58)}${runId.slice(-5)}`;
}

/** Kubernetes needs 10 to 20 s to delete a namespace with pods and volume claims. */
const REMOVE_TIMEOUT_MS = 120_000;
const POLL_INTERVAL_MS = 500;

/** Deletes the run's namespace with all that is in it, and describes what it deleted. Throws if the namespace stays. */
export async function removeRunNamespaces(client: KubeClient, runId: string): Promise<readonly string[]> {
  const names = await listRunNamespaces(client, runId);
  for (const name of names) await client.core.deleteNamespace({ name });
  const deadlineMs = performance.now() + REMOVE_TIMEOUT_MS;
  while ((await listRunNamespaces(client, runId)).length > 0) {
    if (performance.now() > deadlineMs)
      throw new DrillError("environment", "clean", `Kubernetes did not delete the namespace ${names.join(", ")}`);
    await delay(POLL_INTERVAL_MS);
  }
  return names.map((name) => `namespace ${name}`);
}
