/** Hides the /usr of the host or of an image from the change log. Machines share that folder, and it is too large to observe. */
import { posix } from "node:path";
import { tryOr } from "../../../core/index.ts";
import type { Disk, MachineDriver } from "../../../sandbox/machine/index.ts";

/** Whether a path lies in the part of /usr that machines share. */
export function isShared(path: string): boolean {
  return /^\/usr(?:$|\/(?!local(?:$|\/)))/.test(path);
}

/** The machine's disk, on which /usr lists only the machine's own files. Without any, `/` does not list it. */
export function withoutHostFiles({ disk, ownUsr }: MachineDriver): Disk {
  return {
    ...disk,
    *entries(folder) {
      if (!isShared(folder)) {
        for (const entry of disk.entries(folder)) {
          if (ownUsr !== undefined || posix.join(folder, entry.name) !== "/usr") yield entry;
        }
        return;
      }

      const ownNames = new Set(tryOr(() => ownUsr?.list(folder), undefined));
      for (const entry of disk.entries(folder)) {
        if (ownNames.has(entry.name) && isShared(posix.join(folder, entry.name))) yield entry;
      }
    },
    watch: (folder, onChange) => {
      using watches = new DisposableStack();
      watches.use(disk.watch(folder, onChange));
      // A write further down makes a folder the machine's own, and only this watch reports that.
      if (isShared(folder)) watches.use(ownUsr?.watch(folder, onChange));
      return watches.move();
    },
  };
}
