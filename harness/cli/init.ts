/** `init`: creates a config file, a drill and its runbook. Never overwrites a file. */
import { dataDirsIn } from "../runbook/index.ts";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, parse, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { badInput, PROGRAM } from "../core/index.ts";
import { listScenariosIn, CONFIG_FILE, readProjectConfig } from "./catalogue.ts";
import { read } from "./read.ts";
import type { Terminal } from "./terminal.ts";

const TEMPLATE_DIR = fileURLToPath(new URL("templates", import.meta.url));

const CI_JOB_BY_SYSTEM = {
  github: { file: ".github/workflows/drills.yml", next: "Then start the workflow Drills once by hand." },
  gitlab: { file: ".gitlab/drills.yml", next: "Then follow the three steps at the top of .gitlab/drills.yml." },
  kubernetes: { file: "drills.cronjob.yml", next: "Then follow the two steps at the top of drills.cronjob.yml." },
} as const;
/** The values of `--ci`. */
export type CiSystem = keyof typeof CI_JOB_BY_SYSTEM;

/** The maximum number of CI shards. Each shard repeats the whole installation, so more would save little time. */
const MAX_SHARDS = 4;

/** Creates a drill for `runbook`, or else an example. `ci` adds a CI job, and omits the example if drills exist. */
export async function init(runbook: string | undefined, ci: CiSystem | undefined, terminal: Terminal): Promise<number> {
  const { cwd, stdout } = terminal;
  if (runbook !== undefined && !existsSync(resolve(cwd, runbook))) throw badInput(`There is no runbook ${runbook}.`);
  const config = readProjectConfig(cwd) ?? { scenarios: "drills", builtIn: true };
  const name =
    parse(runbook ?? "")
      .name.toLowerCase()
      .match(/[a-z0-9]+/g)
      ?.join("-") ?? "quorum-loss";
  const scenarioDir = resolve(cwd, config.scenarios, name);
  const readTemplate = (file: string): string => readFileSync(join(TEMPLATE_DIR, file), "utf8");
  const addFile = (path: string, text: string): void => {
    stdout.write(`${existsSync(path) ? "kept   " : "created"} ${relative(cwd, path)}\n`);
    mkdirSync(dirname(path), { recursive: true });
    if (!existsSync(path)) writeFileSync(path, text);
  };
  addFile(join(cwd, CONFIG_FILE), `${JSON.stringify(config, null, 2)}\n`);
  addFile(join(cwd, ".gitignore"), "node_modules/\nreports/\nevidence/\ndrill-history/\nshards/\n.drillbook-cache/\n");
  if (runbook !== undefined) {
    const file = resolve(cwd, runbook);
    addFile(join(scenarioDir, "drill.ts"), renderDrillModule(relative(scenarioDir, file), readFileSync(file, "utf8")));
    stdout.write("\n");
    await read({ file: runbook, drill: name, format: "text", write: true }, terminal);
  } else if (ci === undefined || listScenariosIn(dirname(scenarioDir)).length === 0) {
    addFile(join(scenarioDir, "drill.ts"), renderDrillModule("runbook.md", ""));
    for (const file of ["runbook.md", "runbook.drill.yaml"]) addFile(join(scenarioDir, file), readTemplate(file));
    stdout.write(`\nRun it: ${PROGRAM} run ${name}\n`);
  }
  if (ci === undefined) return 0;

  const shardNumbers = listScenariosIn(dirname(scenarioDir))
    .slice(0, MAX_SHARDS)
    .map((_, index) => index + 1);
  const renderTemplate = (file: string): string =>
    readTemplate(file)
      .replaceAll("__SHARDS__", shardNumbers.join(", "))
      .replaceAll("__DRILLS__", relative(cwd, dirname(scenarioDir)) || ".");
  addFile(join(dirname(scenarioDir), "nightly.sh"), renderTemplate("nightly.sh"));
  addFile(join(cwd, CI_JOB_BY_SYSTEM[ci].file), renderTemplate(`${ci}.yml`));
  stdout.write(
    `\nCommit these with package.json, package-lock.json and drillbook-*.tgz, but not reports/ or drill-history/.\n${CI_JOB_BY_SYSTEM[ci].next}\n`,
  );
  return 0;
}

function renderDrillModule(runbook: string, text: string): string {
  const envFilePath = /\/etc\/(?:(?:default|sysconfig)\/etcd|(?:etcd\/)?etcd\.(?:env|conf))(?!\.?\w)/.exec(text)?.[0];
  const pathOptions = Object.entries({ environmentFile: envFilePath, dataDir: dataDirsIn(text)[0] });
  const options = pathOptions.map(([name, path]) => (path === undefined ? "" : `, ${name}: "${path}"`)).join("");
  return `import { defineDrill, etcd, loseMajority } from "drillbook";

export default defineDrill({
  title: "Two of three etcd members are lost",
  cluster: etcd({ members: 3${options} }),
  fault: loseMajority({ survivor: "leader" }),
  runbook: ${JSON.stringify(runbook)},
  objectives: { rto: "2m", rpo: "0s" },
});
`;
}
