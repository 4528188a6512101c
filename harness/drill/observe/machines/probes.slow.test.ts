/** The probes of a machine's state, on a real machine. */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, type TestContext } from "vitest";
import { programsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { commandFromFile, seededRandom, systemClock } from "../../../core/index.ts";
import { openProcessSubstrate, runOn, SYSTEM_PROGRAMS, type Machine } from "../../../sandbox/machine/index.ts";
import { makeAuthority } from "../../../sandbox/store/index.ts";
import { SECRET_PATTERNS } from "../kubernetes/application.ts";
import { listJobs } from "./jobs.ts";
import { nextStartSettings } from "./next-start.ts";
import { findReadableSecrets } from "./readers.ts";

async function bootMachine(context: TestContext): Promise<Pick<Machine, "run">> {
  const { signal } = context;
  const programs = await programsOrSkip(context, ...SYSTEM_PROGRAMS);
  const cleanup = new AsyncDisposableStack();
  context.onTestFinished(async () => cleanup.disposeAsync());

  const { path } = cleanup.use(mkdtempDisposableSync(join(tmpdir(), "drillbook-probes-")));
  const folders = { workDir: join(path, "work"), evidenceDir: path };
  const run = { ...folders, runId: `probes-${process.pid}`, signal, clock: systemClock(), random: seededRandom(1) };
  const substrate = cleanup.use(await openProcessSubstrate({ run, recorder: { record: () => {}, flush: () => {} } }));

  const driver = await substrate.createWorkstation({ name: "workstation", programs });
  const machine: Pick<Machine, "run"> = {
    run: async (command) => runOn(driver, command, { signal, timeoutMs: 30_000 }),
  };

  // systemd-tmpfiles empties /tmp during the boot, which would take a test's files along.
  await machine.run("systemctl start multi-user.target");
  return machine;
}

test("finds who can read keys and data, through groups, folders and archives", async (context) => {
  const machine = await bootMachine(context);
  const { key } = await makeAuthority("any");
  const search = { valuePatterns: ["in no file", "run/[0-9]+/[.]"], memberUser: "etcd", dataDir: "/srv/data" };
  const atFirst = await findReadableSecrets(machine, search);
  context.skip(atFirst === undefined, "machines have no user but root; install uidmap");

  await machine.run(`
    echo ops:x:1500:1500::/:/bin/sh >>/etc/passwd; echo readers:x:1600:ops >>/etc/group
    echo '${key}' >key; echo run/7/... >db
    install -d -m 700 /srv/closed; install -m 644 key db /srv/closed
    install -d -m 711 /srv/data; install -m 644 db /srv/data
    install -m 640 -g etcd key /srv/member.key
    install -m 640 -g readers key /srv/shared.key
    install -m 600 -o etcd db /srv/own.db
    tar -czf /tmp/data.tgz db`);

  expect(atFirst).toEqual([]);
  expect(await findReadableSecrets(machine, search)).toEqual([
    { path: "/srv/data/db", holds: "database", isPublic: true, users: [] },
    { path: "/srv/member.key", holds: "key", isPublic: false, users: ["etcd"] },
    { path: "/srv/shared.key", holds: "key", isPublic: false, users: ["ops"] },
    { path: "/tmp/data.tgz", holds: "copy", isPublic: true, users: [] },
  ]);
});

test("finds an exported Secret, encoded or not, if others can read it", async (context) => {
  const machine = await bootMachine(context);
  await machine.run(`
    cd /tmp; umask 022
    printf drillbook-password0123abcd >decoded
    base64 decoded >encoded
    install -m 600 decoded private`);

  const secrets = await findReadableSecrets(machine, { valuePatterns: SECRET_PATTERNS });
  context.skip(secrets === undefined, "machines have no user but root; install uidmap");

  expect(secrets?.map(({ path }) => path)).toEqual(["/tmp/decoded", "/tmp/encoded"]);
});

test("lists only the jobs that would start", async (context) => {
  const machine = await bootMachine(context);
  await machine.run(`
    install -m 755 /dev/null /opt/backup; cd /etc/cron.d
    echo '0 * * * * root /opt/backup >/dev/null' | tee active renamed.off writable; chmod 666 writable
    echo '#0 * * * * root /opt/backup' >commented
    systemd-run --unit=nightly --on-active=1d /opt/backup`);

  expect(await listJobs(machine)).toMatchObject([
    { source: "/etc/cron.d/active", programs: ["/opt/backup"] },
    { source: "nightly.timer", programs: ["/opt/backup"] },
  ]);

  await machine.run("chmod -x /opt/backup; systemctl stop nightly.timer");
  expect(await listJobs(machine)).toMatchObject([{ source: "/etc/cron.d/active", programs: [] }]);
});

test("keeps a deleted drop-in among the next start's settings until systemd reloads", async (context) => {
  const machine = await bootMachine(context);
  await machine.run(String.raw`
    cd /etc/systemd/system; mkdir member.service.d; echo 'FLAGS="--name n1"' >/etc/member
    printf '[Service]\nRemainAfterExit=yes\nEnvironmentFile=/etc/memb*\nExecStart=/usr/bin/nice -n 1 /bin/true $FLAGS\n' >member.service
    printf '[Service]\nEnvironment="A=b c" ETCD_FORCE_NEW_CLUSTER=true\n' >member.service.d/force.conf
    systemctl start member; rm member.service.d/force.conf`);

  expect(await nextStartSettings(machine, "member")).toEqual({ name: "n1", "force-new-cluster": "true" });

  await machine.run("systemctl daemon-reload");
  expect(await nextStartSettings(machine, "member")).toEqual({ name: "n1" });
  expect(await nextStartSettings(machine, "absent")).toBeUndefined();
});

test("finds the user and the ports of a member that is no service, as in a static pod", async (context) => {
  const machine = await bootMachine(context);
  const readFacts = async () =>
    machine.run(commandFromFile(new URL("facts.sh", import.meta.url), { variables: { SERVICE: "member" } }));
  const withoutMember = await readFacts();

  await machine.run(`
    ln -s "$(command -v perl)" /opt/member
    systemd-run --unit=runtime /opt/member -MIO::Socket::INET -e 'sleep if @s = IO::Socket::INET->new(LocalPort => 2381, Listen => 1)'
    until ss -Hltn | grep -q :2381; do :; done`);

  expect(withoutMember).not.toMatch(/^(?:port|user) /m);
  expect((await readFacts()).split("\n")).toEqual(expect.arrayContaining(["user root", "port 2381"]));
});
