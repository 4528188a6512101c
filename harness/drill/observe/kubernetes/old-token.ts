/** On a platform without pods, checks that a ServiceAccount's old token still works after the recovery. */
import type { EntryOf } from "../../../ledger/index.ts";
import { currentMembers, type ObserverContext } from "../context.ts";
import type { Observer } from "../observer.ts";
import { ApiError, firstToAnswer, pathOf, send, SHOP, type ApiCall } from "./application.ts";
import { hasShopWithoutPods } from "./objects.ts";

/** Longer than any drill, also one that is paused. */
const LIFETIME_SECONDS = 30 * 24 * 60 * 60;
const ACCOUNT_PATH = pathOf("serviceaccounts", SHOP);

interface IssuedToken {
  readonly token: string;
  readonly accountUid: string;
}

/** Issues the token in the shop's namespace, and records in the end whether each member still accepts it. */
export async function watchOldToken(ctx: ObserverContext): Promise<Observer> {
  const { cluster, drill, ledger, run } = ctx;
  const { callApi } = cluster;
  if (!hasShopWithoutPods(drill.platform) || callApi === undefined || drill.runbook === null) return {};

  const issued = await issueToken(firstToAnswer(drill.platform.members, callApi));

  return {
    afterRestart: async () => {
      for (const { name: node } of await currentMembers(ctx)) {
        const answer = await tryToken(async (request) => callApi(node, request), issued);
        ledger.record({ kind: "old-token", atMs: run.clock.nowMs(), node, answer });
      }
    },
  };
}

async function issueToken(call: ApiCall): Promise<IssuedToken> {
  const { name, namespace } = SHOP;
  const accounts = pathOf("serviceaccounts", { namespace });
  const account = await send(call, { method: "POST", path: accounts, body: { metadata: { name } } });

  const body = { spec: { expirationSeconds: LIFETIME_SECONDS } };
  const reply = await send<{ status: { token: string } }>(call, {
    method: "POST",
    path: `${ACCOUNT_PATH}/token`,
    body,
  });
  if (account === null || reply === null) throw new Error("the API server issues no tokens");

  return { token: reply.status.token, accountUid: account.metadata.uid };
}

/** Asks one API server whether it accepts the token. */
export async function tryToken(
  call: ApiCall,
  { accountUid, token }: IssuedToken,
): Promise<EntryOf<"old-token">["answer"]> {
  try {
    const account = await send(call, { path: ACCOUNT_PATH });
    if (account?.metadata.uid !== accountUid) return "account-gone";

    const request = { method: "POST", path: pathOf("tokenreviews"), body: { spec: { token } } } as const;
    const review = await send<{ status: { authenticated?: boolean } }>(call, request);
    if (review === null) return "unknown";
    return review.status.authenticated === true ? "accepted" : "refused";
  } catch (error) {
    if (error instanceof ApiError) return "unknown";
    throw error;
  }
}
