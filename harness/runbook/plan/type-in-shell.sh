# shellcheck shell=bash
# Functions for a machine's shell. They drive a nested shell, such as `ssh n2`, through two pipes.

__drillbook_open_pipes() {
  __drillbook_pipes=$(mktemp -d -t .drillbook-XXXXXXXX)
  mkfifo "$__drillbook_pipes"/{in,out}
  exec 240<>"$__drillbook_pipes/in" 241<>"$__drillbook_pipes/out"
}

# The nested shell opens the pipes itself. With inherited descriptors, ssh would make ours non-blocking too.
__drillbook_attach() {
  exec <"$__drillbook_pipes/in" >"$__drillbook_pipes/out" 2>&1 240>&- 241>&-
  # A run that hides output has a pipe for stderr (machine-shells.ts).
  if [[ -n ${__drillbook_stderr-} ]]; then exec 2>"$__drillbook_stderr"; fi
}

# Sends a command, prints its output and returns its exit code, which follows EXIT_MARKER of step-script.ts.
__drillbook_type() {
  printf '%s\n' "$1" >&240

  local line
  while IFS= read -r -u 241 line; do
    printf '%s\n' "${line%drillbook-exit-code *}"
    if [[ $line == *drillbook-exit-code\ * ]]; then return "${line##* }"; fi
  done
  return 255
}
