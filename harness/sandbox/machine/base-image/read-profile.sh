#!/bin/bash
# Runs a command with the variables that root has after a login: those of /etc/environment, the profile and ~/.bashrc.
# The login shell is a process of its own, so its output, options and traps do not reach the command.
#
# Usage: read-profile.sh DEFAULT_PATH COMMAND...
default_path=$1
given_path=$PATH
shift

# The profile may set a variable for which Drillbook has a preset, so nothing may be unset after this.
for name in ${DRILLBOOK_UNSET-}; do
  unset "$name"
done
export DRILLBOOK_HAS_VARIABLES=1

# pam_env(8) reads this file, so it is no script.
if [[ -f /etc/environment ]]; then
  while IFS='=' read -r name value || [[ -n $name ]]; do
    name=${name#export }
    value=${value#[\"\']}
    [[ ! $name =~ ^[A-Za-z_][A-Za-z0-9_]*$ ]] || export "$name=${value%[\"\']}"
  done </etc/environment
fi

# Many a ~/.bashrc returns early unless the shell is interactive. The empty record ends the list, even if a daemon that
# the profile has started keeps the pipe open.
print_variables='{ /usr/bin/env -0; printf "\0"; } >&9'
variables=()
while IFS= read -r -d '' variable && [[ -n $variable ]]; do
  [[ $variable =~ ^(PWD|OLDPWD|SHLVL|_)= ]] || variables+=("$variable")
done < <(/usr/bin/setsid "$BASH" --login -i -c "$print_variables" 9>&1 &>/dev/null </dev/null)

# A function that the profile exports has a name which `export` refuses.
for variable in "${variables[@]}"; do
  export "${variable?}" 2>/dev/null
done

# Debian's profile replaces the PATH, but one that the site gives must stay.
[[ $given_path == "$default_path" ]] || PATH=$given_path

exec "$@"
