/** The packed package, for a user who has only Node and Docker. */
import { expect, vi } from "vitest";
import { test, type Laptop } from "../../../fixtures/helpers/image/laptop.ts";
import { CTRL_C } from "../../../fixtures/helpers/live/real-terminal.ts";
import {
  commandToFillInPlan,
  examplesOf,
  isUndecided,
  sampleLinesOf,
} from "../../../fixtures/helpers/live/user-project.ts";

vi.setConfig({ testTimeout: 900_000 });

const TUTORIAL = "docs/tutorials/etcd.md";
const DRILLBOOK = "node_modules/.bin/drillbook";
const RUN_SMALL = `${DRILLBOOK} run ../small/drills/restore --rate 30`;

/** Writes a drill of one member outside the project. Its runbook is in yet another folder. */
async function writeSmallDrill(laptop: Laptop): Promise<void> {
  await laptop.shell(
    "install -Dt ~/small/drills/restore ~/fixtures/debug/drill.ts; cp ~/fixtures/debug/restore.* ~/small",
  );
}

test("starts no container without consent, and asks only once", async ({ laptop }) => {
  const unasked = await laptop.shell(`DRILLBOOK_IMAGE= ${DRILLBOOK} run etcd-quorum-loss`);
  expect(unasked).toEqual({ exitCode: 4, all: expect.stringMatching(/^SKIPPED[^]*DRILLBOOK_IMAGE=allow/) });

  await using declined = laptop.terminal(`${DRILLBOOK} run etcd-quorum-loss`);
  expect(await declined.waitFor("[y/N]")).toContain("root access to the host");
  declined.type("\r");
  expect(await declined.exitCode).toBe(4);

  await using cancelled = laptop.terminal(`${DRILLBOOK} run etcd-quorum-loss`);
  await cancelled.waitFor("[y/N]");
  cancelled.type(CTRL_C);
  expect(await cancelled.exitCode).toBe(130);

  await using agreed = laptop.terminal(`${DRILLBOOK} install etcd`);
  await agreed.waitFor("[y/N]");
  agreed.type("y\r");
  expect(await agreed.exitCode, agreed.text()).toBe(0);
  expect(await laptop.shell(`DRILLBOOK_IMAGE= ${DRILLBOOK} install etcd`)).toMatchObject({ exitCode: 0 });
});

test("passes in only the variables that are named", async ({ laptop }) => {
  const drill = 'throw new Error("sees " + [process.getuid(), process.env.NAMED, process.env.OTHER] + ".")';
  await laptop.shell(`mkdir prying; echo '${drill}' >prying/drill.ts`);

  const { all } = await laptop.shell(`NAMED=a OTHER=b DRILLBOOK_ENV=NAMED ${DRILLBOOK} run ./prying`);
  expect(all).toContain("sees 0,a,.");
});

test.for([
  { host: "Linux", setup: "" },
  { host: "an imitated Mac", setup: 'export NODE_OPTIONS="-r $HOME/fixtures/as-mac.cjs"' },
])("follows the etcd tutorial on $host", async ({ setup }, { laptop, skip }) => {
  const [, init = "", accept = "", run = "", breakAndRun = ""] = examplesOf(TUTORIAL, "sh");
  const follow = async (commands: string) => laptop.shell(`${setup}\n${commands}`);
  await laptop.shell("rm -rf drills restore.*");
  const fillInPlan = commandToFillInPlan(TUTORIAL, "restore.plan.yaml");
  expect(await follow(`${init}\n${fillInPlan}\n${accept}`)).toMatchObject({ exitCode: 0 });

  const sound = await follow(run);
  if (isUndecided(sound.all)) skip(sound.all.slice(-1000));
  expect(sound).toEqual({ exitCode: 0, all: expect.stringMatching(/^PASSED /m) });

  const faulty = await follow(breakAndRun);
  if (isUndecided(faulty.all)) skip(faulty.all.slice(-1000));
  for (const line of sampleLinesOf(TUTORIAL)) expect(faulty.all).toContain(line);
  expect(faulty.exitCode).toBe(1);
  expect(await laptop.leftovers()).toEqual([]);
});

