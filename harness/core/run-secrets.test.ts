import { expect, test } from "vitest";
import { KnownSecrets, OutputTail } from "./run-secrets.ts";

const HIDDEN = "[secret left out: value of a variable]";

test.for([
  ["login --password $'tr0ub#dor'", "tr0ub#dor"],
  ['login --password "2 words or more"', "2 words or more"],
  ["DB_PASSWORD=correcthorse", "correcthorse"],
  ["DB_PASSWORD='p@ss/w0rd'", "p%40ss%2Fw0rd"],
] as const)("hides the secret of %s when it is printed alone", ([script, printed]) => {
  const secrets = new KnownSecrets();
  secrets.addFrom(script);

  expect(secrets.redact(printed).text).toBe(HIDDEN);
});

test("hides the values of placeholders and nested variables with telling names", () => {
  const secrets = new KnownSecrets();
  secrets.addVariables({ "<root password>": "swordfish", database: { token: "sesame", host: "berlin" } });

  expect(secrets.redact("swordfish sesame berlin").text).toBe(`${HIDDEN} ${HIDDEN} berlin`);
});

test("leaves its own placeholder alone when a password is one of its words", () => {
  const secrets = new KnownSecrets();
  secrets.add(["secret"]);

  expect(secrets.redact(HIDDEN).text).toBe(HIDDEN);
});

test("replaces a secret before its name is cut off", () => {
  const tail = new OutputTail(20);
  tail.write(Buffer.from("password="));
  tail.write(Buffer.from(`${"x".repeat(100)} end`));

  expect(tail.text()).toBe(" named a secret] end");
});
