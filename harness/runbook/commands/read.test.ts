import { describe, expect, test } from "vitest";
import { runbookAt } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { readCommands, readRunbookCommands } from "./read.ts";

const SYNTAX = { programs: { etcd: "flags", etcdctl: "subcommands", etcdutl: "subcommands" } } as const;

const read = (text: string) => readCommands({ id: "one", line: 4, text }, SYNTAX);

/** Program and arguments of each command, or why it was not read. */
const callsIn = (commands: string) =>
  read(commands).map(({ program, words, parseError }) =>
    program === null
      ? `? ${parseError}`
      : [program, ...words, ...(parseError === null ? [] : [`? ${parseError}`])].join(" "),
  );

describe("readCommands", () => {
  test.each([
    ["etcdctl member list", ["etcdctl member list"]],
    ["/usr/local/bin/etcdctl member list -w=table", ["etcdctl member list -w=table"]],
    [`ETCDCTL_ENDPOINTS="$X" etcdctl member add "$NAME" --peer-urls="$PEER"`, ["etcdctl member add … --peer-urls=…"]],
    ["until etcdctl endpoint health; do sleep 1; done", ["etcdctl endpoint health"]],
    ["x=$(etcdctl member list | cut -d, -f1)", ["etcdctl member list"]],
    ["x=`etcdctl member list`", ["etcdctl member list"]],
    [`echo "$(etcdctl alarm list)"`, ["etcdctl alarm list"]],
    ["if ! etcdctl get a; then etcdutl snapshot status b || true; fi", ["etcdctl get a", "etcdutl snapshot status b"]],
    ["f() { etcdctl defrag --cluster; }; f", ["etcdctl defrag --cluster"]],
    [
      "for id in $(etcdctl member list); do etcdctl member remove $id; done",
      ["etcdctl member list", "etcdctl member remove … ? unquoted values may expand to flags (…)"],
    ],
    ["sudo -u etcd timeout 5s env A=b etcdctl alarm disarm", ["etcdctl alarm disarm"]],
    [`etcdctl put k "$(cat file)"`, ["etcdctl put k …"]],
    ["systemctl start etcd", []],
    ["grep etcdctl file; rm -rf /var/lib/etcd", []],
    ["# etcdctl member list", []],
  ])("lists the calls in %s", (commands, expected) => {
    expect(callsIn(commands)).toEqual(expected);
  });

  test.each([
    [`$ETCDCTL member list`, ["? the program's name is only known at run time"]],
    [`"$BIN/etcdctl" member list`, ["etcdctl member list"]],
    [`bash -c 'etcdctl member list'`, ["? etcdctl is run through bash"]],
    [`kubectl exec etcd-0 -- ls`, []],
    [`docker exec x etcdctl member list`, ["? etcdctl is run through docker"]],
    [`etcdctl member list $FLAGS`, ["etcdctl member list … ? unquoted values may expand to flags (…)"]],
    [`etcdctl "\${args[@]}"`, ["etcdctl … ? unquoted values may expand to flags (…)"]],
  ])("reports what it cannot parse in %s", (commands, expected) => {
    expect(callsIn(commands)).toEqual(expected);
  });

  test("reports a syntax error", () => {
    expect(callsIn("if etcdctl member list; then")).toContainEqual(expect.stringContaining("syntax is invalid"));
  });

  test("gives each call its line in the runbook", () => {
    expect(read("true\n\netcdctl member list &&\n  etcdctl alarm list").map(({ line }) => line)).toEqual([6, 7]);
  });
});

test("parses every call of the quorum-loss runbook", () => {
  const file = new URL("../../../scenarios/etcd/quorum-loss/runbook.md", import.meta.url);
  const commands = readRunbookCommands(runbookAt(file.pathname), SYNTAX);
  expect(commands.filter(({ parseError }) => parseError !== null)).toEqual([]);
  expect(commands.length).toBeGreaterThan(15);
});
