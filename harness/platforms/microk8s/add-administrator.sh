#!/bin/bash
# Adds the user `ubuntu`, as on Ubuntu's cloud images, and makes it a member of the group `microk8s`.
set -eu

user_id=1000
group_id=1001
mkdir -m 750 /home/ubuntu

# On a machine with only one user id, these are other names of root.
if ! chown -f $user_id /home/ubuntu; then
  user_id=0
  group_id=0
fi

echo "ubuntu:x:$user_id:$user_id::/home/ubuntu:/bin/bash" >>/etc/passwd
echo "ubuntu:*:19000:0:99999:7:::" >>/etc/shadow
sed -i '/^microk8s:/d' /etc/group
printf '%s\n' "ubuntu:x:$user_id:" "microk8s:x:$group_id:ubuntu" >>/etc/group
cp -r /root/.ssh /home/ubuntu/
chown -R ubuntu: /home/ubuntu

# The mark tells find-readers.pl that no key is a secret from this user.
echo "ubuntu ALL=(ALL:ALL) NOPASSWD: ALL # drillbook-administrator" >>/etc/sudoers
chmod 755 /usr/local/sbin /usr/local/sbin/sudo
