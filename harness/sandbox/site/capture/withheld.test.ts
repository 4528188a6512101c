import { expect, test } from "vitest";
import { fillWithheld, keepAnswers } from "./withheld.ts";

test.for([
  ["A=<withheld>\nB=<withheld>", "XA=1\nB=two words\n", "A=\nB=two words"],
  ["Environment=A=<withheld> B=<withheld> C=1", 'Environment=A=1 "B=2 3" C=0\n', 'Environment=A=1 "B=2 3" C=1'],
  ['ARGS="--password=<withheld> -v"', 'ARGS="--password=test -x"\n', 'ARGS="--password=test -v"'],
  ['Environment="TOKEN=<withheld>"', 'Environment="TOKEN="\n', 'Environment="TOKEN="'],
  ["region: <withheld>\nzone: <withheld>", "region: north\n", "region: north\nzone:"],
] as const)("fills %j from %j", ([content, siteContent, expected]) => {
  expect(fillWithheld(content, siteContent)).toBe(expected);
});

const COMMAND = "ExecStop=a __WITHHELD__\n";
const UNIT = `[Service]\n${COMMAND}ExecStop=b\n${COMMAND}User=kv\n`;

test.for([
  { edit: "left open", answer: COMMAND },
  { edit: "filled in", answer: "ExecStop=a test\n" },
  { edit: "commented out", answer: `#${COMMAND}` },
  { edit: "deleted", answer: "" },
  { edit: "rewritten", answer: "ExecStop=c \\\n  d\nExecStop=e\n" },
])("keeps a command that was $edit, although the host has changed another", ({ answer }) => {
  const answered = keepAnswers(UNIT).replace(`\n${COMMAND}`, `\n${answer}`);

  expect(keepAnswers(UNIT.replace("=b", "=new"), answered)).toBe(answered.replace("=b", "=new"));
});

test("takes no answer from a command that an earlier version copied whole", () => {
  expect(keepAnswers("ExecStop=a --key=__WITHHELD__\n", "ExecStop=a --key=CANARY\n")).not.toContain("CANARY");
});

test.for([
  ["A=__WITHHELD__\nB=__WITHHELD__\n", "A=two words\n", "A=two words\nB=__WITHHELD__\n"],
  ["Environment=A=__WITHHELD__ B=__WITHHELD__\n", 'Environment="A=1 2" B=\n', 'Environment="A=1 2" B=\n'],
] as const)("answers the variables of %j from %j", ([content, siteContent, expected]) => {
  expect(keepAnswers(content, siteContent)).toBe(expected);
});
