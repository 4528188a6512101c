/** Sends requests to the sample application (the shop) as a load balancer would: at its node port, on every node. */
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { APPLICATION_PROBE } from "../../../analysis/measure/index.ts";
import { currentUrl, runPeriodic, startTasks, type Stoppable } from "../../../sandbox/store/index.ts";
import type { ObserverContext } from "../context.ts";
import { SHOP } from "./application.ts";

export interface ShopClient extends Stoppable {
  /**
   * The shop's URLs, with the nodes' original addresses. A recreated Service gets a new port, so they may be replaced.
   */
  urls: readonly string[];
  /** When the latest request that was served had been sent. */
  readonly servedAtMs: number;
}

/** Records whether the shop answers, until it is stopped. */
export function startShopClient(
  { ledger, run }: Pick<ObserverContext, "ledger" | "run">,
  urls: readonly string[],
): ShopClient {
  const { clock } = run;
  const state = { urls, servedAtMs: -Infinity };

  const probe = async (): Promise<void> => {
    const sentAtMs = clock.nowMs();
    const ok = await isShopServed(state.urls);

    ledger.record({ kind: "application-probe", atMs: clock.nowMs(), sentAtMs, ok });
    if (ok) state.servedAtMs = Math.max(state.servedAtMs, sentAtMs);
  };

  const tasks = startTasks(run.signal, (signal) => [
    runPeriodic("requests to the shop", APPLICATION_PROBE, { clock, signal }, probe),
  ]);
  return Object.assign(state, tasks);
}

/** Whether the shop answers through any node. */
export async function isShopServed(urls: readonly string[]): Promise<boolean> {
  const replies = await Promise.allSettled(urls.map(currentUrl).map(ask));
  return replies.some((reply) => reply.status === "fulfilled" && reply.value === SHOP.name);
}

async function ask(url: string): Promise<string> {
  // Each request has a new connection, because an open one would outlive the Service's rules.
  const options = { agent: false, signal: AbortSignal.timeout(APPLICATION_PROBE.timeoutMs) };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(url, options, resolve).on("error", reject);
  });

  return text(response);
}
