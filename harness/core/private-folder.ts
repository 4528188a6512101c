/** Folders for copies of a real backup, which must not outlast the process that made them. */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** A dying process may still write there. Only root of a user namespace may remove the files of a machine's users. */
const REMOVER_SCRIPT = `read -r _
rm -rf -- "$@" || { sleep 1; rm -rf -- "$@"; } || unshare --map-root-user --map-auto rm -rf -- "$@"`;

/**
 * Starts a process that removes the paths once the returned pipe is closed. The kernel closes it when this process
 * ends, also by SIGKILL. Pass it to a child process that writes there, and the removal waits for that child, too.
 */
export function removeOnClose(...paths: readonly string[]): Socket {
  const remover = spawn("/bin/sh", ["-c", REMOVER_SCRIPT, "drillbook-remover", ...paths], {
    // In a session of its own, Ctrl-C does not reach it.
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  remover.unref();
  return (remover.stdin as Socket).unref();
}

/** A temporary folder that only its owner can read. It is removed on disposal, or when this process ends. */
export interface PrivateFolder extends Disposable {
  readonly path: string;
  /** See `removeOnClose`. */
  readonly pipe: Socket;
}

export function privateFolder(parent: string = tmpdir()): PrivateFolder {
  const path = mkdtempSync(join(parent, "drillbook-private-"));
  const pipe = removeOnClose(path);
  return {
    path,
    pipe,
    [Symbol.dispose]: () => {
      pipe.destroy();
      rmSync(path, { recursive: true, force: true });
    },
  };
}
