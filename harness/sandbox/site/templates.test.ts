import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { loadSite } from "./load-site.ts";

const UNIT = "hosts/kv-1/etc/systemd/system/etcd.service";
const SETTINGS = "hosts/kv-1/etc/default/etcd";
const WITH_SETTINGS = "[Service]\nEnvironmentFile=/etc/default/etcd\nExecStart=/usr/bin/etcd\n";

function load(files: Readonly<Record<string, string>>): void {
  loadSite(".", writeFiles({ "site.yaml": "hosts:\n  kv-1:\n", [UNIT]: WITH_SETTINGS, ...files }));
}

test("names a template in etcd's environment file, and offers install", () => {
  const files = { [SETTINGS]: "ETCD_DATA_DIR=/data\nETCD_NAME={{ name }}\n" };

  expect(() => load(files)).toThrow(/etc\/default\/etcd:2: \{\{ name \}\} is a template[^]*`install`/);
});

test("names a template that hides the program of a unit", () => {
  expect(() => load({ [UNIT]: "[Service]\nExecStart={{ bin_dir }}/etcd\n" })).toThrow("etcd.service:2: {{ bin_dir }}");
});

test("accepts a comment, a Go template, and a template that etcd does not read", () => {
  const files = {
    [SETTINGS]: "# {{ ansible_managed }}\n",
    [UNIT]: `${WITH_SETTINGS}ExecStartPre=docker inspect -f '{{range .Mounts}}x{{end}}' backup\n`,
    "hosts/kv-1/etc/motd.j2": "{{ name }}\n",
  };

  expect(() => load(files)).not.toThrow();
});
