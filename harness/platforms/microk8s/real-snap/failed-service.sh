#!/bin/bash
# Prints the last log line of the first service that has crashed. Prints nothing if none has.
# Usage: failed-service.sh SERVICE...
set -eu

# From sd-messages.h: a unit's process has exited with an error.
PROCESS_EXIT=98e322203f7a4ed290d09fe03c09fe15

for service; do
  restarts=$(systemctl show --value --property=NRestarts "$service")
  ((restarts > 0)) || continue

  # The service may be running again, so look for the run that has crashed.
  run=$(journalctl --output=cat --output-fields=INVOCATION_ID --lines=1 "UNIT=$service.service" "MESSAGE_ID=$PROCESS_EXIT")
  line=$(journalctl --output=cat --lines=1 "_SYSTEMD_INVOCATION_ID=$run")
  echo "$service has failed, and its log ends with \"${line:0:300}\"."
  break
done
