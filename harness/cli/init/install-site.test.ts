import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { PassThrough } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { Project } from "../read/project.ts";
import type { Prompts } from "../read/prompts.ts";
import { writeInstallSite, type InstallFlags } from "./install-site.ts";
import { Interview } from "./interview.ts";

const PLAYBOOK = { "ansible/site.yml": "- hosts: etcd\n  tasks: []\n" };
const INVENTORY = "[etcd]\nkv-1 ansible_host=192.0.2.21 # first\n\n[all:vars]\nansible_user=ops\n";
const INSTALL = { install: "ansible/site.yml" };

function projectWith(files: Readonly<Record<string, string>>) {
  const cwd = mkdtempSync(join(tmpdir(), "drillbook-install-site-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));

  for (const [path, text] of Object.entries({ ...PLAYBOOK, ...files })) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  }

  const siteFile = join(cwd, "site/site.yaml");
  const writeSite = async (flags: InstallFlags, prompts?: Prompts): Promise<unknown> => {
    const stream = new PassThrough();
    const interview = new Interview({ cwd, environment: {}, stdout: stream, stderr: stream }, prompts);

    await writeInstallSite("site", { flags, interview, project: new Project(cwd, []) });
    return parse(readFileSync(siteFile, "utf8"));
  };
  return { siteFile, writeSite };
}

test("takes the hosts and the user from the inventory beside the playbook", async () => {
  const { writeSite } = projectWith({ "ansible/hosts.ini": INVENTORY });

  expect(await writeSite(INSTALL)).toEqual({
    baseImage: "debian:13",
    hosts: { "kv-1": { address: "192.0.2.21" } },
    users: { ops: { sudo: true } },
    install: { playbook: "../ansible/site.yml", inventory: "../ansible/hosts.ini" },
  });
});

test("reads a YAML inventory with children, a range and host_vars", async () => {
  const { writeSite } = projectWith({
    "production/hosts.yml": "all:\n  children:\n    etcd:\n      hosts:\n        kv-[01:02]:\n        localhost:\n",
    "production/host_vars/kv-01.yml": "ansible_host: 192.0.2.21\n",
    "production/host_vars/kv-02.yml": "ansible_host: 192.0.2.22\n",
  });

  expect(await writeSite({ ...INSTALL, inventory: "production/hosts.yml" })).toMatchObject({
    hosts: { "kv-01": { address: "192.0.2.21" }, "kv-02": { address: "192.0.2.22" } },
    install: { cwd: ".." },
  });
});

test("names a host that the inventory lists by its address", async () => {
  const { writeSite } = projectWith({ "ansible/hosts": "[etcd]\n192.0.2.21:2222\n" });

  expect(await writeSite(INSTALL)).toMatchObject({ hosts: { "host-1": { address: "192.0.2.21" } } });
});

test("asks for --hosts if the inventory has no addresses, and keeps its DNS names as aliases", async () => {
  const { writeSite } = projectWith({ "ansible/hosts": "[etcd]\nkv-1 ansible_host=kv-1.example.com\n" });

  await expect(writeSite(INSTALL)).rejects.toThrow("--hosts kv-1=ADDRESS");
  expect(await writeSite({ ...INSTALL, hosts: "kv-1=192.0.2.21" })).toMatchObject({
    hosts: { "kv-1": { address: "192.0.2.21", aliases: ["kv-1.example.com"] } },
  });
});

test("refuses to choose between several inventories", async () => {
  const { writeSite } = projectWith({ "ansible/hosts.ini": INVENTORY, "ansible/hosts-test.ini": INVENTORY });

  await expect(writeSite(INSTALL)).rejects.toThrow("Choose one with --inventory");
});

test("asks for a script, its hosts and the image in a terminal", async () => {
  const { writeSite } = projectWith({ "install.sh": "#!/bin/bash\n" });
  const replies = ["install.sh", "kv-1=192.0.2.21", "ubuntu:24.04"];
  const prompts = { askUntilValid: async () => replies.shift() } as unknown as Prompts;

  expect(await writeSite({}, prompts)).toEqual({
    baseImage: "ubuntu:24.04",
    hosts: { "kv-1": { address: "192.0.2.21" } },
    install: { script: "../install.sh" },
  });
});

test("accepts the same answers again, but overwrites no other site", async () => {
  const { writeSite } = projectWith({ "ansible/hosts.ini": INVENTORY });
  const site = await writeSite(INSTALL);

  expect(await writeSite(INSTALL)).toEqual(site);
  await expect(writeSite({ ...INSTALL, hosts: "kv-2=192.0.2.22" })).rejects.toThrow("exists already");
});

test("leaves no site behind that does not load", async () => {
  const { siteFile, writeSite } = projectWith({});

  await expect(writeSite({ ...INSTALL, hosts: "kv-1=127.0.0.1" })).rejects.toThrow("reserved address");
  expect(existsSync(siteFile)).toBe(false);
});
