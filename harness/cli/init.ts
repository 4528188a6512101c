/** `init`: a config file, one drill and its runbook. Overwrites nothing. */
import { dataDirsIn } from "../runbook/index.ts";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, parse, relative, resolve } from "node:path";
import { badInput, PROGRAM } from "../core/index.ts";
import { CONFIG_FILE, configOf, SCENARIOS_DIR } from "./catalogue.ts";
import { read } from "./read.ts";
import type { Terminal } from "./terminal.ts";

const EXAMPLE = join(SCENARIOS_DIR, "../fixtures/init");

/** @param runbook the user's own; left out: an example is written. @returns the exit code. */
export async function init(runbook: string | undefined, terminal: Terminal): Promise<number> {
  const { cwd, stdout } = terminal;
  if (runbook !== undefined && !existsSync(resolve(cwd, runbook))) throw badInput(`There is no runbook ${runbook}.`);
  const config = configOf(cwd) ?? { scenarios: "drills", builtIn: true };
  const name =
    parse(runbook ?? "")
      .name.toLowerCase()
      .match(/[a-z0-9]+/g)
      ?.join("-") ?? "quorum-loss";
  const folder = resolve(cwd, config.scenarios, name);
  const create = (path: string, text: string): void => {
    stdout.write(`${existsSync(path) ? "kept   " : "created"} ${relative(cwd, path)}\n`);
    mkdirSync(dirname(path), { recursive: true });
    if (!existsSync(path)) writeFileSync(path, text);
  };
  create(join(cwd, CONFIG_FILE), `${JSON.stringify(config, null, 2)}\n`);
  create(
    join(folder, "drill.ts"),
    runbook === undefined
      ? scenario("runbook.md", "")
      : scenario(relative(folder, resolve(cwd, runbook)), readFileSync(resolve(cwd, runbook), "utf8")),
  );
  if (runbook === undefined) {
    for (const file of ["runbook.md", "runbook.drill.yaml"])
      create(join(folder, file), readFileSync(join(EXAMPLE, file), "utf8"));
    stdout.write(`\nRun it: ${PROGRAM} run ${name}\n`);
  } else {
    stdout.write("\n");
    await read({ file: runbook, drill: name, format: "text", write: true }, terminal);
  }
  return 0;
}

function scenario(runbook: string, text: string): string {
  const variables = /\/etc\/(?:(?:default|sysconfig)\/etcd|(?:etcd\/)?etcd\.(?:env|conf))(?!\.?\w)/.exec(text)?.[0];
  const own = Object.entries({ environmentFile: variables, dataDir: dataDirsIn(text)[0] });
  const options = own.map(([name, path]) => (path === undefined ? "" : `, ${name}: "${path}"`)).join("");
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
