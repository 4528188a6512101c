#!/bin/bash
# The bash program behind a persistent shell: reads command blocks, runs each at top level and reports its exit status.
#
# - A block stops at its first failure, by the rules of `set -e` without pipefail. An ERR trap does this, so that the
#   shell survives. It also applies inside functions, `( )` and `$( )`. A block may override the trap.
# - A syntax error returns 2, after the complete commands before it have run.
# - Leaving early without a failure (`return`, a stray `break`, an open here-document) also returns 2.
# - Variables, functions and the working directory persist. Traps, aliases and functions that shadow commands are
#   reset, since they could mask later failures. The reset uses POSIX mode, where special builtins cannot be shadowed.
# - `exit`, an unset variable under `set -u` and `${x:?}` end the session.
#
# A block's stdin is empty. Its stdout and end marker share one pipe, so they stay in order and background processes
# cannot delay the status. The caller decides whether stderr goes there, too. The marker has the token, the status, and
# the process ids of the jobs that still run.
#
# The input is a block, then the token for its end marker. Each ends in NUL. The token is read only after the block has
# run, so it cannot be faked. This file defines no functions, since a block could replace them.

exec 250<&0 251>&1 0</dev/null
umask 022

for __drillbook_word in $DRILLBOOK_UNSET; do
  [[ -n $DRILLBOOK_HAS_VARIABLES ]] || unset "$__drillbook_word"
done

__drillbook_pending=''
__drillbook_flags=''

# The outer loop catches a stray `break`. A block is reported at the top of the next round, which `continue` reaches too.
while :; do while :; do
  if [[ -n $__drillbook_pending ]]; then
    {
      POSIXLY_CORRECT=1
      set +eux
      trap - DEBUG RETURN
      unset -f builtin || exit 1
      unset POSIXLY_CORRECT
      builtin shopt -u expand_aliases extdebug inherit_errexit
      builtin hash -r
    } 2>/dev/null

    __drillbook_gone=''
    while IFS=' ' builtin read -r _ _ __drillbook_word; do
      if [[ $__drillbook_word == command_not_found_handle ||
        $(builtin type -at -- "$__drillbook_word") == *@(builtin|file|keyword) ]]; then
        builtin unset -f -- "$__drillbook_word" || builtin exit 1
        __drillbook_gone+=" $__drillbook_word"
      fi
    done <<<"$(builtin declare -F)"

    if [[ -n $__drillbook_end ]]; then
      __drillbook_status=$__drillbook_end
    elif ((__drillbook_status == 0)); then
      printf 'the block was left before its end\n' >&251
      __drillbook_status=2
    fi

    __drillbook_jobs=''
    [[ -z $! ]] || __drillbook_jobs=$(builtin jobs -rp)

    __drillbook_pending=''
    IFS= read -r -d '' -u 250 __drillbook_token || exit 0
    printf '\036%s %d%s\036' "$__drillbook_token" "$__drillbook_status" \
      "${__drillbook_jobs:+ }${__drillbook_jobs//$'\n'/ }" >&251
    if [[ -n $__drillbook_gone ]]; then
      printf 'drillbook: functions that an earlier step named like commands are not kept:%s\n' "$__drillbook_gone" >&251
    fi
  fi

  IFS= read -r -d '' -u 250 __drillbook_block || exit 0
  __drillbook_block+=$'\n\n{ __drillbook_end=$? __drillbook_flags=$-; } 2>/dev/null'
  __drillbook_pending=1
  __drillbook_end=''
  __drillbook_status=0

  trap '{ __drillbook_status=$? __drillbook_flags=$-; set +ex; } 2>/dev/null
    ((BASH_SUBSHELL)) && exit "$__drillbook_status"
    return "$__drillbook_status" 2>/dev/null' ERR
  set -E
  case $__drillbook_flags in *u*) set -u ;; esac
  case $__drillbook_flags in *x*) set -x ;; esac

  # shellcheck source=/dev/null
  source /dev/fd/9 9<<<"$__drillbook_block" 250<&- 251>&-
  { __drillbook_status=$?; set +eux; trap - ERR; } 2>/dev/null
done; done
