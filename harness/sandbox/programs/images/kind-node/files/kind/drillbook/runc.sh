#!/bin/bash
# The runc of a node. A node lacks the capabilities to load modules and to set the clock, and runc refuses to start a
# container that asks for one, as Cilium and the node exporter do. So this removes them from the container's specification.

# Usage: remove_capabilities FILE PATH_OF_THE_SETS
remove_capabilities() {
  local specification
  specification=$(<"$1")
  [[ $specification == *CAP_SYS_MODULE* || $specification == *CAP_SYS_TIME* ]] || return 0

  specification=$(jq "($2 // empty) |= map_values(. - [\"CAP_SYS_MODULE\", \"CAP_SYS_TIME\"])" <<<"$specification") &&
    echo "$specification" >"$1"
}

flag=''
for argument in "$@"; do
  case $flag in
    --bundle) remove_capabilities "$argument/config.json" .process.capabilities ;;
    --process) remove_capabilities "$argument" .capabilities ;;
  esac
  flag=$argument
done

exec /kind/drillbook/runc "$@"
