import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { writeFilesIn } from "../../../fixtures/helpers/sites/write-files.ts";
import { loadSite, type Site } from "../../sandbox/site/index.ts";
import { downloadRulesOf } from "./download-rules.ts";

const HOSTS = "hosts: { kv-1: { address: 192.0.2.21, aliases: [store.example.test] } }\n";
const IMAGE = "baseImage: debian:13\n";

function siteWith(siteYaml: string): Site {
  using project = mkdtempDisposableSync(join(tmpdir(), "drillbook-test-"));
  writeFilesIn(project.path, { "site/site.yaml": HOSTS + siteYaml });
  return loadSite("site", project.path);
}

test("forbids the names and addresses of the site's hosts and stubs", () => {
  const stubs = 'stubs: [page, "https://vault.example.test:8200", "http://192.0.2.9"]\n';

  expect(downloadRulesOf(siteWith(`${IMAGE}${stubs}downloads: ["*.example.test"]`))).toEqual({
    downloads: ["*.example.test"],
    siteNames: ["kv-1", "store.example.test", "vault.example.test"],
    siteAddresses: ["192.0.2.21", "192.0.2.9"],
  });
});

test("allows no downloads without a base image", () => {
  expect(downloadRulesOf(siteWith(""))).toBeUndefined();
});

test.for([
  ["192.0.2.9", "expected a host name"],
  ["store.example.test", "is a host of this site"],
] as const)("refuses a site that lists %s under downloads", ([host, message]) => {
  expect(() => siteWith(`${IMAGE}downloads: [${host}]`)).toThrow(`site.yaml:3: downloads.0: ${message}`);
});
