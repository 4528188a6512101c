import { expect, test } from "vitest";
import { isLoopbackUrl } from "./loopback.ts";

test.for(["127.0.0.1", "127.0.1.1", "[::1]", "LOCALHOST"])("takes %s for loopback", (host) => {
  expect(isLoopbackUrl(`https://${host}:2380`)).toBe(true);
});

test.for(["127.example.org", "0.0.0.0", "192.0.2.1", ""])("does not take %j for loopback", (host) => {
  expect(isLoopbackUrl(`https://${host}:2380`)).toBe(false);
});
