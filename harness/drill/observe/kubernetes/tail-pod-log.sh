# shellcheck shell=bash
# Prints the last COUNT lines that CONTAINER of the pod NAMESPACE/POD has logged on this node.
# Each start has its own file, so the newest one with any output also covers a container that has crashed.

newest=
for file in /var/log/pods/"${NAMESPACE}_${POD}"_*/"$CONTAINER"/*.log; do
  if [ -s "$file" ] && [ "$file" -nt "$newest" ]; then newest=$file; fi
done

# The runtime begins each line with a time, a stream and a tag.
tail -n 50 "$newest" | cut -d ' ' -f 4- | grep -a . | tail -n "$COUNT"
