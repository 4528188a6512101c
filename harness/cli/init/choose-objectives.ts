/** Asks how long a recovery may take, and how much it may lose. */
import { badInput, DURATION_SCHEMA, millisecondsOf, parseDurationMs } from "../../core/index.ts";
import type { Interview } from "./interview.ts";

export interface Objectives {
  readonly rto: string;
  readonly rpo: string;
}

const QUESTIONS: Objectives = {
  rto: "What is your RTO: how long may the recovery take?",
  rpo: "What is your RPO: how much recent data can you afford to lose, as a duration?",
};

/** Without a terminal or a flag, takes the default and says so. @throws DrillError `usage` for a malformed flag. */
export async function chooseObjectives(
  flags: Partial<Objectives>,
  defaults: Objectives,
  interview: Interview,
): Promise<Objectives> {
  const rto = await chooseObjective("rto", flags.rto, defaults.rto, interview);
  const rpo = await chooseObjective("rpo", flags.rpo, defaults.rpo, interview);
  return { rto: normalize(rto), rpo: normalize(rpo) };
}

/** Writes "15 minutes" or "1d" in a unit that a drill accepts. */
function normalize(duration: string): string {
  if (DURATION_SCHEMA.safeParse(duration).success) return duration;

  const milliseconds = Math.ceil(parseDurationMs(duration) ?? 0);
  const unit = (["h", "m", "s"] as const).find((name) => milliseconds % millisecondsOf(`1${name}`) === 0) ?? "ms";
  return `${milliseconds / millisecondsOf(`1${unit}`)}${unit}`;
}

async function chooseObjective(
  name: keyof Objectives,
  given: string | undefined,
  fallback: string,
  interview: Interview,
): Promise<string> {
  if (given !== undefined) {
    const problem = problemWith(name, given);
    if (problem !== undefined) throw badInput(`--${name}: ${problem}`);
    return given;
  }

  if (interview.prompts === undefined) {
    interview.say(`${name.toUpperCase()}: ${fallback}, Drillbook's default. Set yours with --${name}, or in drill.ts.`);
    return fallback;
  }
  return interview.prompts.askUntilValid(QUESTIONS[name], fallback, (reply) => {
    const cannotBeMet = name === "rpo" && parseDurationMs(reply) === 0 && parseDurationMs(fallback) !== 0;
    return cannotBeMet
      ? "This recovery loses the most recent writes, so it cannot meet an RPO of 0s."
      : problemWith(name, reply);
  });
}

function problemWith(name: keyof Objectives, duration: string): string | undefined {
  const milliseconds = parseDurationMs(duration);
  if (typeof milliseconds !== "number") return "Expected a duration such as 90s, 15m or 1h.";

  if (name === "rpo") return undefined;

  // The RTO is also the timeout of each step.
  const isInRange = milliseconds > 0 && milliseconds <= millisecondsOf("24h");
  return isInRange ? undefined : "The RTO must be longer than 0s, and at most 24h.";
}
