/** A command gets the same diagnostics in every form of runbook, and in every shell that it is given to. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { setUpCommandLine } from "../../../fixtures/fakes/workers/command-line.ts";
import { withSeverity, type Diagnostic } from "../../core/index.ts";
import { installedPrograms } from "../../sandbox/programs/index.ts";

const { drillbook, terminal } = setUpCommandLine([]);

interface Reading {
  readonly diagnostics: readonly Diagnostic[];
  readonly plannedCommands: readonly { readonly line: number }[];
}

type Files = Readonly<Record<string, string>>;

/** Reads the first of the files, against a drill that executes it. */
async function read(files: Files, cluster = "etcd()"): Promise<Reading> {
  const [runbook = ""] = Object.keys(files);
  const drill = `import { defineDrill, etcd, kind, loseData } from "drillbook";
export default defineDrill({ title: "t", cluster: ${cluster}, fault: loseData({ targets: "all" }), runbook: "../../${runbook}" });`;
  const project = { ...files, "drills/d/drill.ts": drill, "drillbook.config.json": '{ "scenarios": "drills" }' };

  for (const [name, text] of Object.entries(project)) {
    const path = join(terminal().cwd, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  await drillbook("read", runbook, "--format=json");
  return JSON.parse(terminal().out()) as Reading;
}

function markdownOf(commands: string): Files {
  return {
    "r.md": `\`\`\`sh\nsync\n${commands}\n\`\`\`\n`,
    "r.plan.yaml": "runbook: r.md\nsteps: [{ block: sync, on: n1 }]",
  };
}

function playbookOf(task: string): Files {
  return { "r.yml": `- hosts: all\n  tasks:\n  - ${task}\n` };
}

const FAULTY_COMMANDS = {
  "endless-command": "tail -F /var/log/a",
  "interactive-command": "nano /a",
  "skip-hash-check": "etcdutl snapshot restore /a.db --skip-hash-check",
};
const COMMANDS = Object.values(FAULTY_COMMANDS).join("\n");

test.for([
  { form: "Markdown", firstLine: 3, files: markdownOf(COMMANDS) },
  { form: "a here-document in Markdown", firstLine: 4, files: markdownOf(`ssh n2 <<EOF\n${COMMANDS}\nEOF`) },
  { form: "a script", firstLine: 1, files: { "r.sh": COMMANDS } },
  { form: "a here-document in a script", firstLine: 2, files: { "r.sh": `sudo bash <<'EOF'\n${COMMANDS}\nEOF` } },
  { form: "a playbook", firstLine: 4, files: playbookOf(`shell: |\n${COMMANDS.replaceAll(/^/gm, "      ")}`) },
])("shows each faulty command of $form at its line", async ({ files, firstLine }) => {
  const { diagnostics } = await read(files);

  const expected = Object.keys(FAULTY_COMMANDS).map((rule, index) => `${firstLine + index} ${rule}`);
  expect(diagnostics.map(({ line, rule }) => `${line} ${rule}`)).toEqual(expect.arrayContaining(expected));
});

test("lists a here-document's commands", async () => {
  const script = "ssh master-0 <<EOF\nkubeadm version\nssh workstation kubeadm version\nEOF";

  const { plannedCommands } = await read({ "r.sh": script }, "kind()");

  expect(plannedCommands.map(({ line }) => line)).toEqual([1, 2, 3]);
});

test.for([
  "journalctl -fu etcd &",
  "timeout 5 ssh n2 'tail -f /a'",
  "ssh n2 'echo Next: etcdutl snapshot restore on 192.0.2.8'",
  "cat >/a <<EOF\nvendor-tool\nEOF",
  'own() { sync; }\nssh n2 "$(declare -f own); own"',
  "for name in a b; do scp /$name n2:/; done",
])("asks nothing about the script %j", async (text) => {
  const { diagnostics } = await read({ "r.sh": text });

  expect(withSeverity(diagnostics, "question", "warning")).toEqual([]);
});

test.for([
  { task: "command: etcdctl --endpoints {{ groups['all'] | first }} member list", lines: [] },
  { task: "command: etcdctl --endpoints {{ groups['all'] | first }} member lsit", lines: [3] },
  { task: "shell: command -v etcdctl etcdutl", lines: [] },
  { task: "command: { argv: [etcdctl, member, lsit] }", lines: [3] },
  { task: "shell: |\n      etcdctl member list\n      ls --all\n      etcdctl defrag --all", lines: [6] },
  { task: "shell: |\n      etcdctl defrag \\\n      {% if 1 %}\n      --cluster\n      {% endif %}", lines: [] },
])("finds errors in $task on the lines $lines", async ({ lines, task }, { skip }) => {
  const installed = await installedPrograms("etcd", undefined);
  skip(installed.length === 0, "etcd is not installed: run `drillbook install etcd`");

  const { diagnostics } = await read(playbookOf(task));

  expect(withSeverity(diagnostics, "error").map(({ line }) => line)).toEqual(lines);
});

test.for([
  { task: "import_tasks: rejion.yml", severities: ["error", "question"] },
  { task: "ping:\n- import_playbook: rejoin.yaml", severities: ["error", "question"] },
  { task: "import_tasks: rejoin.yml", severities: [] },
  { task: "include_tasks: optional.yml", severities: ["warning"] },
  { task: "ping:\n- import_playbook: ../above.yml", severities: ["warning"] },
  { task: "ping:\n- import_playbook: team.etcd.rejoin", severities: ["warning"] },
])("gives $task the severities $severities", async ({ severities, task }) => {
  const { diagnostics } = await read({ ...playbookOf(task), "rejoin.yml": "[]" });

  expect(diagnostics.map(({ severity }) => severity)).toEqual(severities);
});
