import { expect, test } from "vitest";
import { unique } from "../../core/index.ts";
import { failureOf } from "./failure.ts";
import { suspectsOf } from "./suspects.ts";

const CONTEXT = {
  snippets: [],
  stubs: ["https://hooks.example.test", "http://192.0.2.9:9093", "dnf"],
  variables: { UNIT: "kv" },
  readScripts: (path: string) =>
    path === "/opt/setup.sh" ? ["log() { echo; }\nlog\napt-get install -y jq\njq ."] : [],
};

test.for<readonly [string, number, readonly string[]]>([
  ["jq .", 127, ["jq"]],
  ["jq .", 1, []],
  ["sudo jq .", 1, ["jq"]],
  ["date; sudo jq .", 1, []],
  ["jq . || exit 1", 1, ["jq"]],
  ["PATH=/srv/bin; jq . || exit 1", 1, []],
  ["systemctl stop $UNIT; date", 5, ["kv.service"]],
  ["UNIT=$(date); systemctl stop $UNIT", 5, []],
  ["ssh ops@n1 systemctl stop kv", 255, ["ops"]],
  ["ssh n1 bash /opt/setup.sh", 100, ["/opt/setup.sh", "apt"]],
  ["ssh n1 bash -s </opt/setup.sh", 127, ["ssh", "bash", "apt-get", "jq"]],
  ["ssh n1 bash /opt/setup.sh", 1, ["/opt/setup.sh"]],
  ["apt-get instal jq", 100, []],
  ["dnf install jq", 1, []],
  ["cp /etc/kv/backups/a.db /srv", 1, []],
  ["curl http://[2001:db8::1]:80/a", 7, ["2001:db8::1"]],
  ["curl http://[::1]:2379/health", 7, []],
  ["curl http://192.0.2.9:9094/a", 7, ["http://192.0.2.9:9094"]],
  ["curl https://hooks.example.test:$PORT/a", 7, ["https://hooks.example.test:PORT"]],
  ["curl https://hooks.example.test/a", 23, []],
  ["mkfs.ext4 -F /dev/sdb", 1, ["/dev/sdb"]],
  ["dd if=/dev/disk/by-id/data of=/dev/shm/copy", 1, ["/dev/disk/by-id/data"]],
  ["DISK=${1:-/dev/sdb}; dd if=$DISK of=/srv/copy", 1, ["/dev/sdb"]],
  ['for disk in /dev/sdb /dev/sdc; do dd if="$disk" of=/srv/copy; done', 1, ["/dev/sdb", "/dev/sdc"]],
  ['mkfs.ext4 "$1"', 1, ["/dev/disk"]],
  ["mount -o ro,loop /srv/backup.img /mnt", 32, ["/dev/loop-control"]],
  ["losetup -f /srv/backup.img", 1, ["/dev/loop-control"]],
  ['mount --bind "$1" /mnt', 32, []],
  ["kubectl apply -f /dev/stdin", 1, []],
])("suspects after %j has exited with %i: %j", ([text, exitCode, expected]) => {
  const suspects = suspectsOf(failureOf({ text, exitCode }, CONTEXT));

  expect(unique(suspects.map(({ name }) => name))).toEqual(expected);
});
