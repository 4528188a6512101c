/** Runs the tests once on the instrumented code, and then `try-mutants.ts`, all in one worker. */
import { join, resolve } from "node:path";
import type { Plugin } from "vitest/config";
import { BaseSequencer, startVitest, type TestSpecification } from "vitest/node";
import type { Mutant } from "./mutant.ts";

interface TrialPlan {
  readonly mutants: readonly Mutant[];
  /** The CPU time after which a mutant counts as a survivor. The test beside its file always runs in full. */
  readonly budgetMs: number;
}

declare module "vitest" {
  interface ProvidedContext {
    mutation: TrialPlan;
  }
}

const TRY_MUTANTS = join(import.meta.dirname, "try-mutants.ts");

class MutantsLast extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return files.toSorted((a, b) => Number(a.moduleId === TRY_MUTANTS) - Number(b.moduleId === TRY_MUTANTS));
  }
}

/** Sets the process's exit code if a test fails without a mutant. */
export async function runVitest(
  testFiles: readonly string[],
  codeByPath: ReadonlyMap<string, string>,
  plan: TrialPlan,
): Promise<void> {
  const switchFile = JSON.stringify(join(import.meta.dirname, "mutant-switch.ts"));
  const replacements = new Map(codeByPath);
  replacements.set(resolve("harness/core/memoize.ts"), `export { memoize } from ${switchFile};`);

  const plugin: Plugin = { name: "mutants", enforce: "pre", load: (path) => replacements.get(path) };
  const test = {
    include: [...testFiles, TRY_MUTANTS],
    setupFiles: ["fixtures/helpers/vitest/property-seed.ts", join(import.meta.dirname, "record-tests.ts")],
    provide: { mutation: plan },
    // The cache does not know which mutants a module has.
    fsModuleCache: false,
    isolate: false,
    maxWorkers: 1,
    sequence: { sequencer: MutantsLast },
    bail: 1,
    // A test that times out on a busy host would kill its mutant.
    testTimeout: 0,
    // A test that is run again must not write a snapshot.
    update: "none" as const,
    silent: true,
    reporters: ["minimal"],
  };

  const vitest = await startVitest([], { config: false, watch: false }, { plugins: [plugin], test });
  await vitest.close();
}
