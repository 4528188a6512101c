#!/bin/bash
# Moves a program from /usr/local/bin to the given paths. Without a path, a runbook no longer finds it.
# Usage: [INHERITED_PATH=FILE_TO_REMOVE] place-program.sh NAME [PATH]...
set -e

name=$1
shift

# etcd 3.4 has no etcdutl.
if [[ ! -e /usr/local/bin/$name ]]; then
  [[ -z $INHERITED_PATH ]] || rm -f "$INHERITED_PATH"
  exit
fi

# Drillbook's own commands have this directory on their PATH (harness/sandbox/machine/own-tools.ts).
set -- "$@" "/usr/local/.drillbook-tools/$name"
original=$(readlink -f "/usr/local/bin/$name")
first=$1
for path; do mkdir -p "${path%/*}"; done

# A program that comes with its libraries must stay beside them.
if [[ -d ${original%/*}/libraries ]]; then
  ln -sf "$original" "$first"
elif [[ $original != "$first" ]]; then
  cp --remove-destination "$original" "$first"
fi

for path in "/usr/local/bin/$name" "${INHERITED_PATH:-$first}"; do
  [[ $path == "$first" ]] || rm -f "$path"
done
for path in "${@:2}"; do
  [[ $path -ef $first ]] || ln -sf "$first" "$path"
done
