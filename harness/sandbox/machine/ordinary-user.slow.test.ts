/** Drills as the user `nobody`. This file has its own mount namespace, so its subordinate ids exist nowhere else. */
// @images images
import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { execa } from "execa";
import { test as baseTest, expect } from "vitest";
import { resolveOldPrograms } from "../../../fixtures/helpers/live/old-programs.ts";
import { programsOrSkip } from "../../../fixtures/helpers/live/programs.ts";
import { baseImageOrSkip } from "../../../fixtures/helpers/machine/base-image.ts";
import { siteFiles } from "../../../fixtures/helpers/sites/site-files.ts";
import { writeFilesIn } from "../../../fixtures/helpers/sites/write-files.ts";
import { messageOf } from "../../core/index.ts";
import { openRunCgroup } from "./namespaces/group.ts";
import { isOnSystemPath } from "./process/paths.ts";

const ROOT = join(import.meta.dirname, "../../..");

const FILES = {
  "drill.ts": `import { defineDrill, etcd, kill } from "drillbook";
    export default defineDrill({ title: "own", cluster: etcd({ members: 1 }), fault: kill({ targets: "all", temporary: null }) });`,
  "runbook.plan.yaml": `runbook: runbook.md\nsteps: [{ block: install, on: n1 }]\nreviewed: { (top): 75544d }`,
  "runbook.md": `\`\`\`sh
install -d -m 700 -o backup /srv/private
sudo -u backup touch /srv/private/by-sudo
systemd-run --service-type=oneshot --uid=backup touch /srv/private/by-systemd
ssh workstation sudo true
systemctl start etcd
\`\`\``,
};

const RESTORE_WITHOUT_CHOWN = {
  "drill.ts": `import { defineDrill, etcd, loseData } from "drillbook";
    export default defineDrill({ title: "restore", cluster: etcd({ members: 1 }), fault: loseData({ targets: "all" }), objectives: { rpo: "1h" } });`,
  "runbook.plan.yaml": `runbook: runbook.md
variables: [PEER_URL]
before: [{ snapshot: /var/backups/etcd.db, on: n1 }]
steps: [{ block: snapshot restore, on: n1 }]
reviewed: { (top): 75544d }`,
  "runbook.md": `\`\`\`sh
etcdutl snapshot restore /var/backups/etcd.db --data-dir /var/lib/etcd --name n1 --initial-cluster n1=$PEER_URL --initial-advertise-peer-urls $PEER_URL --bump-revision 1000000000 --mark-compacted
systemctl start etcd
\`\`\``,
};

/** The installer gives files to a user of its own, deletes one of the image, and puts etcd on the PATH of a login. */
const INSTALLED_SITE = {
  "drill.ts": FILES["drill.ts"].replace("members: 1", 'site: "site"'),
  "runbook.md": "```sh\ninstall -d /srv/private\ntest ! -e /usr/bin/yes\nkvd --version\nsystemctl start etcd\n```",
  "site/site.yaml": "baseImage: debian:13\nhosts: { n1: { address: 192.0.2.1 } }\ninstall: { script: install.sh }",
  "site/install.sh": "#!/bin/bash\nset -e\nscp etcd n1:/usr/bin/\nssh n1 bash -e <member.sh\n",
  "site/member.sh": `useradd --system kv
rm /usr/bin/yes
mkdir /opt/kv && ln -s /usr/bin/etcd /opt/kv/kvd
echo 'PATH=$PATH:/opt/kv' >/etc/profile.d/kv.sh
cat >/usr/lib/systemd/system/etcd.service <<END
[Service]
Type=notify
User=kv
StateDirectory=kv
ExecStart=/usr/bin/etcd --name n1 --data-dir /var/lib/kv/data --listen-client-urls http://0.0.0.0:2379 \\
  --advertise-client-urls http://192.0.2.1:2379 --listen-peer-urls http://192.0.2.1:2380 \\
  --initial-advertise-peer-urls http://192.0.2.1:2380 --initial-cluster n1=http://192.0.2.1:2380
[Install]
WantedBy=multi-user.target
END
systemctl enable --now etcd`,
};

/** The user may not reach this computer's engine. This client has the machines' image, as an archive in the home folder. */
const DOCKER_WITH_IMAGE = `#!/bin/sh
case $1 in
  version) echo 28.0.0 28.0.0 ;;
  image | create) echo 0123abcd ;;
  export) cat ~/image.tar ;;
  context | info) exit 1 ;;
esac`;

