import {
  chmodSync,
  existsSync,
  mkdirSync,
  statSync,
  symlinkSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { DrillError, messageOf } from "../../core/index.ts";
import { fakeMachine, PINNED_VERSION, type FakeMachine } from "../../../fixtures/fakes/tools/fake-machine.ts";
import { ETCD } from "./families.ts";
import { inspectTools } from "./inspect.ts";
import { localHost, type ResolvedProgram } from "./program.ts";
import { resolveGroup, resolvePrograms } from "./resolve.ts";

const NAMES = ["etcd", "etcdctl", "etcdutl"];

async function resolve(machine: FakeMachine, signal?: AbortSignal) {
  const progress: string[] = [];
  const programs = await resolvePrograms(NAMES, {
    progress: (line) => progress.push(line),
    machine,
    ...(signal === undefined ? {} : { signal }),
  });

  return { programs, progress };
}

function sources(programs: readonly ResolvedProgram[]): readonly string[] {
  return [...new Set(programs.map(({ source, version }) => `${source} ${version}`))];
}

/** The folders of finished programs in the cache, by the first letters of their names. */
function kept(machine: FakeMachine): readonly string[] {
  return existsSync(machine.cacheDir) ? readdirSync(machine.cacheDir).filter((name) => name !== "stamps") : [];
}

describe("source order", () => {
  test("prefers a Go build to PATH", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    machine.addEtcd("3.5.21");
    const { programs, progress } = await resolve(machine);
    expect(sources(programs)).toEqual([`go ${PINNED_VERSION}`]);
    expect(programs.map(({ name }) => name)).toEqual(NAMES);
    expect(progress.join("\n")).toContain(`building etcd, etcdctl, etcdutl ${PINNED_VERSION}`);
  });

  test("falls back to PATH without Go", async () => {
    using machine = fakeMachine();
    machine.addEtcd("3.5.21");
    const { programs } = await resolve(machine);
    expect(sources(programs)).toEqual(["path 3.5.21"]);
    expect(programs.every(({ sha256 }) => /^[0-9a-f]{64}$/.test(sha256))).toBe(true);
  });

  test("falls back to PATH if Go is too old", async () => {
    using machine = fakeMachine();
    machine.addGo("1.24.9");
    machine.addEtcd("3.5.21");
    const { programs } = await resolve(machine);
    expect(sources(programs)).toEqual(["path 3.5.21"]);
    expect(machine.count("go build")).toBe(0);
  });

  test("falls back to PATH and reports why if the build fails", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    machine.addProgram("go", "echo 'no route to the modules' >&2; exit 1");
    machine.addEtcd("3.5.21");
    const { programs, progress } = await resolve(machine);
    expect(sources(programs)).toEqual(["path 3.5.21"]);
    expect(progress.at(-1)).toContain("no route to the modules");
    expect(kept(machine)).toEqual([]);
  });

  test("takes nothing from PATH if a program is too old or missing", async () => {
    using machine = fakeMachine();
    machine.addEtcd("3.4.30");
    await expect(resolve(machine)).rejects.toThrow("is 3.4.30; 3.5 is needed");

    machine.addEtcd("3.6.1");
    rmSync(join(machine.searchPath[0] ?? "", "etcdutl"));
    await expect(resolve(machine)).rejects.toThrow("no etcdutl on PATH");
  });
});

describe("unavailable programs", () => {
  test("names the programs and each source's remedy", async () => {
    using machine = fakeMachine();
    const error = await resolve(machine).then(
      () => undefined,
      (thrown: unknown) => thrown,
    );

    expect(error).toBeInstanceOf(DrillError);
    expect(error).toMatchObject({ code: "environment" });

    const message = String(error);
    for (const part of ["etcd, etcdctl, etcdutl", "install Go 1.25", "3.5 or later on PATH", "Debian"]) {
      expect(message).toContain(part);
    }
  });

  test("rejects an unknown program, and suggests the nearest name", async () => {
    using machine = fakeMachine();
    await expect(resolvePrograms(["kubctl"], { progress() {}, machine })).rejects.toThrow("Did you mean kubectl?");
  });
});

