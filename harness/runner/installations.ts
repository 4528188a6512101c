/** The machines that the sites' installers have built for one command. */
import type { LedgerEntry } from "../ledger/index.ts";
import type { CopiesByMachine } from "../runbook/index.ts";

/** What a site's installer has left for the drills, also if it has failed. */
export interface Installation {
  /** The private folder with the installer's log and, unless it has failed, the captured site and the disks. */
  readonly folder: string;
  readonly hasFailed: boolean;
  /** What each drill's ledger says about the install. */
  readonly entries: readonly LedgerEntry[];
  /** The project's files that the disks have. */
  readonly copies: CopiesByMachine;
  /** The values that the install has found to be secret. They may still be on the machines. */
  readonly secrets: readonly string[];
}

/** The right to install a site. Other drills of that site wait until it is disposed. */
export interface InstallClaim extends Disposable {
  /** An empty private folder, which is removed when the command ends, also after a kill. */
  readonly folder: string;
  /** Without this call, as after a crash of the worker, the next drill installs the site again. */
  complete(installation: Installation): void;
}

/** Lets each site be installed once. Sites are known by their folders. Disposing removes all installations. */
export class Installations implements AsyncDisposable {
  readonly #finished = new Map<string, Installation>();
  readonly #running = new Map<string, Promise<void>>();
  readonly #folders = new AsyncDisposableStack();

  /** The folder of each good installation so far, by the folder of its site. */
  get folders(): Readonly<Record<string, string>> {
    const usable = [...this.#finished].filter(([, { hasFailed }]) => !hasFailed);
    return Object.fromEntries(usable.map(([siteFolder, { folder }]) => [siteFolder, folder]));
  }

  /** Undefined until an install of this site has ended. */
  find(siteFolder: string): Installation | undefined {
    return this.#finished.get(siteFolder);
  }

  /** Waits for an install of this site that is under way. @returns undefined if the site needs no further install. */
  async claim(siteFolder: string): Promise<InstallClaim | undefined> {
    // This module loads with every command, and that one is slow to load.
    const { privateFolder, removeTree, stateFolder } = await import("../sandbox/machine/index.ts");

    while (this.#running.has(siteFolder)) await this.#running.get(siteFolder);
    if (this.#finished.has(siteFolder)) return undefined;

    // The machines' disks are in the state folder too, and /tmp may be too small for a copy of them.
    const { path } = this.#folders.use(privateFolder(stateFolder()));
    // Files on the disks belong to the machines' users.
    this.#folders.defer(async () => removeTree(path));

    const end = Promise.withResolvers<void>();
    this.#running.set(siteFolder, end.promise);

    return {
      folder: path,
      complete: (installation) => void this.#finished.set(siteFolder, installation),
      [Symbol.dispose]: () => {
        this.#running.delete(siteFolder);
        end.resolve();
      },
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#folders.disposeAsync();
  }
}
