# shellcheck shell=bash
# Prints the pid of each etcd whose readiness systemd is waiting for.

systemctl list-units --type=service --state=start --plain --no-legend | while read -r unit _; do
  [ "$(systemctl show --value --property=Type "$unit")" = notify ] || continue

  pid=$(systemctl show --value --property=MainPID "$unit")
  if [ "$(cat "/proc/$pid/comm" 2>/dev/null)" = etcd ]; then echo "$pid"; fi
done
