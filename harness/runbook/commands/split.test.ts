import { expect, test } from "vitest";
import { commandsOf } from "./split.ts";

test.for(["Verify-cluster.sh --all", "Restore.sh", "Scripts/restore.py now", "01-restore.sh"])(
  "takes the script %s for a command",
  (line) => {
    const { commands, output } = commandsOf(`systemctl start etcd\n${line}`, 1, true);

    expect(commands.map(({ text }) => text)).toEqual(["systemctl start etcd", line]);
    expect(output).toEqual([]);
  },
);

test.for(["Snapshot saved at restore.sh", "restore.sh: line 3: done"])("takes %s for sample output", (line) => {
  const { output } = commandsOf(`systemctl start etcd\n${line}`, 1, true);

  expect(output.map(({ text }) => text)).toEqual([line]);
});
