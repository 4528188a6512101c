#!/bin/bash
# A machine's sudo is not setuid on every host. So `ubuntu` reaches it through a login as root.
PATH=/usr/local/bin:/usr/bin:/bin

if ((EUID == 0)); then
  exec sudo "$@"
fi

# The snap's scripts pass their variables on with `sudo -E`. Without that flag, sudo drops them.
mapfile -d '' variables < <(env --null)
exec ssh root@127.0.0.1 "cd ${PWD@Q} && exec env ${variables[*]@Q} sudo ${*@Q}"