interface User {
  readonly home: string;
  giveSubordinateIds(): Promise<void>;
  revokeCgroup(): Promise<unknown>;
  putFirstOnPath(programs: readonly string[]): Promise<unknown>;
  /** Makes a directory of the host a mount point, in this file's mount namespace. */
  makeMountPoint(directory: string): Promise<void>;
  /** Runs Drillbook in a cgroup that the user owns, as `systemd --user` would provide. */
  drillbook(...args: readonly string[]): ReturnType<typeof start>;
}

function start(command: readonly string[], home: string) {
  const env = { HOME: home, PATH: `${home}/bin:/usr/bin:/bin` };
  return execa("bash", ["-c", ...command], { cwd: home, env, extendEnv: false, all: true, reject: false });
}

const test = baseTest.extend<{ readonly user: User }>({
  user: async ({ task, skip }, use) => {
    skip(!/^\s*0\s+0\s/.test(readFileSync("/proc/self/uid_map", "utf8")), "only root can act as another user");
    const programs = await programsOrSkip(task.context, "etcd");

    await using cleanup = new AsyncDisposableStack();
    const dir = cleanup.adopt(mkdtempSync(join(tmpdir(), "drillbook-user-")), (path) =>
      rmSync(path, { recursive: true }),
    );
    const home = join(dir, "home");
    const clone = join(dir, "clone");
    for (const folder of [clone, join(home, "bin"), join(home, "own"), join(home, ".cache/drillbook")]) {
      mkdirSync(folder, { recursive: true });
    }

    const mount = async (source: string, target: string): Promise<void> => {
      await execa`mount --bind -o ro ${source} ${target}`;
      cleanup.defer(async () => void (await execa`umount ${target}`));
    };

    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(home, "own", name), text);
    const cached = Object.values(programs).filter((path) => existsSync(join(dirname(path), "programs.json")));
    await execa`cp -a ${cached.map(dirname)} ${home}/.cache/drillbook`;

    const cgroup = await openRunCgroup(crypto.randomUUID(), dir, cleanup);
    await execa`chown -R nobody: ${dir} ${cgroup}`;
    await mount(ROOT, clone);

    const asNobody =
      'echo $$ >"$0/cgroup.procs"; exec setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups "$@"';
    const cli = [join(clone, relative(ROOT, process.execPath)), join(clone, "harness/cli/drillbook.js")];
    await use({
      home,
      giveSubordinateIds: async () => {
        skip(!isOnSystemPath("newuidmap"), "newuidmap is missing: apt-get install uidmap");
        writeFileSync(join(dir, "ids"), "nobody:3000000:65536\n");
        for (const file of ["/etc/subuid", "/etc/subgid"]) await mount(join(dir, "ids"), file);
      },
      revokeCgroup: async () => execa`chown -R root: ${cgroup}`,
      putFirstOnPath: async (files) => execa`cp ${files} ${home}/bin`,
      makeMountPoint: async (directory) => mount(directory, directory),
      drillbook: (...args) => start([asNobody, cgroup, ...cli, ...args], home),
    });
  },
});

test("advises a delegated cgroup before the privileged container in doctor", async ({ user }) => {
  await user.revokeCgroup();

  const { all, exitCode } = await user.drillbook("doctor");

  expect(exitCode, all).toBe(3);
  expect(all).toMatch(/get a delegated cgroup: run `sudo .*\nOtherwise.*privileged container/);
});

test("warns in doctor that file ownership is not checked with one user id", async ({ user }) => {
  const { all, exitCode } = await user.drillbook("doctor");

  expect(exitCode, all).toBe(0);
  expect(all).toContain("don't check file ownership");
  expect(all).not.toMatch(/kine|substrate|delegated/);
});

test("passes etcd-quorum-loss with one user id", async ({ user }) => {
  const { all, exitCode } = await user.drillbook("run", "etcd-quorum-loss", "--rate", "50");
  expect(exitCode, all).toBe(0);
  expect(all).toContain("File ownership was not checked: the test machines cannot have users other than root");
});

test("is inconclusive about a restore without chown if there is one user id", async ({ user }) => {
  writeFilesIn(join(user.home, "own"), RESTORE_WITHOUT_CHOWN);

  const { all, exitCode } = await user.drillbook("run", "./own");

  expect(exitCode, all).toBe(4);
  expect(all.replaceAll(/\s+/g, " ")).toMatch(/INCONCLUSIVE .*could not check that the user etcd .* run `sudo /);
});