describe("the cache", () => {
  test("builds and runs nothing on a second start", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    const first = await resolve(machine);
    const asked = machine.count("etcd asked");
    const second = await resolve(machine);
    expect(second).toEqual({ programs: first.programs, progress: [] });
    expect(machine.count("go build")).toBe(1);
    expect(machine.count("etcd asked")).toBe(asked);
    expect(second.programs.every(({ path }) => existsSync(path))).toBe(true);
  });

  test("reads the version of a program on PATH again only if its file changes", async () => {
    using machine = fakeMachine();
    machine.addEtcd("3.5.21");
    await resolve(machine);
    await resolve(machine);
    expect(machine.count("etcd asked")).toBe(1);

    machine.addEtcd("3.5.22-later");
    expect(sources((await resolve(machine)).programs)).toEqual(["path 3.5.22-later"]);
  });

  test("distrusts a cached program whose content has changed", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    const first = await resolve(machine);
    const path = first.programs[0]?.path ?? "";
    const good = readFileSync(path, "utf8");
    writeFileSync(path, good.replaceAll(PINNED_VERSION, "3.6.99"));
    const second = await resolve(machine);
    expect(sources(second.programs)).toEqual([`go ${PINNED_VERSION}`]);
    expect(readFileSync(path, "utf8")).toBe(good);
    expect(machine.count("go build")).toBe(2);
  });

  test("reuses a cached program if only its mtime has changed", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    const first = await resolve(machine);
    for (const { path } of first.programs) utimesSync(path, 1, 1);
    expect((await resolve(machine)).programs).toEqual(first.programs);
    expect(machine.count("go build")).toBe(1);
  });

  test.each([
    ["go.sum", "etcd/go.sum", "other sums\n"],
    ["go.mod", "etcd/go.mod", `require go.etcd.io/etcd/server/v3 v${PINNED_VERSION} // again\n`],
  ])("rebuilds after a change of %s", async (_name, file, text) => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    await resolve(machine);
    writeFileSync(
      join(machine.pinsDir, file),
      file.endsWith("mod")
        ? `module x\nrequire (\n\tgo.etcd.io/etcd/server/v3 v${PINNED_VERSION}\n)\n// ${text}`
        : text,
    );

    await resolve(machine);
    expect(machine.count("go build")).toBe(2);
    expect(kept(machine)).toHaveLength(2);
  });

  test("rebuilds with another Go version, and reuses the build without Go", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    await resolve(machine);
    machine.addGo("1.26.9");
    await resolve(machine);
    expect(machine.count("go build")).toBe(2);

    rmSync(join(machine.searchPath[0] ?? "", "go"));
    expect(sources((await resolve(machine)).programs)).toEqual([`go ${PINNED_VERSION}`]);
  });

  test("discards a build that reports another version than the pinned one", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8", "3.6.13");
    await expect(resolve(machine)).rejects.toMatchObject({ code: "harness" });
    expect(kept(machine)).toEqual([]);
  });

  test("leaves nothing behind if a build is aborted", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    const started = join(machine.cacheDir, "..", "started");
    machine.addProgram("go", `touch '${started}'; exec sleep 60`);
    const abort = new AbortController();
    const resolving = resolve(machine, abort.signal);
    await expect.poll(() => existsSync(started), { timeout: 30_000 }).toBe(true);

    abort.abort();
    await expect(resolving).rejects.toMatchObject({ code: "interrupted" });
    expect(kept(machine)).toEqual([]);
  });

  test("gives concurrent starts the same programs in one folder", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    const all = await Promise.all(Array.from({ length: 6 }, () => resolve(machine)));
    expect(new Set(all.map(({ programs }) => JSON.stringify(programs.map(({ path }) => path)))).size).toBe(1);
    expect(all.every(({ programs }) => programs.every(({ path }) => existsSync(path)))).toBe(true);
    expect(kept(machine)).toHaveLength(1);
  });

  test("reports a cache that is not writable", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    writeFileSync(machine.cacheDir, "a file where the folder should be");
    await expect(resolve(machine)).rejects.toThrow("XDG_CACHE_HOME");
  });
});

test.for([
  { installed: undefined, promisesFixes: true },
  { installed: "3.5.21", promisesFixes: false },
])("refers to fixes only if it lists one, with etcd $installed on PATH", async ({ installed, promisesFixes }) => {
  using machine = fakeMachine();
  if (installed !== undefined) machine.addEtcd(installed);
  const onlyFromPath = { ...ETCD, sources: ["path" as const] };

  const message = await resolveGroup(onlyFromPath, machine, { progress() {}, versions: { etcd: "3.6.1" } }).then(
    () => expect.unreachable(),
    messageOf,
  );

  expect(message.includes("Remedy:")).toBe(promisesFixes);
  expect(message.includes("one of these fixes")).toBe(promisesFixes);
});

