# shellcheck shell=bash
# Prints one line for each fact about this machine, with the kind of fact as its first word.
# SERVICE is the member's unit, or its program in a static pod.

echo "machine $(cat /etc/machine-id)"

# The units that start at boot. A link remains if its unit is masked or deleted.
units=$(find /etc/systemd/system -path '*.wants/*' -printf '%f\n' -o -path '*.requires/*' -printf '%f\n')
for unit in $units; do
  case $(systemctl is-enabled -- "$unit" 2>/dev/null || true) in
    masked | not-found | "") ;;
    *) echo "unit $unit" ;;
  esac
done

systemctl list-units --type=timer --state=active --plain --no-legend | sed 's/ .*//; s/^/timer /'

# The member's user, and what systemd does when the member ends.
pid=$(systemctl show --value -p MainPID "$SERVICE")
[ "$pid" != 0 ] || pid=$(pgrep -xo "$SERVICE" 2>/dev/null || echo 0)
[ "$pid" = 0 ] || stat -c 'user %U' "/proc/$pid" || true
[ "$(systemctl show --value -p Restart "$SERVICE")" = no ] || echo restarted
systemctl show -p RuntimeMaxUSec -p RestartPreventExitStatus "$SERVICE" | sed -E '/=(infinity)?$/d; s/^/limit /'

# The machine's addresses, and the ports on which the member listens.
ip -o -4 address | sed -E 's|.* inet ([0-9.]+).*|address \1|'
ss -Hltnp | sed -nE "s/.*:([0-9]+) .*pid=$pid,.*/port \1/p"

# What every user can change, apart from folders with the sticky bit.
find /etc /usr/local -xdev ! -type l -perm -o+w ! -perm -1000 -printf 'writable %p\n' 2>/dev/null || true

# The number of certificates in each CA file.
find /etc/etcd /etc/kubernetes /etc/ssl/etcd -type f -name '*ca.*' -exec grep -Hc 'BEGIN CERTIFICATE' {} + 2>/dev/null |
  sed 's/^/ca /' || true

# The checksums of files that may act long after the drill.
find /etc/systemd/system /etc/cron* /var/spool/cron /etc/sudoers.d /root/.ssh/authorized_keys \
  -type f -exec cksum {} + 2>/dev/null | sed 's/^/file /' || true

# The database is public unless its mode, or that of a folder above it, keeps other users out.
database=$(readlink "/proc/$pid"/fd/* | grep -m1 '/snap/db$' || true)
[ -z "$database" ] || namei -m "$database" | tail -n +2 | grep -qvE '^ *(d.{8}[xt]|-.{6}r)' || echo public

# The modes of private keys. These are the folders in which people keep settings, and a key file is small.
find /etc /opt /srv /root /home /var/lib /var/snap \( -name containerd -o -name pods \) -prune -o \
  -type f -size -32k -print0 2>/dev/null |
  xargs -0r grep -lZs -e '^-----BEGIN .*PRIVATE KEY-----' | xargs -0r stat -c 'key %a %n' || true
