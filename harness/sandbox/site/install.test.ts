import { join } from "node:path";
import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { captureSite } from "./capture/capture-site.ts";
import { loadSite } from "./load-site.ts";
import type { Site } from "./site.ts";

const MACHINES = "baseImage: debian:13\nhosts:\n  kv-1: { address: 192.0.2.21 }\n";
const INSTALL = "install: { script: ../install.sh }\n";

function projectWith(siteYaml: string, files: Readonly<Record<string, string>> = {}): string {
  return writeFiles({
    "site/site.yaml": siteYaml,
    "install.sh": "#!/bin/bash\n",
    "ansible/site.yml": "[]\n",
    "ansible/hosts.ini": "kv-1\n",
    "ansible/playbooks/etcd.yml": "[]\n",
    ...files,
  });
}

function siteWith(siteYaml: string, files?: Readonly<Record<string, string>>): Site {
  return loadSite("site", projectWith(siteYaml, files));
}

test("reads a playbook whose inventory is relative to site.yaml", () => {
  const install = "install: { playbook: ../ansible/site.yml, inventory: ../ansible/hosts.ini, tags: [etcd, tls] }\n";
  const project = projectWith(`${MACHINES}${install}downloads: [github.com, "*.githubusercontent.com"]\n`);

  expect(loadSite("site", project)).toMatchObject({
    baseImage: "debian:13",
    downloads: ["github.com", "*.githubusercontent.com"],
    install: [
      {
        form: "playbook",
        path: join(project, "ansible/site.yml"),
        place: expect.stringMatching(/site\.yaml:4$/) as string,
        options: { inventory: "hosts.ini", args: ["--tags=etcd,tls"] },
      },
    ],
  });
});

test("keeps a list of installers in order, each with its own options", () => {
  const { install } = siteWith(`${MACHINES}install:
  - { script: ../install.sh, on: each member, args: [0700], answers: { Continue: yes } }
  - { playbook: ../ansible/playbooks/etcd.yml, cwd: ../ansible, inventory: ../ansible/hosts.ini }
`);

  expect(install?.map(({ options }) => options)).toEqual([
    { on: "each member", args: ["0700"], answers: { Continue: "yes" } },
    { cwd: "..", inventory: "hosts.ini" },
  ]);
});

test("gives vars the types that Ansible would read", () => {
  const vars = '{ tls: false, auth: yes, port: 2379, version: "3.10", y: n, day: 2027-01-08, list: [1, { a: ~ }] }';
  const { install } = siteWith(`${MACHINES}install: { playbook: ../ansible/site.yml, vars: ${vars} }\n`);

  expect(install?.[0]?.options.vars).toEqual({
    tls: false,
    auth: true,
    port: 2379,
    version: "3.10",
    y: "n",
    day: "2027-01-08",
    list: [1, { a: null }],
  });
});

test.for([
  [`hosts:\n  kv-1: { address: 192.0.2.21 }\n${INSTALL}`, "site.yaml:3: install: needs the image of your servers"],
  ["hosts:\n  kv-1:\ndownloads: [github.com]\n", "site.yaml:3: downloads: needs the image of your servers"],
  ["hosts:\n  kv-1:\ndownloads: github.com\n", "site.yaml:3: downloads: expected a list."],
  [`baseImage: debian:13\n${INSTALL}`, "site.yaml:2: install: needs machines"],
  [`${MACHINES}  kv-2:\n${INSTALL}`, "site.yaml:4: hosts.kv-2: needs an address"],
  [`${MACHINES}install: ../install.sh\n`, "site.yaml:4: install: expected either a playbook or a script"],
  [`${MACHINES}install: { script: a, playbook: b }\n`, "site.yaml:4: install: expected either a playbook or a script"],
  [`${MACHINES}install: []\n`, "site.yaml:4: install: is empty"],
  [
    `${MACHINES}install:\n  - script: ../install.sh\n    tags: [a]\n`,
    'site.yaml:6: install.0.tags: unknown field "tags"',
  ],
  [`${MACHINES}install: { script: install.sh }\n`, "site/install.sh. The path is relative to site.yaml."],
  [`${MACHINES}install: { script: ../../install.sh }\n`, "leads out of the project"],
  [`${MACHINES}install: { playbook: ../ansible/site.yml, inventory: hosts.ini }\n`, "install.inventory: There is no"],
  [
    `${MACHINES}install: { script: ../install.sh, cwd: ../ansible }\n`,
    "install.cwd: expected a directory that contains",
  ],
  [`${MACHINES}${INSTALL}versions: { etcd: 3.5.21 }\n`, "site.yaml:5: versions: cannot be combined with `install`"],
  [`${MACHINES}${INSTALL}certificates: [{ ca: /ca.pem }]\n`, "site.yaml:5: certificates: cannot be combined"],
  [`${MACHINES}  kv-2: { address: 192.0.2.22, programs: {} }\n${INSTALL}`, "hosts.kv-2.programs: cannot be combined"],
  [`${MACHINES}downloads: ["https://github.com"]\n`, "site.yaml:4: downloads.0: expected a host name"],
  [`${MACHINES}downloads: ["*.com"]\n`, "site.yaml:4: downloads.0: expected a host name"],
  ["baseImage: debian 13\n", "site.yaml:1: baseImage: expected a container image"],
] as const)("refuses a mistake with its line: $1", ([siteYaml, message]) => {
  expect(() => siteWith(siteYaml)).toThrow(message);
});

test("refuses files under hosts/ beside install", () => {
  const files = { "site/hosts/kv-1/etc/default/etcd": "" };

  expect(() => siteWith(MACHINES + INSTALL, files)).toThrow("site.yaml:3: hosts.kv-1: has files of its own");
});

test("tells capture that a site with install needs none, and contacts no host", async () => {
  const contacted: string[] = [];
  const onHost = (host: string): void => void contacted.push(host);
  const options = { folder: "site", cwd: projectWith(MACHINES + INSTALL), environment: { PATH: "" }, onHost };

  await expect(captureSite(["localhost"], options)).rejects.toThrow("This site needs no capture");
  expect(contacted).toEqual([]);
});
