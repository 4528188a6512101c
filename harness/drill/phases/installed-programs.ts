/** Asks the programs that a site's installer has left for their help. They run only on the machines, never on the host. */
import { shellQuote } from "../../core/index.ts";
import type { ProgramHelpEntry } from "../../ledger/index.ts";
import { nodeNamed, storeOf, type CliSyntax } from "../../sandbox/store/index.ts";
import type { PhaseContext } from "./stage.ts";

const HELP_TIMEOUT_MS = 30_000;

type Answer = Pick<ProgramHelpEntry, "exitCode" | "output">;

/** The store's programs on installed machines. */
export interface InstalledPrograms {
  /** Leaves out a program that no member has. A step that calls it fails by itself. */
  readonly cliSyntax: CliSyntax;
  readonly ask: (program: string, args: readonly string[]) => Promise<Answer>;
}

/** Finds each program on the first member that has it. */
export function installedProgramsOf({ cluster, drill: { platform }, run }: PhaseContext): InstalledPrograms {
  const hosts = platform.site?.hosts ?? [];
  const hostWith = (program: string) => hosts.find(({ programs }) => programs?.[program]?.length);
  const styles = Object.entries(storeOf(platform).cliSyntax.programs);

  const ask = async (program: string, args: readonly string[]): Promise<Answer> => {
    const host = hostWith(program);
    const [path = program] = host?.programs?.[program] ?? [];
    // Variables such as ETCDCTL_API or ETCD_NAME would change the answer.
    const command = `env -i PATH="$PATH" ${[path, ...args].map(shellQuote).join(" ")}`;

    const chunks: Uint8Array[] = [];
    const output = (chunk: Uint8Array): void => void chunks.push(chunk);
    await using session = await nodeNamed(cluster.nodes, host?.name ?? "").machine.openSession({});
    const { exitCode } = await session.run(command, { timeoutMs: HELP_TIMEOUT_MS, signal: run.signal, output });
    return { exitCode, output: Buffer.concat(chunks).toString() };
  };

  return { cliSyntax: { programs: Object.fromEntries(styles.filter(([name]) => hostWith(name) !== undefined)) }, ask };
}
