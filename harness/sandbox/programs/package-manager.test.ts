import { expect, test } from "vitest";
import { startCompanyNetwork } from "../../../fixtures/fakes/tools/company-network.ts";
import { runPackageManager } from "./package-manager.ts";
import { localHost } from "./program.ts";

const PATH = process.env["PATH"];

test("gives npm the proxy and the CA that only curl would find", async () => {
  await using network = await startCompanyNetwork((_request, response) => response.end("{}"));
  const host = localHost({ PATH, ALL_PROXY: network.proxy, SSL_CERT_DIR: network.caFolder });
  const flags = [`--registry=https://${network.httpsServer}`, "--fetch-retries=0", "--no-update-notifier"];

  const result = await runPackageManager(host, "npm", ["ping", ...flags, "--userconfig=/dev/null"], {});

  expect(result).toMatchObject({ ok: true });
  expect(network.takeRequests()).toEqual(["proxy CONNECT", "server GET"]);
});

test("leaves pip's own configuration in force if no variable names a CA", async () => {
  const { stdout } = await runPackageManager(localHost({ PATH }), "env", [], {});

  expect(stdout).not.toMatch(/PIP_CERT|CA_BUNDLE/);
});

test("removes a mirror's password from an error", async () => {
  const script = "echo 'cannot reach https://me:s3cret@mirror.example/a' >&2; exit 1";

  const { error, stderr } = await runPackageManager(localHost({ PATH }), "sh", ["-c", script], {});

  expect(error).toBe("cannot reach https://mirror.example/a");
  expect(stderr).toBe(error);
});
