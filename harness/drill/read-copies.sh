# shellcheck shell=sh
# Prints "read INODE" for each file in the arguments, then each match of PATTERN in it, or "opaque" if it is unreadable.

contents() {
  gzip -cdf <"$file"
}

for file; do
  stat -c "read %d:%i" "$file" || continue
  contents | grep -aozE "$PATTERN" | tr '\0' '\n' | grep . && continue

  size=$(contents | head -c 16384 | wc -c)
  [ "$size" -ge 1024 ] || continue

  # gzip cannot shrink what is compressed or encrypted.
  packed_size=$(contents | head -c 16384 | gzip -1 | wc -c)
  [ "$packed_size" -lt $((size * 85 / 100)) ] || echo opaque
done