test("drills MicroK8s, with the reports outside the project", async ({ laptop, skip }) => {
  const { all, exitCode } = await laptop.shell(`${DRILLBOOK} run microk8s-as-function --out ~/out`);
  if (isUndecided(all)) skip(all.slice(-1000));

  expect(exitCode, all).toBe(0);
  expect(await laptop.shell("test -r ~/out/*/report.html")).toMatchObject({ exitCode: 0 });
  expect(await laptop.leftovers()).toEqual([]);
});

test.for(["process", "docker"])("leaves nothing after Ctrl-C on the substrate %s", async (substrate, { laptop }) => {
  await writeSmallDrill(laptop);
  await using terminal = laptop.terminal(`${RUN_SMALL} --image --verbose --substrate ${substrate}`);

  await terminal.waitFor("workload");
  terminal.type(CTRL_C);
  await terminal.waitFor("INTERRUPTED");
  expect(await terminal.exitCode).toBe(130);
  expect(await laptop.leftovers()).toEqual([]);
});

test("leaves nothing after the command is killed", async ({ laptop }) => {
  await writeSmallDrill(laptop);
  await using terminal = laptop.terminal(`echo $$ >pid; exec ${RUN_SMALL} --image --verbose`);

  await terminal.waitFor("workload");
  await laptop.shell("kill -KILL $(cat pid)");
  await expect.poll(async () => laptop.leftovers(), { interval: 1000, timeout: 90_000 }).toEqual([]);
});

test("pauses with --debug, for a shell and the user's editor", async ({ laptop }) => {
  await writeSmallDrill(laptop);
  await laptop.shell("sed -i 's/rm -rf/rm/' ~/small/restore.md");
  await using terminal = laptop.terminal(`VISUAL="sed -i 's/^rm /rm -rf /'" ${RUN_SMALL} --image --debug`);

  await terminal.choose("Open a shell");
  await terminal.choose("n1");
  await terminal.enter('echo "$snapshot on $N1_NAME"; exit');
  await terminal.waitFor("/var/backups/etcd.db on n1");

  await terminal.choose("Edit");
  await terminal.choose("../small/restore.md");
  await terminal.choose("Retry");
  await terminal.waitFor("WITH A PERSON");
  expect(await terminal.exitCode).toBe(4);
  expect(await laptop.leftovers()).toEqual([]);
});

test("keeps a cluster for `shell`, until `clean` removes it", async ({ laptop }) => {
  await writeSmallDrill(laptop);
  const { all } = await laptop.shell(`${RUN_SMALL} --keep --json 2>/dev/null`);

  try {
    await using terminal = laptop.terminal(`${DRILLBOOK} shell n1`);
    await terminal.enter('echo "etcd is $(systemctl is-active etcd)"; exit');
    await terminal.waitFor("etcd is active");
    expect(await terminal.exitCode).toBe(0);
  } finally {
    expect(await laptop.shell(`${DRILLBOOK} clean ${JSON.parse(all).runId}`)).toMatchObject({ exitCode: 0 });
  }
  await expect.poll(async () => laptop.leftovers(), { interval: 1000 }).toEqual([]);
});

test("runs runDrill and drills() under Vitest", async ({ laptop, skip }) => {
  await writeSmallDrill(laptop);
  await laptop.shell("cp -r ~/small quick; cp ~/fixtures/*.mjs .; ln -s /opt/node_modules/vitest node_modules");

  const { all, exitCode } = await laptop.shell("NO_COLOR=1 node node_modules/vitest/vitest.mjs run");
  if (isUndecided(all)) skip(all.slice(-1000));
  expect({ all, exitCode }).toEqual({ exitCode: 0, all: expect.stringMatching(/Tests +2 passed/) });
});
