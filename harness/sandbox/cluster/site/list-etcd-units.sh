#!/bin/bash
# Prints "UNIT STATE" for each service that runs etcd, or that should: it starts etcd, and is enabled or was started.
# A package may leave a disabled unit on a host that is only a client, so such a unit does not count.

running=$(grep -slx etcd /proc/[0-9]*/comm | sed 's/comm$/cgroup/' | xargs -r cat 2>/dev/null || true)
units=$({
  systemctl list-unit-files --type=service --no-legend
  systemctl list-units --type=service --all --no-legend --plain
} | awk '$1 !~ /@\.service$/ { print $1 }' | sort -u)

# shellcheck disable=SC2086 # A unit's name has no spaces.
systemctl show --property=Id,ActiveState,SubState,UnitFileState,ExecStart -- $units | RUNNING=$running awk '
  function report() {
    is_etcd = starts_etcd || index(ENVIRON["RUNNING"] "\n", "/" value["Id"] "\n")
    is_wanted = value["ActiveState"] != "inactive" || value["UnitFileState"] == "enabled"
    if (is_etcd && is_wanted && !seen[value["Id"]]++) print value["Id"], value["SubState"]
    starts_etcd = 0
  }
  /^$/ { report(); next }
  /^ExecStart=.*(path=[^ ]*\/etcd |[ =]\/[^ ]*bin\/etcd )/ { starts_etcd = 1 }
  { value[substr($0, 1, index($0, "=") - 1)] = substr($0, index($0, "=") + 1) }
  END { report() }
'
