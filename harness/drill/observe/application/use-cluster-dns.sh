# shellcheck shell=bash
# Runs a program of the host that resolves names as the workstation does. Needs a mount namespace of its own.
# Usage: use-cluster-dns.sh FOLDER COMMAND...
set -e
folder=$1
shift

mount --bind "$folder/resolv.conf" /etc/resolv.conf
mount --bind "$folder/hosts" /etc/hosts

# The host's resolver daemons would answer from the host's network.
[ ! -e /etc/nsswitch.conf ] || mount --bind "$folder/nsswitch.conf" /etc/nsswitch.conf
[ ! -d /run/nscd ] || mount -t tmpfs none /run/nscd

exec "$@"
