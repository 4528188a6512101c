/** The Docker engine inside a machine. */
import { IntervalRetry } from "testcontainers";
import { DrillError, messageOf } from "../../core/index.ts";
import type { Disk } from "../disk/disk.ts";
import { runDocker, type EngineAddress } from "./engine.ts";

/** The systemd unit for Docker inside a machine. `rshared` propagates later mounts to containers. */
const DOCKER_UNIT = `[Unit]
Description=Docker Application Container Engine

[Service]
Type=notify
ExecStartPre=/bin/mount --make-rshared /
ExecStart=/usr/sbin/dockerd --host=unix:///run/docker.sock --exec-opt native.cgroupdriver=cgroupfs
Delegate=yes
KillMode=process
Restart=always
LimitNOFILE=infinity

[Install]
WantedBy=multi-user.target
`;

/** How long to wait for dockerd, which usually starts in 2 s. */
const ENGINE_START_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 100;

export async function installDockerUnit(disk: Disk): Promise<void> {
  const unit = "/etc/systemd/system/docker.service";
  if (disk.exists(unit)) return;

  await disk.write(unit, DOCKER_UNIT);
  await disk.symlink(unit, "/etc/systemd/system/multi-user.target.wants/docker.service");
}

/** Waits for the machine's Docker engine and returns its address on the host. */
export async function waitForEngine(initPid: number, { client }: EngineAddress): Promise<EngineAddress> {
  const engine = { client, host: `unix:///proc/${initPid}/root/run/docker.sock` };

  const problem = await new IntervalRetry<string | undefined, Promise<string | undefined>>(POLL_INTERVAL_MS).retryUntil(
    async () => whyNoAnswer(engine),
    (reason) => reason === undefined,
    async () => whyNoAnswer(engine),
    ENGINE_START_TIMEOUT_MS,
  );
  if (problem !== undefined) {
    throw new DrillError("environment", "provision", `a machine's engine does not answer: ${problem}`);
  }

  return engine;
}

async function whyNoAnswer(engine: EngineAddress): Promise<string | undefined> {
  try {
    await runDocker(engine, ["version"]);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