test("skips a runbook that needs several users if there is one user id", async ({ user }) => {
  const { all, exitCode } = await user.drillbook("run", "./own");
  expect([exitCode, all]).toEqual([
    4,
    expect.stringMatching(/^SKIPPED .*users other than root\. To enable them, run `sudo /),
  ]);
});

test("gives machines several users if there are subordinate ids", async ({ user }) => {
  await user.giveSubordinateIds();
  const { all, exitCode } = await user.drillbook("run", "./own", "--rate", "50");
  expect(exitCode, all).toBe(0);
});

test("gives machines several users with OpenSSH 9.0 and util-linux 2.36", async ({ skip, user }) => {
  const oldPrograms = await resolveOldPrograms().catch((error: unknown) => skip(messageOf(error)));
  await user.putFirstOnPath(oldPrograms);
  await user.giveSubordinateIds();

  const { all, exitCode } = await user.drillbook("run", "./own", "--rate", "50");

  expect(exitCode, all).toBe(0);
  const [ledger = ""] = globSync(join(user.home, "reports/*/ledger.ndjson*"));
  const { stdout: entries } = await execa`zcat --force ${ledger}`;
  expect(entries).toMatch(/"name":"sshd","version":"9\.0"/);
});

test.for([
  { mountPoint: "/usr/share", answer: "PASSED" },
  { mountPoint: "/usr/lib/systemd/system/sysinit.target.wants", answer: "Run Drillbook as root" },
])(
  "answers $answer to a unit in /usr/lib if $mountPoint is a mount point",
  async ({ answer, mountPoint }, { user }) => {
    const site = Object.entries(siteFiles({ members: 1 }));
    writeFilesIn(join(user.home, "own"), {
      ...Object.fromEntries(site.map(([path, text]) => [path.replace("/etc/systemd/", "/usr/lib/systemd/"), text])),
      "drill.ts": FILES["drill.ts"].replace("members: 1", 'site: "site"'),
      "runbook.md": "```sh\ninstall -d /srv/private\nsystemctl start etcd\n```",
    });
    await user.makeMountPoint(mountPoint);

    const { all } = await user.drillbook("run", "./own");

    expect(all.replaceAll(/\s+/g, " ")).toContain(answer);
  },
);

test("installs a site on its base image with subordinate ids, and leaves no files", async ({ task, user }) => {
  const { folder } = await baseImageOrSkip(task.context);
  const { etcd = "" } = await programsOrSkip(task.context, "etcd");
  await user.giveSubordinateIds();

  await execa`tar --create --numeric-owner --file=${user.home}/image.tar --directory=${folder} .`;
  writeFileSync(join(user.home, "bin/docker"), DOCKER_WITH_IMAGE, { mode: 0o755 });
  writeFilesIn(join(user.home, "own"), INSTALLED_SITE);
  copyFileSync(etcd, join(user.home, "own/site/etcd"));

  const { all, exitCode } = await user.drillbook("run", "./own", "--rate", "20");

  expect(exitCode, all).toBe(0);
  await expect.poll(() => globSync(join(user.home, ".local/state/drillbook/{drillbook-private-*,*/*}"))).toEqual([]);
});

test.for([
  { hasIds: false, remedy: /users other than root\. To enable them, run `sudo / },
  { hasIds: true, remedy: /baseImage \(debian:13\) needs Docker.* install and start Docker/ },
])("skips a site with a base image without Docker (subordinate ids: $hasIds)", async ({ hasIds, remedy }, { user }) => {
  if (hasIds) await user.giveSubordinateIds();
  writeFileSync(join(user.home, "bin/docker"), "#!/bin/sh\nexit 1", { mode: 0o755 });
  writeFilesIn(join(user.home, "own"), INSTALLED_SITE);

  const { all, exitCode } = await user.drillbook("run", "./own");

  expect(exitCode, all).toBe(4);
  expect(all.replaceAll(/\s+/g, " ")).toMatch(remedy);
});

test("removes the files of subordinate users with `clean` after a crash", async ({ user }) => {
  await user.giveSubordinateIds();
  const run = user.drillbook("run", "./own", "--rate", "50");
  const runs = join(user.home, ".local/state/drillbook/runs");
  await expect
    .poll(() => globSync(join(runs, "*/work/machines/n1/disk/srv/private/*")), { timeout: 120_000 })
    .not.toEqual([]);

  const { worker } = JSON.parse(readFileSync(globSync(join(runs, "*/run.json"))[0] ?? "", "utf8"));
  run.kill("SIGSTOP");
  process.kill(worker.pid, "SIGKILL");
  run.kill("SIGKILL");
  await run;

  expect(await user.drillbook("clean")).toMatchObject({ exitCode: 0 });
  expect(globSync(join(runs, "*"))).toEqual([]);
});
