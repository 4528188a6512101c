import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { fakeMachine, PINNED_VERSION, type FakeMachine } from "../../../fixtures/fakes/tools/fake-machine.ts";
import { refuseUnavailableVersion } from "./availability.ts";
import { inspectTools } from "./inspect.ts";
import { resolvePrograms } from "./resolve.ts";

const NAMES = ["etcd", "etcdctl", "etcdutl"];

const resolve = (machine: FakeMachine, versions: Readonly<Record<string, string>>) =>
  resolvePrograms(NAMES, { progress() {}, machine, versions });

const said = async (resolving: ReturnType<typeof resolve>) =>
  (await resolving).map(({ name, version, source }) => `${name} ${version} ${source}`);

describe("requested versions", () => {
  test("builds a pinned version once, beside the other versions", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    await resolve(machine, {});
    machine.addGo("1.26.8", "3.5.21");
    expect(await said(resolve(machine, { etcd: "3.5.21" }))).toEqual(NAMES.map((name) => `${name} 3.5.21 go`));

    await resolve(machine, { etcd: "3.5.21" });
    expect(machine.count("go build")).toBe(2);
    expect(machine.count("go list")).toBe(0);
    expect(await said(resolve(machine, { etcd: PINNED_VERSION }))).toEqual(
      NAMES.map((name) => `${name} ${PINNED_VERSION} go`),
    );
    expect(machine.count("go build")).toBe(2);
  });

  test("builds an unpinned version if it is published, and keeps its go.mod", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8", "3.5.0");
    const [etcd] = await resolve(machine, { etcd: "3.5.0" });
    expect(etcd?.version).toBe("3.5.0");
    expect(machine.count("go list")).toBe(1);

    const manifest = readFileSync(join(dirname(etcd?.path ?? ""), "go.mod"), "utf8");
    for (const part of ["server", "etcdctl", "etcdutl"]) {
      expect(manifest).toContain(`go.etcd.io/etcd/${part}/v3 v3.5.0`);
    }
  });

  test("adds a second version under a versioned name", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    await resolve(machine, {});
    machine.addGo("1.26.8", "3.5.21");
    const programs = await resolvePrograms([...NAMES, "etcd@3.5.21"], { progress() {}, machine });
    expect(programs.map(({ name, version }) => `${name} ${version}`)).toEqual([
      ...NAMES.map((name) => `${name} ${PINNED_VERSION}`),
      "etcd-3.5.21 3.5.21",
    ]);
    expect(new Set(programs.map(({ path }) => path)).size).toBe(4);
  });

  test("rejects an unpublished version, and lists the published ones", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    const refused = resolve(machine, { etcd: "3.5.99" });
    await expect(refused).rejects.toMatchObject({ code: "usage" });
    await expect(refused).rejects.toThrow(`the published releases are 3.5.0, 3.5.21, ${PINNED_VERSION}.`);
    expect(machine.count("go build")).toBe(0);
  });

  test("rejects a version below the minimum before any lookup", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    await expect(resolve(machine, { etcd: "3.3.27" })).rejects.toThrow(/3\.4 or later is needed, because .* learner/);
    expect(machine.count("go list")).toBe(0);
  });

  test("takes etcd 3.4 without etcdutl, and never builds it", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    machine.addEtcd("3.4.30");

    expect(await said(resolve(machine, { etcd: "3.4.30" }))).toEqual(["etcd 3.4.30 path", "etcdctl 3.4.30 path"]);
    expect(machine.count("go build")).toBe(0);
  });

  test("refuses in advance only a release of 3.4 that no source has", async () => {
    using machine = fakeMachine();
    machine.addEtcd("3.4.30");

    await expect(refuseUnavailableVersion("etcd", "3.4.31", machine)).rejects.toThrow("cannot get etcd 3.4.31");
    await expect(refuseUnavailableVersion("etcd", "3.4.30", machine)).resolves.toBeUndefined();
    await expect(refuseUnavailableVersion("etcd", "3.5.21", machine)).resolves.toBeUndefined();
  });

  test("rejects a version of a program that the drill does not use", async () => {
    using machine = fakeMachine();
    await expect(resolve(machine, { k6: "1.8.1" })).rejects.toMatchObject({
      code: "usage",
      message: expect.stringContaining("It uses etcd (etcd, etcdctl, etcdutl)."),
    });
    await expect(resolve(machine, { etcdctl: "3.5.21" })).rejects.toMatchObject({ code: "usage" });
  });

  test("uses PATH only if it has exactly that version", async () => {
    using machine = fakeMachine();
    machine.addEtcd("3.5.21");
    expect(await said(resolve(machine, { etcd: "3.5.21" }))).toEqual(NAMES.map((name) => `${name} 3.5.21 path`));
    await expect(resolve(machine, { etcd: "3.5.16" })).rejects.toThrow("etcd is 3.5.21 there");
  });

  test("discards a build that reports another version", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8", PINNED_VERSION);
    await expect(resolve(machine, { etcd: "3.5.21" })).rejects.toMatchObject({ code: "harness" });
    expect(existsSync(join(machine.cacheDir, "etcd-3.5.21"))).toBe(false);
  });
});

describe("the next minor version", () => {
  const resolveNext = async (machine: FakeMachine, etcd: string) =>
    (await resolvePrograms([...NAMES, "etcd@next"], { progress() {}, machine, versions: { etcd } })).flatMap(
      ({ name, version }) => (NAMES.includes(name) ? [] : `${name} ${version}`),
    );

  test("is built if it is missing", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8", "3.5.21");
    await resolve(machine, { etcd: "3.5.21" });
    machine.addGo("1.26.8");

    expect(await resolveNext(machine, "3.5.21")).toEqual([`etcd-next ${PINNED_VERSION}`]);
    expect(machine.count("go build")).toBe(2);
  });

  test("is the pinned release, even if the cache has a later one", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8", "3.5.21");
    await resolve(machine, { etcd: "3.5.21" });
    machine.addGo("1.26.8");
    mkdirSync(join(machine.cacheDir, "etcd-3.6.999-release"));

    expect(await resolveNext(machine, "3.5.21")).toEqual([`etcd-next ${PINNED_VERSION}`]);
  });

  test("is refused if no such release is pinned", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");

    await expect(resolveNext(machine, PINNED_VERSION)).rejects.toMatchObject({
      code: "usage",
      message: expect.stringContaining("knows no release of etcd 3.7"),
    });
  });
});

test("lists the built and the pinned versions for doctor", async () => {
  using machine = fakeMachine();
  machine.addGo("1.26.8", "3.5.0");
  await resolve(machine, { etcd: "3.5.0" });
  const [report] = await inspectTools(machine);
  expect(report?.versions).toEqual([
    { version: "3.5.0", built: true, pinned: false },
    { version: "3.5.21", built: false, pinned: true },
    { version: PINNED_VERSION, built: false, pinned: true },
  ]);
});
