import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { moveHost } from "../../../sandbox/store/index.ts";
import { isShopServed } from "./shop-client.ts";

/** Without a body, the node never answers. */
async function startNode(body?: string): Promise<string> {
  const server = createServer((_request, response) => body && response.end(body)).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");

  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/healthz`;
}

test("finds the shop through one node while another is silent", async () => {
  expect(await isShopServed([await startNode(), await startNode("shop")])).toBe(true);
});

test("reports the shop as down if another application answers", async () => {
  expect(await isShopServed([await startNode("retired")])).toBe(false);
});

test("follows a node to its new address", async () => {
  const url = await startNode("shop");
  moveHost({ from: "127.0.0.2", to: "127.0.0.1" });
  onTestFinished(() => moveHost({ from: "127.0.0.2", to: "127.0.0.2" }));

  expect(await isShopServed([url.replace("127.0.0.1", "127.0.0.2")])).toBe(true);
});
