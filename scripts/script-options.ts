/** Option parsing for scripts. Rejects unknown options, so that a typo does not waste a run of several hours. */
import { parseArgs } from "node:util";

/**
 * Parses the command line. `--help` prints the usage and exits with 0; an unknown option exits with 2.
 * @param defaults the default of each option that takes a value.
 */
export function parseScriptOptions<const ValueOptionName extends string, const FlagName extends string>(
  usage: string,
  defaults: Readonly<Record<ValueOptionName, string>>,
  flags: readonly FlagName[],
): Record<ValueOptionName, string> & Record<FlagName, boolean> {
  const options = Object.fromEntries([
    ...Object.entries<string>(defaults).map(([name, value]) => [name, { type: "string", default: value }] as const),
    ...[...flags, "help"].map((name) => [name, { type: "boolean", default: false }] as const),
  ]);

  try {
    const values: Readonly<Record<string, unknown>> = parseArgs({ options, strict: true }).values;
    if (values["help"] !== true) return values as Record<ValueOptionName, string> & Record<FlagName, boolean>;
    console.log(usage);
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n${usage}`);
    process.exit(2);
  }

  process.exit(0);
}
