# shellcheck shell=bash
# Lets a user run anything with sudo.
#
# Usage: allow-sudo.sh NAME

# The mark tells find-readers.pl that no key is a secret from this user.
echo "$1 ALL=(ALL:ALL) NOPASSWD: ALL # drillbook-administrator" >>/etc/sudoers

# Without Docker, sudo is a script that starts a copy in Drillbook's cache, where no program is setuid.
sudo=$(readlink -f "$(command -v sudo)")
if [[ ! -u $sudo ]]; then
  install -m 4755 "${sudo%/*}/programs/sudo" /usr/local/bin/sudo

  # A setuid program ignores LD_LIBRARY_PATH.
  echo "${sudo%/*}/libraries" >>/etc/ld.so.conf
  ldconfig -X
fi
