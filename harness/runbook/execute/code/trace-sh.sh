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

  __drillbook_previous=${__drillbook_pid-0};
  IFS=' ' read -r __drillbook_pid __drillbook_turns </proc/self/stat;
  eval "__drillbook_turns=\$((\${__drillbook_turns_$2-0} + 1)); __drillbook_turns_$2=\$__drillbook_turns";

  {
    printf '\035trace %s\t%s\t%s 0\t\t0\t%s\t%s\t%s\035' "$1" "$0" "$2" "${4-}" \
      "$__drillbook_pid $__drillbook_previous ${!:-0} $__drillbook_turns" "$3" >/dev/tty &&
      [ "$__drillbook_turns" -le "$MAX_WAITS" ] && { WAIT_AT_GATE; };
  } || :;
  return "$1";
};
