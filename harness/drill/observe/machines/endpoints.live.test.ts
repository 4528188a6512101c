import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import type { AddressInfo, Server } from "node:net";
import { createServer } from "node:tls";
import { expect, test } from "vitest";
import { makeAuthority } from "../../../sandbox/store/index.ts";
import { probeEndpoint } from "./endpoints.ts";

const authority = await makeAuthority("the cluster");
const stranger = await makeAuthority("a stranger");
const client = await authority.issue({ name: "client" });

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

test.for([
  { host: "127.0.0.1", validFor: "127.0.0.1", issuer: authority, answer: "verified" },
  { host: "127.0.0.1", validFor: "192.0.2.1", issuer: authority, answer: "wrong-name" },
  { host: "localhost", validFor: "127.0.0.1", issuer: authority, answer: "wrong-name" },
  { host: "127.0.0.1", validFor: "127.0.0.1", issuer: stranger, answer: "untrusted" },
])("reports $answer at $host for a certificate of $validFor", async ({ answer, host, issuer, validFor }) => {
  const { certificate, key } = await issuer.issue({ name: "localhost", addresses: [validFor] });
  await using server = createServer({ cert: certificate, key }, (socket) => socket.resume());
  const handshake = once(server, "secureConnection");

  expect(await probeEndpoint([], { host, port: await listen(server) }, client)).toBe(answer);
  await handshake;
});

test.for([client, undefined])("tells a port without TLS from a closed one (%#)", async (credentials) => {
  const server = createHttpServer();
  const endpoint = { host: "127.0.0.1", port: await listen(server) };

  const answerWhileOpen = await probeEndpoint([], endpoint, credentials);
  await server[Symbol.asyncDispose]();

  expect(answerWhileOpen).toBe("without-tls");
  expect(await probeEndpoint([], endpoint, credentials)).toBe("no-connection");
});

test("throws instead of blaming the member if the relay cannot run", async () => {
  await expect(probeEndpoint(["false"], { host: "127.0.0.1", port: 1 }, client)).rejects.toThrow("cannot probe");
});