describe("sudo", () => {
  test("copies the target of a link", async () => {
    using machine = fakeMachine();
    const target = machine.addProgram("sudo-rs", "");
    symlinkSync(target, join(target, "../sudo"));

    expect(await resolvePrograms(["sudo"], { progress() {}, machine })).toMatchObject([{ source: "host" }]);
  });

  test("is copied from the host with its plugin, and loses its setuid bit", async () => {
    using machine = fakeMachine();
    chmodSync(machine.addProgram("sudo", ""), 0o4755);
    machine.addProgram("../libexec/sudo/sudoers.so", "");
    const [sudo] = await resolvePrograms(["sudo"], { progress() {}, machine });
    const { path, source } = sudo ?? expect.unreachable();
    expect([source, statSync(join(path, "../programs/sudo")).mode & 0o7777]).toEqual(["host", 0o755]);
    expect(readdirSync(join(path, "../libraries"))).toEqual(["sudoers.so"]);
  });

  test.for([
    ["ID=debian\nVERSION_CODENAME=bookworm", "download sudo of Debian bookworm"],
    ["ID=debian\nVERSION_CODENAME=trixie", "download sudo of Debian trixie"],
    ["ID=ubuntu\nVERSION_CODENAME=noble", "download sudo, libapparmor1 of Debian bookworm"],
  ])("comes from the host's own release: %j", async ([osRelease = "", detail = ""]) => {
    using machine = fakeMachine();
    writeFileSync(machine.osReleaseFile, osRelease);
    for (const name of ["apt-get", "dpkg", "dpkg-deb"]) machine.addProgram(name, "");
    mkdirSync(machine.aptDir);
    writeFileSync(join(machine.aptDir, "sources.list"), "deb http://mirror.invalid/debian stable main");
    const report = (await inspectTools(machine)).find(({ family }) => family === "sudo");
    expect(report?.sources).toMatchObject([
      { remedy: expect.stringContaining("apt-get install sudo") },
      { detail: expect.stringContaining(detail) },
    ]);
  });
});

describe("sshd", () => {
  const inspectSshd = async (machine: FakeMachine) =>
    (await inspectTools(machine)).find(({ family }) => family === "openssh");

  test.for([
    { stderr: "unknown option -- V\nOpenSSH_8.9p1 Ubuntu-3, OpenSSL 3.0.2\nusage: sshd", state: "ready" },
    { stderr: "sshd: libc.so.6: version GLIBC_2.36 not found", state: "missing" },
  ])("is $state if it answers -V with $stderr", async ({ state, stderr }) => {
    using machine = fakeMachine();
    machine.addProgram("sshd", `echo '${stderr}' >&2; exit 1`);

    expect(await inspectSshd(machine)).toMatchObject({ state });
  });

  test.for([
    { getconf: "echo glibc 2.36", state: "obtainable", detail: "of Debian bookworm" },
    { getconf: "echo glibc 2.35", state: "missing", detail: "need glibc 2.36, and this host has 2.35" },
    { getconf: "exit 1", state: "missing", detail: "this host has none" },
  ])("is $state from Debian if getconf does `$getconf`", async ({ detail, getconf, state }, { skip }) => {
    skip(process.platform !== "linux", "packages are downloaded only on Linux");
    using machine = fakeMachine();
    machine.addProgram("getconf", getconf);

    const report = await inspectSshd({ ...machine, pinsDir: localHost().pinsDir });

    expect(report?.state).toBe(state);
    expect(report?.sources.at(-1)?.detail).toContain(detail);
  });
});

describe("inspectTools", () => {
  test("lists the sources in order, and builds nothing", async () => {
    using machine = fakeMachine();
    machine.addGo("1.26.8");
    machine.addEtcd("3.5.21");
    const [report] = await inspectTools(machine);
    expect(report?.state).toBe("obtainable");
    expect(report?.sources.map(({ source, state }) => [source, state])).toEqual([
      ["release", process.platform === "linux" ? "obtainable" : "absent"],
      ["go", "obtainable"],
      ["path", "ready"],
      ["debian", "absent"],
    ]);
    expect(report?.sources.every(({ state, remedy }) => (state === "absent") === (remedy !== null))).toBe(true);
    expect(machine.count("go build")).toBe(0);
    expect(kept(machine)).toEqual([]);
  });

  test("reports missing without a source, and ready with one", async () => {
    using machine = fakeMachine();
    // A first request that gets no answer rules out the official release.
    await expect(resolve(machine)).rejects.toThrow("could not get from any source");
    expect((await inspectTools(machine))[0]).toMatchObject({ state: "missing", resolved: [] });

    machine.addEtcd("3.5.21");
    const [report] = await inspectTools(machine);
    expect(report?.state).toBe("ready");
    expect(report?.resolved.map(({ version }) => version)).toEqual(["3.5.21", "3.5.21", "3.5.21"]);
  });
});
