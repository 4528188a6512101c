import { expect, test } from "vitest";
import type { ApiReply } from "../../../sandbox/store/index.ts";
import type { ApiCall } from "./application.ts";
import { tryToken } from "./old-token.ts";

const ISSUED = { token: "token", accountUid: "old" };

const account = (uid: string): ApiReply => ({ status: 200, body: { metadata: { uid } } });
const review = (status: object): ApiReply => ({ status: 201, body: { status } });

test.for<[string, string, ApiReply, ApiReply]>([
  ["accepted", "the review authenticates it", account("old"), review({ authenticated: true })],
  ["refused", "the review has only an error", account("old"), review({ error: "invalid bearer token" })],
  ["account-gone", "its account was created again", account("new"), review({})],
  ["unknown", "the API server has no reviews", account("old"), { status: 404, body: {} }],
  ["unknown", "the review gets no answer", account("old"), { status: null, body: "ECONNRESET" }],
])("records a token as %s if %s", async ([answer, , accountReply, reviewReply]) => {
  const call: ApiCall = async ({ method }) => (method === "POST" ? reviewReply : accountReply);

  expect(await tryToken(call, ISSUED)).toBe(answer);
});
