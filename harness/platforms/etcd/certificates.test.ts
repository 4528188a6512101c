import { expect, test } from "vitest";
import { siteFiles } from "../../../fixtures/helpers/sites/site-files.ts";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { loadSite } from "../../platform-api.ts";
import { certificatesOfSettings } from "./certificates.ts";
import { readMember } from "./member.ts";

function addressesOfFirstMember(fields: Readonly<Record<string, unknown>>): readonly string[] {
  const site = loadSite("site", writeFiles(siteFiles({ members: 2, fields })));
  const [member = expect.unreachable()] = site.hosts.flatMap((host) => readMember(host) ?? []);

  return certificatesOfSettings(site, member).flatMap(({ subject }) => subject.addresses ?? []);
}

test("makes a member's certificate valid only for its own host by default", () => {
  const addresses = addressesOfFirstMember({});

  expect(addresses).toContain("192.0.2.1");
  expect(addresses).not.toContain("192.0.2.2");
});

test("makes a shared certificate valid for every host", () => {
  const addresses = addressesOfFirstMember({ sharedCertificate: true });

  expect(addresses).toEqual(expect.arrayContaining(["n1", "192.0.2.1", "n2", "192.0.2.2"]));
});
