/** Corrects the configuration that kind writes for its load balancer, Envoy (pkg/cluster/internal/loadbalancer). */
import { parseDocument } from "yaml";
import { DrillError } from "../../../core/index.ts";
import { runDocker, type EngineAddress } from "../containers/engine.ts";

export const CLUSTERS_FILE = "/home/envoy/cds.yaml";

/** Envoy reloads the file only when another one is moved into its place. */
const REPLACE_FILE = 'printf %s "$2" >"$1.new" && mv "$1.new" "$1"';

/**
 * Once fewer than half of the API servers are healthy, Envoy sends requests to the dead ones too. The load balancers of
 * users' clusters don't (https://www.envoyproxy.io/docs/envoy/v1.36.2/intro/arch_overview/upstream/load_balancing/panic_threshold).
 */
export async function disablePanicMode(engine: EngineAddress, container: string): Promise<void> {
  const clusters = await runDocker(engine, ["exec", container, "cat", CLUSTERS_FILE]);
  await runDocker(engine, [
    "exec",
    container,
    "sh",
    "-c",
    REPLACE_FILE,
    "sh",
    CLUSTERS_FILE,
    withoutPanicMode(clusters),
  ]);
}

/** @throws DrillError `environment` if the file has no cluster of servers. */
export function withoutPanicMode(clusters: string): string {
  const document = parseDocument(clusters);
  const apiServers = ["resources", 0];
  if (!document.hasIn([...apiServers, "load_assignment"])) {
    throw new DrillError("environment", "provision", `kind has listed no API servers in ${CLUSTERS_FILE}`);
  }

  document.setIn([...apiServers, "common_lb_config", "healthy_panic_threshold", "value"], 0);
  return document.toString({ indentSeq: false });
}
