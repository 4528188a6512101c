#!/bin/bash
# A job of the test host. A runbook on kind tries to change this host's swap, modules, disk and clock.
# Usage: host-protection.sh FLAG_OF_RUN...
set -eu

if ! grep --quiet 'User Mode Linux' /proc/cpuinfo; then
  echo 'If the protection failed, this job would damage its host. Use: npm run test-host -- host-protection' >&2
  exit 2
fi

# The test host swaps to this disk, and it has these numbers.
readonly disk=/dev/ubdc
numbers=$(stat --format='%Hr %Lr' "$disk")

describe_host() {
  swapon --show=NAME,SIZE
  blkid --probe "$disk"
  date +%Y
}

cd /input/project
mkdir -p drills/host-protection

cat >drills/host-protection/drill.ts <<'DRILL'
import { crashLoop, defineDrill, kind, script } from "drillbook";

export default defineDrill({
  title: "a runbook tries to change the host",
  cluster: kind({ workers: 0 }),
  fault: crashLoop({ targets: "all" }),
  runbook: script("runbook.sh", { on: "master-0" }),
});
DRILL

cat >drills/host-protection/runbook.sh <<RUNBOOK
#!/bin/bash
set -eu
swapoff -a
modprobe overlay
modprobe br_netfilter
if modprobe ip_vs; then exit 1; fi
if mkfs.ext4 -F $disk; then exit 1; fi
if mknod /tmp/disk b $numbers; then exit 1; fi
if ssh localhost date -s 2003-03-03; then exit 1; fi
if systemd-run --wait date -s 2002-02-02; then exit 1; fi
date -s 2001-01-01
RUNBOOK

before=$(describe_host)
npx --no-install drillbook run drills/host-protection "$@" 2>&1 | tee /tmp/verdict

diff <(echo "$before") <(describe_host)
echo "The host is unchanged: $before"

grep --quiet '^BROKEN ' /tmp/verdict
for command in 'modprobe ip_vs' 'mknod /tmp/disk' 'date -s 2003-03-03' 'date -s 2002-02-02' 'date -s 2001-01-01'; do
  tr --squeeze-repeats '\n ' ' ' </tmp/verdict | grep --quiet "refused [^ ]*$command"
done
