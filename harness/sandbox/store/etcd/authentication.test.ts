import { expect, test } from "vitest";
import { readAuthentication } from "./authentication.ts";
import type { Channel, RpcReply } from "./channel.ts";
import { RPC } from "./rpc.ts";

/** A member of etcd 3.4 that refuses a login with this message, and serves no metrics. */
function memberThatRefuses(message: string): Channel {
  const unimplemented: RpcReply = { kind: "error", code: 12, message: "unknown method AuthStatus" };

  return {
    call: async (rpc) => (rpc === RPC.authStatus ? unimplemented : { kind: "error", code: 14, message }),
    page: async () => null,
    [Symbol.dispose]: () => {},
  };
}

test("rejects if the refusal of a login does not tell whether authentication is on", async () => {
  await expect(readAuthentication(memberThatRefuses("etcdserver: no leader"), 1000)).rejects.toThrow("no leader");
});

test("leaves the revision unknown without metrics", async () => {
  const member = memberThatRefuses("etcdserver: authentication is not enabled");

  expect(await readAuthentication(member, 1000)).toEqual({ isEnabled: false, revision: undefined });
});
