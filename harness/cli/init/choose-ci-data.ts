/** Which data the drills of the nightly job start with. */
import { badInput, listOf, MAX_GIGABYTES } from "../../core/index.ts";
import type { DrillSummary } from "../../runner/load/read-scenarios.ts";
import type { Interview } from "./interview.ts";

/** The options of `run` that `init --ci` passes on. */
export interface DataFlags {
  readonly size?: number | undefined;
  /** A path on the CI runner. */
  readonly data?: string | undefined;
}

const DEFAULT = { value: "default", description: "about 200 kB of test data, so recoveries are quicker than yours" };
const SIZE = { value: "size", description: "generated data, as much as your cluster has (--size)" };
const BACKUP = { value: "data", description: "your own etcd backup, which the job must fetch (--data)" };

/** The path becomes a word in YAML and in shell commands. */
const PLAIN_PATH = /^[\w./][\w./+=-]*$/;
const MIN_GIGABYTES = 0.001;

/**
 * Returns the options for `drillbook run`, such as `--size 2`, or "" for the default data.
 * @throws DrillError `usage` if a drill would refuse them.
 */
export async function chooseCiData(
  flags: DataFlags,
  drills: readonly DrillSummary[],
  interview: Interview,
): Promise<string> {
  const isGiven = (flags.size ?? flags.data) !== undefined;
  const { data, size } = isGiven ? flags : await askForData(drills, interview);

  if (size !== undefined) return optionUnless(findSizeProblem(size, drills), "--size", String(size));
  if (data !== undefined) return optionUnless(findBackupProblem(data, drills), "--data", data);
  return "";
}

function optionUnless(problem: string | undefined, flag: string, value: string): string {
  if (problem !== undefined) throw badInput(`${flag}: ${problem}`);
  return `${flag} ${value}`;
}

async function askForData(drills: readonly DrillSummary[], interview: Interview): Promise<DataFlags> {
  const { prompts } = interview;
  const sizeProblem = findSizeProblem(MIN_GIGABYTES, drills);
  if (sizeProblem !== undefined) {
    interview.say(`Data: what each drill declares. ${sizeProblem}`);
    return {};
  }

  const answer = await interview.settle({
    label: "Data",
    text: "Which data should the nightly drills recover?",
    flag: "--size or --data",
    given: undefined,
    choices: drills.every(({ startData }) => startData?.takesBackup) ? [DEFAULT, SIZE, BACKUP] : [DEFAULT, SIZE],
    fallback: { value: DEFAULT.value, origin: "which is about 200 kB of test data unless a drill declares more" },
  });
  if (prompts === undefined || answer === DEFAULT.value) return {};

  if (answer === SIZE.value) {
    const findProblem = (reply: string): string | undefined => findSizeProblem(Number(reply), drills);
    return { size: Number(await prompts.askUntilValid("How many gigabytes, such as 0.5?", "", findProblem)) };
  }

  const findProblem = (reply: string): string | undefined => findBackupProblem(reply, drills);
  return { data: await prompts.askUntilValid("At which path will the runner have the backup?", "", findProblem) };
}

function findSizeProblem(gigabytes: number, drills: readonly DrillSummary[]): string | undefined {
  const isInRange = gigabytes >= MIN_GIGABYTES && gigabytes <= MAX_GIGABYTES;
  if (!isInRange) return `Expected a size in GB from ${MIN_GIGABYTES} to ${MAX_GIGABYTES}, such as 0.5.`;

  const unfit = drills.filter(({ startData }) => startData === undefined || gigabytes * 1e9 > startData.maxBytes);
  return describeUnfit(unfit, "that much generated data", "data: { gigabytes }");
}

function findBackupProblem(path: string, drills: readonly DrillSummary[]): string | undefined {
  if (!PLAIN_PATH.test(path)) return "Expected the path of one file on the runner, without blanks or variables.";

  const unfit = drills.filter(({ startData }) => startData?.takesBackup !== true);
  return describeUnfit(unfit, "an etcd backup", "data: { snapshot }");
}

/** The job passes the same options to all drills. */
function describeUnfit(drills: readonly DrillSummary[], data: string, option: string): string | undefined {
  if (drills.length === 0) return undefined;

  const names = listOf(drills.map(({ id }) => id));
  return `${names} cannot start with ${data}. For any other drill, add ${option} to its cluster in drill.ts.`;
}
