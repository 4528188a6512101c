#!/bin/bash
# The body of the DEBUG trap that traces a bash script. script-tracer.ts joins it into one line, because each further
# line of a trap would add to $LINENO. So every statement ends with a semicolon.
{
  # The last exit code, the last argument, the previous command, whether the input is the terminal, and the last pid.
  __drillbook=("$?" "$_" "${__drillbook[2]-}" "" "${__drillbook[4]-0}");
  [[ ! -t 0 ]] || __drillbook[3]=1;

  # In the script's own traps BASH_COMMAND stays the same, so they are not traced.
  [[ $BASH_COMMAND == "${__drillbook[2]}" ]] || {
    __drillbook_turns[LINENO]=$((${__drillbook_turns[LINENO]-0} + 1));
    __drillbook[5]="$BASHPID ${__drillbook[4]} ${!:-0} ${__drillbook_turns[LINENO]}";
    __drillbook[4]=$BASHPID;

    # bash writes each line separately, so a newline would let another job's trace in between.
    printf '\035trace %s\t%s\t%s\t%s\t%s\t%s\t%s\t%.200s\035' \
      "${__drillbook[0]}" "${BASH_SOURCE[0]-}" "$LINENO ${BASH_LINENO[*]-}" "${FUNCNAME[0]-}" \
      "$BASH_SUBSHELL" "${__drillbook[3]}" "${__drillbook[5]}" "${BASH_COMMAND//$'\n'/$'\r'}" >/dev/tty &&
      [[ ${__drillbook_turns[LINENO]} -le $MAX_WAITS ]] && { WAIT_AT_GATE; };
  } || :;
  __drillbook[2]=$BASH_COMMAND;

  # Restores $_.
  : "${__drillbook[1]}";
} 2>/dev/null
