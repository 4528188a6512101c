/** Tests deadlines on a real event loop that stalls. */
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { expect, test } from "vitest";
import { roundTrip, type Http2Link } from "./connections.ts";

const TIMEOUT_MS = 50;
/** The stalls before the deadline is checked, and before the answer is read. */
const FIRST_MS = 60;
const SECOND_MS = 20;

/** Blocks the event loop, as an overloaded host does. */
function blockEventLoop(ms: number): void {
  for (const untilMs = performance.now() + ms; performance.now() < untilMs;);
}

/** Returns both ends of a loopback connection. */
async function connection(): Promise<readonly [Socket, Socket]> {
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");

  const accepted = once(server, "connection") as Promise<[Socket]>;
  const near = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [far] = await accepted;
  await once(near, "connect").catch(() => undefined);
  server.close();
  return [near, far];
}

test("accepts an answer that is pending at the deadline, even after two stalls", async () => {
  const [[other, toOther], [own, toOwn]] = await Promise.all([connection(), connection()]);
  const order: string[] = [];
  other.once("data", () => {
    blockEventLoop(SECOND_MS);
    order.push("second standstill");
  });
  const link: Http2Link = {
    acceptsRequests: () => true,
    begin: (_request, listener) => {
      own.once("data", () => {
        order.push("answer");
        listener.ended();
      });
      return () => undefined;
    },
    [Symbol.dispose]: () => undefined,
  };
  setTimeout(() => {
    toOther.write("x");
    toOwn.write("x");
    blockEventLoop(FIRST_MS);
    order.push("first standstill");
  }, TIMEOUT_MS);
  // Stands for the lag monitor, which samples between the two stalls.
  setTimeout(() => order.push("look"), TIMEOUT_MS);
  const pendingReply = roundTrip(link, { headers: {} }, TIMEOUT_MS);
  // The three timers may have begun in different milliseconds. Now all are due in one turn.
  blockEventLoop(TIMEOUT_MS + 2);
  const reply = await pendingReply;
  for (const socket of [other, toOther, own, toOwn]) socket.destroy();

  expect(order).toEqual(["first standstill", "look", "second standstill", "answer"]);
  expect(reply.kind).toBe("whole");
});
