# shellcheck shell=bash
# Prints "file INODE" for each file that has changed since LIST_SINCE, so that a moved file needs no new search.
# Runs the program READ_FILES on those that have changed since READ_SINCE. Both times are in Unix seconds.

# Without one of these tools, the search must fail, and not find nothing.
type find stat gzip grep tr head wc >/dev/null

export PATTERN
LC_ALL=C find / /usr/local \( -path /proc -o -path /sys -o -path /usr \) -prune -o -type f -size +0 \
  -newerct "@$LIST_SINCE" -printf 'file %D:%i\n' \
  -newerct "@$READ_SINCE" -exec sh -c "$READ_FILES" sh {} + 2>/dev/null || true
