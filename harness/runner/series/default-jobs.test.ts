import { expect, test } from "vitest";
import { defaultJobs } from "./default-jobs.ts";

const LARGE_HOST = { cores: 16, inotifyInstances: 1024 };

test.for([
  [1, 1],
  [3, 1],
  [4, 2],
  [16, 8],
] as const)("uses %d cores for %d runs at once", ([cores, jobs]) => {
  expect(defaultJobs({}, {}, { ...LARGE_HOST, cores })).toBe(jobs);
});

test("starts fewer runs if the host has few inotify instances", () => {
  expect(defaultJobs({}, {}, { cores: 64, inotifyInstances: 128 })).toBe(4);
});

test.for([
  { title: "needs containers", needs: ["containers"], options: {} },
  { title: "reaches the external network", needs: ["outside-network"], options: {} },
  { title: "runs a real snap", needs: [], options: { with: { snap: "microk8s.snap" } } },
  { title: "has generated data", needs: [], options: { size: 2 } },
  { title: "starts from a backup", needs: [], options: { data: "night.db" } },
])("runs a drill alone if it $title", ({ needs, options }) => {
  expect(defaultJobs({ needs }, options, LARGE_HOST)).toBe(1);
});
