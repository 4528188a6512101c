import { expect, test } from "vitest";
import { BLOCKED_NAME_SERVER, CONTAINERS_NAME_SERVER } from "./firewall.ts";
import { parseRequest } from "./request.ts";

/** A packet to port 53, with a DNS question after its headers. */
function packetTo(address: string, question: string): Buffer {
  const headers = Buffer.alloc(40);
  headers.set(address.split(".").map(Number), 16);
  headers.writeUInt16BE(53, 22);
  return Buffer.concat([headers, Buffer.from(question, "latin1")]);
}

test("reads the address, or the name that is looked up", () => {
  expect(parseRequest(packetTo("10.0.0.7", ""))?.destination).toBe("10.0.0.7:53");
  expect(parseRequest(packetTo(BLOCKED_NAME_SERVER, "\x04Hook\x04test\0\0\x01\0\x01"))?.destination).toBe("hook.test");
  expect(parseRequest(packetTo(BLOCKED_NAME_SERVER, "\x02n9\0\0\x01\0\x01"))?.destination).toBe("n9");
});

test("reads the address of a ping", () => {
  const ping = packetTo("10.0.0.7", "").fill(1, 9, 10);

  expect(parseRequest(ping)).toEqual({ address: "10.0.0.7", port: 0, destination: "10.0.0.7" });
});

test.for([
  { subject: "a Service's short name", address: CONTAINERS_NAME_SERVER, question: "\x02n9\0\0\x01\0\x01" },
  { subject: "a missing Service", question: "\x03web\x04shop\x03svc\0\0\x01\0\x01" },
  { subject: "CoreDNS's probe for loops", question: "\x011\x012\0\0\x0d\0\x01" },
  { subject: "a question that is cut short", question: "\x04hook\x04te" },
  { subject: "a Service without a route", address: "10.96.3.4", question: "" },
])("finds no outside destination in $subject", ({ address = BLOCKED_NAME_SERVER, question }) => {
  expect(parseRequest(packetTo(address, question))).toMatchObject({ address, port: 53, destination: undefined });
});
