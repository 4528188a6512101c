#!/bin/dash
# Traces a script for sh, which has no DEBUG trap. script-tracer.ts joins this into one line, so that the script's line
# numbers stay the same. So every statement ends with a semicolon.

# __drillbook LINE COMMAND
__drillbook() {
  # Arguments stand in for variables: the last exit code, the line, the command, and whether the input is the terminal.
  set -- "$?" "$@";
  [ ! -t 0 ] || set -- "$@" 1;

  # What runs in a substitution or into a pipe belongs to the command around it.
  [ /dev/fd/1 -ef "/proc/$$/fd/1" ] || return "$1";

  { printf '\035trace %s\t%s\t%s 0\t\t0\t%s\t%s\035' "$1" "$0" "$2" "${4-}" "$3" >/dev/tty && { WAIT_AT_GATE; }; } || :;
  return "$1";
};
