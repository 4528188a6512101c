import { chmodSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { execaSync } from "execa";
import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { loadSite } from "./load-site.ts";
import { siteJsonSchema } from "./schema.ts";

const ONE_HOST = "hosts:\n  kv-1:\n";

/** A project with a site, beside a folder that is no part of it. */
function projectWith(siteYaml: string): string {
  const root = writeFiles({
    "outside/secret": "canary",
    "outside/site.yaml": ONE_HOST,
    "project/.gitignore": ".env\n",
    "project/.env": "canary",
    "project/deploy/kv.service": "[Service]\n",
    "project/site/site.yaml": siteYaml,
    "project/site/hosts/kv-1/etc/motd": "hello\n",
  });

  const project = join(root, "project");
  execaSync("git", ["init", "--quiet", project]);
  return project;
}

test("loads the hosts in order, with their files", () => {
  const project = projectWith(
    "versions: { etcd: 3.5.21 }\nhosts:\n  kv-2: { spare: true }\n  kv-1:\n    address: 192.0.2.1\n",
  );
  chmodSync(join(project, "site/hosts/kv-1/etc/motd"), 0o700);

  const { hosts, versions } = loadSite("site", project);

  expect(versions).toEqual({ etcd: "3.5.21" });
  expect(hosts).toMatchObject([
    { name: "kv-2", isSpare: true, files: {} },
    { name: "kv-1", address: "192.0.2.1", files: { "/etc/motd": { content: "hello\n", mode: 0o755 } } },
  ]);
  expect(hosts[1]?.place).toMatch(/site\/site\.yaml:4$/);
});

test.for([
  [
    `${ONE_HOST}    adress: 192.0.2.1\n`,
    'site.yaml:3: hosts.kv-1.adress: unknown field "adress". Did you mean address?',
  ],
  [`${ONE_HOST}    address: 127.0.0.1\n`, "site.yaml:3: hosts.kv-1.address: is a reserved address."],
  [`${ONE_HOST}  kv-2: { aliases: [kv-1] }\n`, "site.yaml:3: hosts.kv-2: another machine has kv-1."],
  [`${ONE_HOST}  ../x: {}\n`, "site.yaml:3: hosts.../x: expected a name such as node-1"],
  [
    `${ONE_HOST}certificates:\n  - ca: /etc/../../ca.pem\n`,
    "site.yaml:4: certificates.0.ca: expected an absolute path",
  ],
  [`${ONE_HOST}certificates:\n  - { ca: /ca.pem, on: [kv1] }\n`, 'site.yaml:4: certificates.0.on: unknown host "kv1"'],
  [`${ONE_HOST}versions:\n  etcd: 3.6.14/../../other\n`, "site.yaml:4: versions.etcd: expected a full version"],
  [`${ONE_HOST}versions:\n  etcdctl: 3.6.14?other\n`, "site.yaml:4: versions.etcdctl: expected a full version"],
  [`${ONE_HOST}setup: missing.sh\n`, "site.yaml:3: setup: "],
  [`${ONE_HOST}  - kv-2\n`, "site.yaml:3: "],
  ["hosts:\n  kv1:\n", "site.yaml:1: hosts: lacks kv-1."],
  ["", "site.yaml:1: hosts: lacks kv-1."],
] as const)("names the line of the mistake in %j", ([siteYaml, message]) => {
  expect(() => loadSite("site", projectWith(siteYaml))).toThrow(message);
});

test.for(["--purge", "systemd-", "git=1:2.47", "git curl", "./own.deb", "lib*", "$(id)", "Git"])(
  "refuses the package name %j",
  (name) => {
    const project = projectWith(`${ONE_HOST}packages:\n  - "${name}"\n`);

    expect(() => loadSite("site", project)).toThrow("site.yaml:4: packages.0: expected the name of a Debian package");
  },
);

test("accepts package names with digits, dots and plus signs", () => {
  const project = projectWith(`${ONE_HOST}packages: [7zip, g++, python3.13-venv]\n`);

  expect(loadSite("site", project).packages).toEqual(["7zip", "g++", "python3.13-venv"]);
});

test("follows a link to a file of the project", () => {
  const project = projectWith(ONE_HOST);
  symlinkSync("../../../../deploy/kv.service", join(project, "site/hosts/kv-1/etc/kv.service"));

  expect(loadSite("site", project).hosts[0]?.files["/etc/kv.service"]?.content).toBe("[Service]\n");
});

test.for([
  ["../../../../../outside/secret", "leads out of the project"],
  ["../../../../../outside", "leads out of the project"],
  ["/etc/passwd", "leads out of the project"],
  ["../../../../.git/config", "leads out of the project"],
  ["../../../../.env", "git ignores"],
  ["missing", "broken symlink"],
  ["..", "symlink loop"],
] as const)("refuses a host's link to %s", ([target, message]) => {
  const project = projectWith(ONE_HOST);
  symlinkSync(target, join(project, "site/hosts/kv-1/etc/link"));

  expect(() => loadSite("site", project)).toThrow(message);
});

test("refuses a site or a setup script outside the project", () => {
  const project = projectWith(`${ONE_HOST}setup: ../../outside/secret\n`);
  symlinkSync("../outside", join(project, "linked"));

  for (const path of ["../outside", "linked", "site"]) {
    expect(() => loadSite(path, project)).toThrow("leads out of the project");
  }
});

test("matches the published JSON Schema", async () => {
  await expect(`${JSON.stringify(siteJsonSchema(), null, 2)}\n`).toMatchFileSnapshot(
    "../../../docs/reference/site.schema.json",
  );
});
