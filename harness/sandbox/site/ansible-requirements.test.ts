import { expect, test } from "vitest";
import { writeFiles } from "../../../fixtures/helpers/sites/write-files.ts";
import { loadSite } from "./load-site.ts";

function loadRequirements(field: "collections" | "python", text: string) {
  const files = { "site.yaml": `hosts: { n1: {} }\nansible: { ${field}: requirements }\n`, requirements: text };
  return loadSite(".", writeFiles(files)).ansible?.[field];
}

test("reads Python requirements with comments, markers and hashes", () => {
  const text = `# Pinned
netaddr==1.3.0 \\
    --hash=sha256:0a1b
passlib[bcrypt] >=1.7, <2 ; python_version < "3.13"  # for password_hash
`;

  expect(loadRequirements("python", text)).toEqual([
    "netaddr==1.3.0 --hash=sha256:0a1b",
    'passlib[bcrypt] >=1.7, <2 ; python_version < "3.13"',
  ]);
});

test.for([
  "-e .",
  "./vendor/tool",
  "vendor/tool",
  "tool @ https://example.com/tool.tar.gz",
  "git+https://example.com/tool.git",
  "--no-binary :all:",
  "-r other.txt",
  'tool ; os_name == "posix" --no-binary tool',
  "tool==${TOKEN}",
])("refuses a Python requirement that pip could build on the host: %s", (requirement) => {
  const text = `netaddr \\\n  ==1.3.0\n${requirement}\n`;

  expect(() => loadRequirements("python", text)).toThrow("requirements:3: expected a package");
});

test("reads collections with and without a version", () => {
  const text = "collections:\n  - ansible.posix\n  - { name: community.general, version: '>=7.0.0' }\n";

  expect(loadRequirements("collections", text)).toEqual([
    { name: "ansible.posix", version: "*" },
    { name: "community.general", version: ">=7.0.0" },
  ]);
});

test.for([
  "git+https://example.com/team/tools.git",
  "../tools",
  "{ name: team.tools, type: git }",
  "{ name: team.tools, source: 'https://example.com' }",
])("refuses a collection that is not on Galaxy: %s", (entry) => {
  const text = `collections:\n  - ansible.posix\n  - ${entry}\n`;

  expect(() => loadRequirements("collections", text)).toThrow("requirements:3: collections.1");
});
