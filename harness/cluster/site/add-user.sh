# shellcheck shell=bash
# Lets a user log in with the run's key. Her shells get the machine's variables.
#
# Usage: add-user.sh NAME VARIABLES_FILE
name=$1
home=/home/$name

# The system or a service may have that account or group already. Without PAM, sshd refuses the default password `!`.
if getent passwd "$name" >/dev/null; then
  usermod --home "$home" --shell /bin/bash --password '*' "$name"
else
  getent group "$name" >/dev/null || groupadd "$name"
  useradd --no-log-init --gid "$name" --home-dir "$home" --shell /bin/bash --password '*' "$name"
fi

install -d -m 700 "$home/.ssh"
install -m 600 /root/.ssh/{authorized_keys,id_ed25519} "$home/.ssh/"
echo ". $2" >>"$home/.bashrc"
echo '. ~/.bashrc' >>"$home/.profile"
chown -R "$name:" "$home"
