import { expect, test } from "vitest";
import { parseLogLine } from "./parse.ts";

const NOON_MS = Date.UTC(2027, 0, 3, 12, 0, 0, 250);

test.for([
  [
    '{"level":"fatal","ts":"2027-01-03T12:00:00.250123Z","caller":"a.go:1","msg":"no data","dir":"/d","error":"denied"}',
    { unixMs: NOON_MS, level: "error", text: "no data: denied  dir=/d" },
  ],
  ['{"level":"warn","ts":"2027-01-03T13:00:00.250+0100","msg":"slow"}', { unixMs: NOON_MS, level: "warning" }],
  ['{"level":"panic","msg":"cut of', { unixMs: undefined, level: "error" }],
  ["2027-01-03 12:00:00.250000 C | etcdmain: no data", { unixMs: NOON_MS, level: "error" }],
  ["2027-01-03 12:00:00,250 ERROR: no leader", { unixMs: NOON_MS, level: "error", text: "ERROR: no leader" }],
  ["2027-01-03 12:00:00.250 UTC [9] LOG:  ignored an ERROR", { unixMs: NOON_MS, level: "info" }],
  ["2027-01-03T12:00:00.250Z W0103 12:00:00.250 7 file.go:1] bad", { unixMs: NOON_MS, level: "warning" }],
  ['time="12:00" level=error msg="locked"', { unixMs: undefined, level: "error" }],
  ["Started etcd.service.", { unixMs: undefined, level: "info", text: "Started etcd.service." }],
] as const)("reads %s", ([line, expected]) => {
  expect(parseLogLine(line)).toMatchObject(expected);
});
