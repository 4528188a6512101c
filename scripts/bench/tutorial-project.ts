/** The etcd tutorial's project, with the package that a clone builds. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { execa } from "execa";

export const THIS_CLONE: string = join(import.meta.dirname, "../..");

const TEMPLATES = join(THIS_CLONE, "harness/cli/init/templates");

const DRILL = `import { defineDrill, etcd, loseMajority } from "drillbook";

export default defineDrill({
  title: "Two of three members lose their data, and the leader survives",
  cluster: etcd({ members: 3 }),
  fault: loseMajority({ survivor: "leader" }),
  runbook: "../../runbook.md",
  objectives: { rto: "2m", rpo: "0s" },
});
`;

export interface TimedCommand {
  readonly seconds: number;
  /** Of the whole host, so it includes the machines and the kernel's work for them. Nothing else may run meanwhile. */
  readonly cpuSeconds: number;
}

/** Runs `drillbook` with these arguments in the project, whose drill is `restore`. Throws unless it exits with 0. */
export type RunInProject = (...args: readonly string[]) => Promise<TimedCommand>;

export async function createTutorialProject(clone: string, folder: string): Promise<RunInProject> {
  const packageFolder = join(folder, "node_modules/drillbook");
  await mkdir(join(folder, "drills/restore"), { recursive: true });
  await execa(process.execPath, ["scripts/build.mjs", packageFolder], { cwd: clone });

  const files = {
    "package.json": '{ "type": "module" }\n',
    "drillbook.config.json": '{ "scenarios": "drills" }\n',
    "drills/restore/drill.ts": DRILL,
    "runbook.md": await readFile(join(TEMPLATES, "runbook.md"), "utf8"),
    "runbook.plan.yaml": await readPlanWithoutConfirmation(),
  };
  for (const [path, text] of Object.entries(files)) await writeFile(join(folder, path), text);

  const run: RunInProject = async (...args) => {
    const command = join(packageFolder, "harness/cli/drillbook.js");
    const cpuSecondsBefore = await readBusySeconds();
    const { durationMs } = await execa(process.execPath, [command, ...args], { cwd: folder });

    return { seconds: durationMs / 1000, cpuSeconds: (await readBusySeconds()) - cpuSecondsBefore };
  };

  await run("read", "runbook.md", "--accept");
  return run;
}

/** Each version confirms the plan in its own way. */
async function readPlanWithoutConfirmation(): Promise<string> {
  const plan = await readFile(join(TEMPLATES, "runbook.plan.yaml"), "utf8");
  return plan.replace(/^reviewed:.*/ms, "");
}

/** The unit of /proc/stat (proc_stat(5)). */
const TICKS_PER_SECOND = 100;

async function readBusySeconds(): Promise<number> {
  const [allProcessors = ""] = (await readFile("/proc/stat", "utf8")).split("\n");
  const [, user = 0, nice = 0, system = 0, , , irq = 0, softIrq = 0] = allProcessors.split(/\s+/).map(Number);

  return (user + nice + system + irq + softIrq) / TICKS_PER_SECOND;
}
