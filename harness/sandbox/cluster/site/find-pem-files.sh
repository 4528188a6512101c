#!/bin/bash
# Prints the files of this machine that hold a certificate or a private key, wherever an installer has put them.
# It skips the operating system's CAs, and the test data of libraries.

find / \( -path /proc -o -path /sys -o -path /dev -o -path /usr/share -o -path /usr/lib -o -path /usr/include \
  -o -path /var/cache -o -path /var/lib/dpkg -o -name site-packages -o -name ansible_collections -o -name .git \
  -o -name '.drillbook*' \) -prune -o -type f -size -100k -print0 2>/dev/null |
  xargs -0 -r grep -lsE '^-----BEGIN (CERTIFICATE|([A-Z]+ )?PRIVATE KEY)-----' || true
