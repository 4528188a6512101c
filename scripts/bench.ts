/**
 * `npm run bench`: benchmarks the harness against its performance targets, which no test asserts. `--write` updates
 * docs/contributing/benchmarks.md.
 */
import { mkdtempDisposable } from "node:fs/promises";
import { cpus, tmpdir } from "node:os";
import { join } from "node:path";
import { benchCommands } from "./bench/commands.ts";
import { benchInspect } from "./bench/inspecting.ts";
import { benchJudging } from "./bench/judging.ts";
import { benchKindApplication } from "./bench/kind-application.ts";
import { benchKind, ONE_CONTROL_PLANE, THREE_CONTROL_PLANES } from "./bench/kind.ts";
import { benchAppend, benchK6 } from "./bench/puts.ts";
import { benchRecovery } from "./bench/recovering.ts";
import { benchSize } from "./bench/size.ts";
import { benchTracing } from "./bench/tracing.ts";
import { benchRto, benchTutorial } from "./bench/tutorial.ts";
import { publishFigures } from "./bench/publish.ts";
import { parseScriptOptions } from "./script-options.ts";

/** @returns the rows of its table. */
type Benchmark = (folder: string, rounds: number) => Promise<readonly string[]>;

const BENCHMARKS: Readonly<Record<string, Benchmark>> = {
  judge: benchJudging,
  append: benchAppend,
  k6: benchK6,
  tutorial: withBaseline(benchTutorial),
  rto: withBaseline(benchRto),
  recovery: benchRecovery,
  commands: async (folder, rounds) => benchCommands(options.baseline, folder, rounds),
  size: async (folder, rounds) => benchSize(options.baseline, folder, rounds),
  tracing: benchTracing,
  inspect: benchInspect,
  kind: async (folder, rounds) => benchKind(ONE_CONTROL_PLANE, folder, rounds),
  "kind-application": withBaseline(benchKindApplication),
  "kind-three": async (folder, rounds) => benchKind(THREE_CONTROL_PLANES, folder, rounds),
};

/** The fewest rounds that `--write` accepts. */
const MIN_ROUNDS = 5;

const USAGE = `Usage: npm run bench -- [--only ${Object.keys(BENCHMARKS).join(",")}] [--rounds 10] [--baseline CLONE] [--write]`;
const DEFAULTS = { rounds: "10", only: Object.keys(BENCHMARKS).join(","), baseline: "" };
const options = parseScriptOptions(USAGE, DEFAULTS, ["write"]);
const roundCount = Math.max(1, Math.floor(Number(options.rounds)));
const publishes = options.write;
if (!Number.isFinite(roundCount)) throw new Error("--rounds needs a number");
if (publishes && roundCount < MIN_ROUNDS) {
  throw new Error(`medians of fewer than ${MIN_ROUNDS} rounds are not published`);
}

for (const name of options.only.split(",")) {
  const benchmark = BENCHMARKS[name];
  if (benchmark === undefined) {
    throw new Error(`there is no part "${name}"; there are ${Object.keys(BENCHMARKS).join(", ")}`);
  }

  await using folder = await mkdtempDisposable(join(tmpdir(), "drillbook-bench-"));
  const method = roundCount === 1 ? "One round" : `Medians of ${roundCount} rounds (lowest to highest)`;
  const caption = `${method}, Node ${process.versions.node}, ${cpus().length} processors.`;
  const rows = await benchmark(folder.path, roundCount);
  if (rows.length === 0) continue;

  const text = [caption, "", "| figure | measured | aim | |", "|---|---|---|---|", ...rows].join("\n");
  console.log(`\n${text}\n`);
  if (publishes) await publishFigures(`bench-${name}`, text);
}

/** Skips a comparison if no clone is there to compare with. */
function withBaseline(compare: (baseline: string, ...args: Parameters<Benchmark>) => ReturnType<Benchmark>): Benchmark {
  return async (folder, rounds) => {
    if (options.baseline !== "") return compare(options.baseline, folder, rounds);

    console.log("Skipped a comparison. To run it, pass a clone of 0.8.0 with --baseline.");
    return [];
  };
}
