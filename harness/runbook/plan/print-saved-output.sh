# shellcheck shell=sh
# Prints the end of the stdout that a `saveOutput` step has left in a file, and removes the file.
# It prints one line in hexadecimal, which cannot be confused with a marker or with a background job's output.

if [ -r "${__drillbook_output-}" ]; then
  printf '\ndrillbook-saved-output:%s\n' "$(tail -c 65536 "$__drillbook_output" | od -An -v -tx1 | tr -d ' \n')"
  rm -f "$__drillbook_output"
fi
