/** Lists what a runbook needs of the real hosts, so that `capture` can ask them for it. */
import { posix } from "node:path";
import { hasSubcommand } from "../commands/calls.ts";
import { assignmentsOf, programOf, type ProgramCall } from "../commands/list-calls.ts";
import type { Snippet } from "../commands/snippet.ts";
import { WORKSTATION_ROLE, type RunEnv } from "../run-env.ts";
import type { Dependency, LocatedDependency } from "./dependency.ts";
import { dependenciesAt } from "./list-dependencies.ts";
import { dependenciesOfCall, fileOperandsOf, loginsOf, valuesOf, withoutGlob, type CallDependency } from "./of-call.ts";

/** A dependency, with what tells which real host must have it. */
export interface ProductionDependency extends LocatedDependency {
  /** The host as the command names it, if the dependency is needed over SSH. It overrides `machine`. */
  readonly sshHost: string | undefined;
  /** Whether the command reads the file as a snapshot. */
  readonly isSnapshot: boolean;
}

/** The TLS files of one call of etcdctl. */
export interface ClientCertificate {
  readonly ca: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
}

/** What a runbook needs, without what only the workstation must have. */
export interface ProductionNeeds {
  readonly dependencies: readonly ProductionDependency[];
  readonly certificates: readonly ClientCertificate[];
}

const NO_DRILL: RunEnv = { nodes: [], members: [], roles: { preparation: [], recovery: [] } };

/** What these hold today says nothing about the day of a recovery. */
const VOLATILE_PATH = /^\/(?:dev|proc|run|sys|tmp|var\/run|var\/tmp)(?:\/|$)/;

/** Unlike `listDependencies`, this includes data and backups, since the real hosts can confirm those. */
export function listProductionNeeds(snippets: readonly Snippet[]): ProductionNeeds {
  const dependencies = snippets.flatMap((snippet, index) => {
    const context = { env: NO_DRILL, hosts: {}, snippet, snippets: snippets.slice(0, index + 1) };

    return reachedCallsOf(snippet).flatMap((call) => {
      const located = dependenciesAt(call, context, [...dependenciesOfCall(call), ...operandFilesOf(call)]);
      return located.map((dependency) => ({
        ...dependency,
        sshHost: sshHostOf(dependency, call),
        isSnapshot: snapshotsOf(call).includes(dependency.name),
      }));
    });
  });

  const ofHosts = dependencies.filter(({ machine, sshHost }) => (sshHost ?? machine) !== WORKSTATION_ROLE);
  return {
    dependencies: ofHosts.filter(({ name }) => !VOLATILE_PATH.test(name)),
    certificates: [...certificatesOf(snippets.flatMap(reachedCallsOf))],
  };
}

function reachedCallsOf({ calls }: Snippet): readonly ProgramCall[] {
  return calls.filter(({ isReached }) => isReached);
}

function operandFilesOf(call: ProgramCall): readonly CallDependency[] {
  // In `grep -A 2 /registry`, the number would be taken for the pattern, and the pattern for a file.
  const words = programOf(call) === "grep" ? call.words.filter((word) => !/^\d+$/.test(word)) : call.words;
  const paths = [...fileOperandsOf({ ...call, words }), ...snapshotsOf(call)].map(withoutGlob);
  const absolutePaths = paths.filter((path) => posix.isAbsolute(path));

  return absolutePaths.map((path) => ({ kind: "file", name: posix.resolve(path), isOftenOptional: true }));
}

/** The operand of `snapshot restore FILE` or `snapshot status FILE`. */
function snapshotsOf(call: ProgramCall): readonly string[] {
  const args = call.words.slice(1);
  const isEtcdTool = ["etcdctl", "etcdutl"].includes(programOf(call));

  return isEtcdTool && hasSubcommand(args, "snapshot restore", "snapshot status")
    ? valuesOf(["restore", "status"], args)
    : [];
}

/** The user of `ssh ops@kv1` must exist on kv1, and not where the command is typed. */
function sshHostOf({ kind, name }: Dependency, call: ProgramCall): string | undefined {
  const hasLoginOption = valuesOf(["-l"], call.words).includes(name);
  const login = loginsOf(call).find((destination) => hasLoginOption || destination.startsWith(`${name}@`));

  return kind === "user" && login !== undefined ? login.replace(/.*@/, "") : call.host;
}

function* certificatesOf(calls: readonly ProgramCall[]): Generator<ClientCertificate> {
  const assignments: string[] = [];

  for (const call of calls) {
    assignments.push(...assignmentsOf(call).map((text) => text.replaceAll(/["']/g, "")));
    if (programOf(call) !== "etcdctl") continue;

    const pathOf = (option: string): string | undefined =>
      valuesOf([`--${option}`], call.words).at(-1) ?? valuesOf([`ETCDCTL_${option.toUpperCase()}`], assignments).at(-1);
    yield { ca: pathOf("cacert"), cert: pathOf("cert"), key: pathOf("key") };
  }
}
