/** Switches a node of kind off and on, so that it behaves like a machine and not like a container. */
import { DrillError } from "../../../core/index.ts";
import { killContainer, removeContainer, runDocker, type EngineAddress } from "../containers/engine.ts";
import { openDisk } from "../disk/open-disk.ts";
import { processRoot } from "../disk/resolve.ts";
import type { SwitchPort } from "../namespaces/network.ts";
import { awaitBoot } from "./await-boot.ts";
import type { KindNode } from "./kind.ts";

export type PowerState = "off" | "paused" | "on";

/** With these files, kind's entrypoint repairs a node whose address has changed. That is the runbook's job. */
const LAST_ADDRESS_FILES = ["/kind/old-ipv4", "/kind/old-ipv6"];
/** Docker writes it anew at each start. */
const HOSTS_FILE = "/etc/hosts";

export class NodePower {
  readonly #node: KindNode;
  readonly #engine: EngineAddress;
  readonly #port: SwitchPort;
  readonly #disk = openDisk(processRoot(() => this.#node.pid));

  #state: PowerState = "on";
  #savedHosts = "";

  constructor(node: KindNode, engine: EngineAddress, port: SwitchPort) {
    this.#node = node;
    this.#engine = engine;
    this.#port = port;
  }

  get isOn(): boolean {
    return this.#state === "on";
  }

  /** @throws unless the node is on, because a stopped node's PID may now belong to another process. */
  requireOn(): KindNode {
    if (!this.isOn) throw new DrillError("harness", "machine", `${this.#node.name} is ${this.#state}`);
    return this.#node;
  }

  /** A boot lasts until the node can start containers. */
  async set(state: PowerState): Promise<void> {
    if (state === this.#state) return;
    if (state === "off") return this.#switchOff();
    if (this.#state === "off") return this.#boot();

    this.#state = state;
    await this.#docker(state === "paused" ? "pause" : "unpause");
  }

  /** Call it while the node is off. Docker's DNS follows, and with it the name of the control plane's endpoint. */
  async setAddress(address: string): Promise<void> {
    const network = await this.#docker("inspect", "--format={{.HostConfig.NetworkMode}}");
    const { alias } = this.#node;
    const aliasFlags = alias === undefined ? [] : [`--alias=${alias}`];

    await this.#docker("network", "disconnect", network);
    await this.#docker("network", "connect", `--ip=${address}`, ...aliasFlags, network);
  }

  async remove(): Promise<void> {
    this.#state = "off";
    await removeContainer(this.#engine, this.#node.containerId);
  }

  /** Takes over the node's new container, which runs already. */
  async adopt(): Promise<void> {
    await this.#port.adopt(this.#node.pid);
    this.#state = "on";
  }

  async #switchOff(): Promise<void> {
    this.#state = "off";
    this.#savedHosts = this.#disk.readText(HOSTS_FILE);
    for (const file of LAST_ADDRESS_FILES) await this.#disk.remove(file);

    await killContainer(this.#engine, this.#node.containerId);
  }

  async #boot(): Promise<void> {
    await this.#docker("start");
    this.#node.pid = Number(await this.#docker("inspect", "--format={{.State.Pid}}"));
    await this.#disk.write(HOSTS_FILE, this.#savedHosts);
    await this.#port.adopt(this.#node.pid);

    await awaitBoot(this.#node);
    this.#state = "on";
  }

  async #docker(...args: readonly string[]): Promise<string> {
    return runDocker(this.#engine, [...args, this.#node.containerId]);
  }
}
