#!/bin/sh
# Usage: remove-on-close.sh RECORD PATH...
# Removes the paths once stdin is closed. The record stays if they do, so that `drillbook clean` finds them.
record=$1
shift
read -r _

remove() {
  rm -rf -- "$@" && return

  # A dying process may still have been writing there.
  sleep 1
  rm -rf -- "$@" && return

  # Only root of a user namespace may remove the files of a machine's users.
  perl "${0%/*}/with-subordinate-ids.pl" rm -rf -- "$@"
}

remove "$@" && rm -f -- "$record"
