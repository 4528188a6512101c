#!/bin/bash
# Waits until MicroK8s is running on this node. Fails as soon as one of the services is in a crash loop.
# Usage: await-ready.sh SERVICE...
set -eu

# A service may also exit once or twice while its datastore moves to another address.
MAX_RESTARTS=4

is_in_crash_loop() {
  local restarts
  restarts=$(systemctl show --value --property=NRestarts "$1")
  ((restarts > MAX_RESTARTS))
}

# Some seconds after a join, the snap's apiserver-kicker issues a new certificate, and then restarts kubelite.
has_restarted_with_certificate() {
  local started_at issued_at
  started_at=$(stat --format=%Y /run/systemd/units/invocation:snap.microk8s.daemon-kubelite.service 2>/dev/null) || return
  issued_at=$(stat --format=%Y /var/snap/microk8s/current/certs/server.crt)
  ((started_at >= issued_at))
}

until [[ $(microk8s status) == *"microk8s is running"* ]] && has_restarted_with_certificate; do
  for service; do
    if is_in_crash_loop "$service"; then exit 1; fi
  done
  sleep 1
done
