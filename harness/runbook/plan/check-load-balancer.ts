/** Finds the names under which a runbook calls the Kubernetes API, since they may mean the load balancer. */
import { isLoopbackHost } from "../../core/index.ts";
import { argumentsOf, flagValuesOf } from "../commands/calls.ts";
import { looksLikeHost } from "../markdown/hosts.ts";
import type { CommandInContext } from "./check-planned-command.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { ask, type Question } from "./question.ts";
import type { RunEnv } from "../run-env.ts";

const API_ENDPOINT = /^(?:https:\/\/)?([\w.-]+):6443(?:\/|$)/;
const LOCAL_HOST = /^(?:0\.0\.0\.0$|kubernetes\.default\b)/;

/** Asks about each API endpoint that is none of the drill's machines. */
export function* checkApiHosts(
  { location, planned, source }: CommandInContext,
  env: RunEnv | null,
): Iterable<Question> {
  if (env?.hasLoadBalancer !== true || env.allowOutside === true) return;

  const { inventory, nodes } = env;
  const { machines, values } = source.plan;
  const known = new Set([...nodes, ...(inventory?.hosts.keys() ?? []), ...Object.keys({ ...machines, ...values })]);

  for (const subject of apiHostsIn(planned.command)) {
    const isStubbed = inventory?.stubs.some((stub) => URL.parse(stub)?.hostname === subject) === true;
    if (known.has(subject) || isStubbed) continue;

    // A site's `setup` may add the name to the machines.
    const question = ask("unknown-api-host", location, { subject });
    yield inventory?.hasSetup === true ? { ...question, severity: "warning" } : question;
  }
}

/** Whether a command uses this key of `machines` or `values` as the API's host, in a drill with a load balancer. */
export function mayMeanLoadBalancer(
  key: string,
  plannedCommands: readonly PlannedCommand[],
  env: RunEnv | null,
): boolean {
  if (env?.hasLoadBalancer !== true) return false;

  const sample = "drillbook-api-host";
  return plannedCommands.some(({ command }) => apiHostsIn(command.replaceAll(key, sample)).includes(sample));
}

function apiHostsIn(command: string): readonly string[] {
  const words = argumentsOf(["kubeadm", "kubectl", "curl"], command).flatMap((args) => [
    ...args,
    ...flagValuesOf("--server", args),
    ...flagValuesOf("--control-plane-endpoint", args),
  ]);

  const hosts = words.flatMap((word) => API_ENDPOINT.exec(word)?.[1] ?? []);
  return hosts.filter((host) => looksLikeHost(host) && !isLoopbackHost(host) && !LOCAL_HOST.test(host));
}
