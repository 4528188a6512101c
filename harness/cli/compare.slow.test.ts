/** `compare` with real drills, for each form of runbook. */
import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { test } from "vitest";
import { commitChange, createRepository, PROJECT_WITH_SITE, UNIT_FILE } from "../../fixtures/helpers/git-project.ts";
import { startDrillbook } from "../../fixtures/helpers/live/drillbook-process.ts";
import { programsOrSkip } from "../../fixtures/helpers/live/programs.ts";

const drillWith = (
  runbook: string,
): string => `import { commands, defineDrill, etcd, playbook, script } from "drillbook";
const fault = commands({ effect: "is stopped", targets: "all", run: "pkill -9 -x etcd; systemctl stop etcd", symptom: "! pidof etcd" });
export default defineDrill({ title: "etcd is stopped", cluster: etcd({ members: 1 }), fault, runbook: ${runbook} });`;
const FUNCTION = "async ({ members }) => {\n  await members[0].$`COMMAND`;\n}";

/** The files of a drill, and the source location of COMMAND in them. */
const FORMS: Readonly<Record<string, readonly [Record<string, string>, string]>> = {
  Markdown: [
    {
      "drill.ts": drillWith('"r.md"'),
      "r.md": "```sh\nCOMMAND\n```\n",
      "r.plan.yaml": "runbook: r.md\nsteps: [{ block: systemctl start, on: n1 }]\nreviewed: { (top): 75544d }",
    },
    "r.md:2",
  ],
  "a script and the file beside it": [
    { "drill.ts": drillWith('script("r.sh", { on: "n1" })'), "r.sh": "source ./lib.sh\n", "lib.sh": "true\nCOMMAND\n" },
    "lib.sh:2",
  ],
  "a playbook": [
    {
      "drill.ts": drillWith('playbook("r.yml")'),
      "r.yml": "- hosts: all\n  gather_facts: false\n  tasks:\n    - shell: COMMAND\n",
    },
    "r.yml:4",
  ],
  "a function that imports a package": [
    { "drill.ts": drillWith('"r.ts"'), "r.ts": `import "yaml";\nexport default ${FUNCTION};` },
    "r.ts:3",
  ],
  "a function in the drill": [{ "drill.ts": drillWith(FUNCTION) }, "drill.ts:4"],
};

test.concurrent.for(Object.entries(FORMS))(
  "compare names the broken line of %s",
  async ([, [files, location]], context) => {
    await programsOrSkip(context, "etcd", "ansible-playbook");
    using project = mkdtempDisposableSync(join(tmpdir(), "drillbook-compare-test-"));
    const cwd = project.path;
    const write = (command: string): void => {
      for (const [name, text] of Object.entries(files)) {
        writeFileSync(join(cwd, "stopped", name), text.replace("COMMAND", command));
      }
    };
    const commit = "git add stopped && git -c user.name=test -c user.email=test@localhost commit -qm runbook";
    mkdirSync(join(cwd, "stopped"));
    symlinkSync(join(import.meta.dirname, "../../node_modules"), join(cwd, "node_modules"));
    write("systemctl start etcd");
    await execa("sh", ["-c", `git init -q && ${commit}`], { cwd });
    write("systemctl start --wrong etcd");
    await execa("sh", ["-c", commit], { cwd });
    const args = ["compare", "./stopped", "--base=HEAD~", "--head=HEAD", "--rate=20", "--fail-on=worse"];
    await using run = startDrillbook(args, { cwd, stateDir: join(cwd, "state") });
    context.expect((await run.ended).exitCode, run.err()).toBe(1);

    const paragraphs = run.out().split("\n\n");
    const [heading] = paragraphs;
    const headline = paragraphs.find((paragraph) => paragraph.startsWith("Head: "));
    const tableIndex = paragraphs.findIndex((paragraph) => paragraph.startsWith("|"));
    const failedStep = paragraphs[tableIndex - 1];
    context.expect(heading).toMatch(/^### stopped\/.*: no longer works$/);
    context.expect(headline).toMatch(/^Head: (Stopped|.*; the runbook stopped) at /);
    context.expect(failedStep).toContain(`failed on n1: exit 1 \\(stopped/${location}\\)`);
  },
);

test.for([
  ["no longer works", "a typo in a helper", "sed -i 's/systemctl start/systemctl strat/' lib/start.sh", 1],
  ["no longer works", "another data directory in the site", `sed -i s,/var/lib/etcd,/srv/etcd, ${UNIT_FILE}`, 1],
  ["still works", "a comment in the runbook", "echo '# A comment' >>runbooks/restart.sh", 0],
] as const)("answers %s for a pull request with %s", async ([answer, , change, exitCode], context) => {
  await programsOrSkip(context, "etcd");
  const cwd = createRepository(PROJECT_WITH_SITE);
  commitChange(cwd, change);

  const args = ["compare", "--base=HEAD~", "--rate=20", "--fail-on=worse"];
  await using run = startDrillbook(args, { cwd, stateDir: join(cwd, "state") });

  context.expect((await run.ended).exitCode, run.err()).toBe(exitCode);
  context.expect(run.out(), run.err()).toContain(`### runbooks/restart.sh: ${answer}`);
});
