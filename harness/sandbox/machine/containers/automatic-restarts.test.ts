import { describe, expect, test } from "vitest";
import { automaticRestartDetector, type RestartState } from "./automatic-restarts.ts";

const running = (restarts: number): RestartState => ({ restarts, isRestarting: false });
/** The container has exited again, and its next restart is pending. */
const restarting = (restarts: number): RestartState => ({ restarts, isRestarting: true });

describe("automaticRestartDetector", () => {
  test.each<[string, readonly RestartState[], readonly boolean[]]>([
    ["detects two automatic restarts", [running(0), running(1), running(2)], [false, true, true]],
    ["ignores a restart that is counted but still pending", [restarting(1), running(1)], [false, true]],
    ["takes the first start as manual although a restart is already counted", [running(1), running(1)], [false, true]],
    [
      "detects a manual start after automatic restarts",
      [running(0), running(1), running(2), running(0), running(1)],
      [false, true, true, false, true],
    ],
    ["takes restarts as manual while the count stays 0", [running(0), running(0), running(0)], [false, false, false]],
    [
      "detects a manual start of a container that exits at once",
      [running(0), restarting(1), restarting(2), running(2)],
      [false, false, true, true],
    ],
    [
      "detects a manual start although the count has risen again",
      [running(0), running(1), running(1)],
      [false, true, false],
    ],
    [
      "detects each restart when the count is read late",
      [running(0), running(2), restarting(3), running(3)],
      [false, true, true, true],
    ],
  ])("%s", (_title, states, expected) => {
    const restarts = automaticRestartDetector();
    expect(states.map((state) => restarts.isAutomatic("c1", state))).toEqual(expected);
  });

  test("counts restarts for each container id", () => {
    const restarts = automaticRestartDetector();
    expect(["c1", "c1", "c2", "c1"].map((id, index) => restarts.isAutomatic(id, running(index)))).toEqual([
      false,
      true,
      false,
      true,
    ]);
  });
});
