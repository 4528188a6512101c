# shellcheck shell=bash
# Withholds the arguments of every program but etcd: `redis-cli -a hunter2` becomes `redis-cli -a __WITHHELD__`.
# A word is kept only if it is known to be public, so syntax that these functions don't understand is withheld, too.
# They return their text in `kept`, since a subshell would forget the variables that they find.

# A site does not load until the user has replaced this word. placeholder.ts has it, too.
PLACEHOLDER=__WITHHELD__
# These only change how the next program runs. Their options are numbers, and never credentials.
# `capture` puts the transparent wrappers of harness/core/wrappers.ts in place of the word between the @ signs.
PLAIN_WRAPPERS=' @WRAPPERS@ export setsid timeout '
# In a shell, a program's name follows each of these.
SHELL_KEYWORDS=' ! { do elif else exec if then until while '

SPACE=$'^([ \t]|\\\\\n)+'
DOUBLE_QUOTED='"([^"\\]|\\.)*"'
UNIT_WORD="^($DOUBLE_QUOTED|"$'\'([^\'\\]|\\\\.)*\'|\\\\[^\n]|[^[:space:]"\'\\])+'
SUBSTITUTION='\$\(([^()]*)\)'
SHELL_WORD="^($DOUBLE_QUOTED|$SUBSTITUTION|"$'\'[^\']*\'|\\\\[^\n]|[^[:space:]"\'\\;&|<>()`])+'
LONG_FLAG='--[a-z][a-z0-9-]*'

# Each of these sets is a list of words between spaces.
# etcd's settings, and the variables in its arguments. Their values may leave the host.
allowed=' '
# The variables in the arguments of other programs.
argument_variables=' '
# The users and hosts of the site.
site_names=' root localhost 127.0.0.1 '

allow() { allowed+="$* "; }
is_allowed() { [[ $1 != *' '* && $allowed == *" $1 "* ]]; }
is_among() { [[ $1 && $1 != *' '* && $2 == *" $1 "* ]]; }
without_quotes() { kept=${1//[\"\']/}; }

# A password can start with a slash too, so the file or its directory must exist.
is_path() {
  [[ $1 == /* ]] || return 1
  [[ -e $1 ]] || [[ $1 =~ ^(/.+)/[A-Za-z0-9_.*%@-]*$ && -d ${BASH_REMATCH[1]} ]]
}

# Also accepts USER:GROUP and USER@HOST.
is_site_name() {
  [[ $1 =~ ^([^:@]+)([:@]([^:@]*))?$ ]] || return 1
  is_among "${BASH_REMATCH[1]}" "$site_names" && is_among "${BASH_REMATCH[3]:-root}" "$site_names"
}

# Usage: is_public VALUE
is_public() {
  local punctuation_or_specifier='^(|[-.=!+]|--|\]\]?|\{\}|\\;|%[A-Za-z])$'
  [[ $1 =~ $punctuation_or_specifier ]] || is_path "$1" || is_site_name "$1"
}

# Usage: is_expansion SYNTAX WORD VALUE
# Whether the value is one variable or one command's output. It remembers the variable.
is_expansion() {
  local dollar='\$' name='([A-Za-z_][A-Za-z0-9_]*|[0-9@?])'
  # A unit writes $$ for a dollar sign that it passes on.
  if [[ $1 == shell ]]; then dollar='\$\$?'; fi
  local in_braces="^$dollar\\{$name\\}\$" bare="^$dollar$name\$" output="^\\\$?$SUBSTITUTION\$"

  # A shell expands nothing in single quotes, but systemd has replaced ${NAME} before that.
  if [[ ! $3 =~ $in_braces ]]; then
    [[ $1 == unit || $2 != *\'* ]] || return 1
    [[ $1 == unit || ! $3 =~ $output ]] || return 0
    [[ $3 =~ $bare ]] || return 1
  fi
  argument_variables+="${BASH_REMATCH[1]} "
}

# Usage: withhold_value SYNTAX WORD PREFIX
# Keeps the word if what follows the prefix is public, and else only the prefix.
withhold_value() {
  without_quotes "$2"
  local value=${kept:${#3}}

  if is_public "$value" || is_expansion "$1" "$2" "$value"; then kept=$2; else kept=$3$PLACEHOLDER; fi
}

# Usage: withhold_argument SYNTAX WORD
# Only the first letter of -pSECRET is certain to be a flag, so the f of -rf is withheld as well.
withhold_argument() {
  local flag="^($LONG_FLAG(=|\$)|-[A-Za-z])" prefix=''

  without_quotes "$2"
  if [[ $kept =~ $flag ]]; then prefix=${BASH_REMATCH[1]}; fi
  withhold_value "$1" "$2" "$prefix"
}

# Usage: keep_setting WORD
keep_setting() {
  local rest=$1 variable='\$\{?([A-Za-z_][A-Za-z0-9_]*)(.*)' substitution="^(.*)$SUBSTITUTION(.*)\$"

  # A variable inside $(...) is an argument of another program.
  while [[ $rest =~ $substitution ]]; do rest="${BASH_REMATCH[1]} ${BASH_REMATCH[3]}"; done

  while [[ $rest =~ $variable ]]; do
    allow "${BASH_REMATCH[1]}"
    rest=${BASH_REMATCH[2]}
  done
  kept=$1
  if [[ $1 == *@* ]]; then kept=$(printf '%s' "$1" | without_credentials); fi
}

# Usage: withhold_script WORD
# The word is the argument of `sh -c`, with systemd's quotes and escapes around the shell's own.
withhold_script() {
  local quote=${1:0:1} rest=${1:1:${#1}-2} script='' escape='^([^\]*)\\(.)(.*)$'
  local one_string="^($DOUBLE_QUOTED|'([^'\\]|\\\\.)*')\$"

  if [[ ! $1 =~ $one_string ]]; then
    withhold_argument unit "$1"
    return
  fi

  while [[ $rest =~ $escape ]]; do
    script+=${BASH_REMATCH[1]} rest=${BASH_REMATCH[3]}
    case ${BASH_REMATCH[2]} in
      n) script+=$'\n' ;;
      s | t | $'\n') script+=' ' ;;
      [\"\'\\]) script+=${BASH_REMATCH[2]} ;;
      *) script+=\\${BASH_REMATCH[2]} ;;
    esac
  done
  script+=$rest

  withhold_arguments shell "$script"
  if [[ $kept == "$script" ]]; then
    kept=$1
  else
    kept=$quote$(printf '%s' "$kept" | sed -z "s/[\\\\$quote]/\\\\&/g; s/\\n/\\\\n/g")$quote
  fi
}

# Usage: withhold_substitutions WORD
# Fails if the word has a backtick, or a $(...) whose end it cannot find.
withhold_substitutions() {
  local rest=$1 result='' substitution="^(.*)$SUBSTITUTION(.*)\$" after

  while [[ $rest =~ $substitution ]]; do
    rest=${BASH_REMATCH[1]} after=${BASH_REMATCH[3]}
    withhold_arguments shell "${BASH_REMATCH[2]}"
    result="\$($kept)$after$result"
  done

  kept=$rest$result
  [[ $rest != *\$\(* && $1 != *\`* ]]
}

# Usage: start_program SYNTAX WORD
# Reads the word in the place of a program's name, and sets `expected` to what follows it.
start_program() {
  local assignment='^([A-Za-z_][A-Za-z0-9_]*)=' plain_name='^([-@:+!|]*[A-Za-z0-9_./%@+-]+|\[\[?|[!:{}])$'
  without_quotes "$2"
  local value=$kept name=${kept##*/}
  name=${name#[-@:+!]}

  if [[ $value =~ $assignment ]]; then
    name=${BASH_REMATCH[1]}
    if is_allowed "$name"; then keep_setting "$2"; else withhold_value "$1" "$2" "$name="; fi
    return
  fi

  if [[ $value =~ $plain_name ]]; then kept=$2; else withhold_value "$1" "$2" ''; fi

  if is_among "$value" "$SHELL_KEYWORDS"; then
    expected=program
  elif is_among "$name" "$PLAIN_WRAPPERS"; then
    expected=wrapper-option
  elif is_among "$name" ' sh bash dash set '; then
    expected=shell-option
  elif [[ $name == etcd ]]; then
    expected=etcd-flag
  else
    expected=argument
  fi
}

# Usage: withhold_word SYNTAX WORD
withhold_word() {
  local wrapper_option="^(-[A-Za-z]?|$LONG_FLAG=?)?([-0-9,.]*[smh]?|all)\$" etcd_flag='^--?([a-z0-9-]+)(=?)'
  without_quotes "$2"
  local value=$kept
  kept=$2

  case $expected in
    program) start_program "$@" ;;
    wrapper-option)
      if [[ $value =~ $wrapper_option ]]; then return; fi
      if [[ $value == -* ]]; then withhold_argument "$@"; else start_program "$@"; fi
      ;;
    shell-option)
      if [[ $value =~ ^-[celux]*c[elux]*$ && $1 == unit ]]; then
        expected=script
      elif [[ ! $value =~ ^(-[celoux]+|pipefail)$ ]]; then
        withhold_argument "$@"
        [[ $value == --* ]] || expected=argument
      fi
      ;;
    script)
      withhold_script "$2"
      expected=argument
      ;;
    etcd-*)
      if [[ $value =~ $etcd_flag ]] && is_allowed "${BASH_REMATCH[1]}"; then
        if [[ ${BASH_REMATCH[2]} ]]; then expected=etcd-flag; else expected=etcd-value; fi
        keep_setting "$2"
      elif [[ $expected == etcd-value && $value != --* ]] || [[ $expected == etcd-flag && $value == \$* ]]; then
        expected=etcd-flag
        keep_setting "$2"
      else
        # Such as --discovery-password, whose value may be a variable.
        expected=etcd-unknown
        withhold_argument "$@"
      fi
      ;;
    *)
      # Any program may be a wrapper around etcd, as in `with-vault --role db /usr/bin/etcd --name a`.
      if [[ ${directive-} == ExecStart && $value =~ ^/.*/(etcd|sh|bash)$ && -f $value && -x $value ]]; then
        start_program "$@"
      else
        withhold_argument "$@"
      fi
      ;;
  esac
}

# Usage: withhold_arguments SYNTAX TEXT
# SYNTAX is `unit` for the value of an Exec directive, whose name is in `directive`, or `shell` for a script.
withhold_arguments() {
  local syntax=$1 rest=$2 result='' expected=program token
  local word=$UNIT_WORD separator='^;([[:space:]]|$)'
  local redirection='^([0-9&]?>>?(&[0-9])?|<)' comment=$'^#[^\n]*'
  if [[ $syntax == shell ]]; then word=$SHELL_WORD separator=$'^[;&|\n]+'; fi

  while [[ $rest ]]; do
    if [[ $rest =~ $SPACE ]] || [[ $syntax == shell && $rest != '<<'* && $rest =~ $redirection ]]; then
      token=${BASH_REMATCH[0]} kept=${BASH_REMATCH[0]}
    elif [[ $rest =~ $separator ]]; then
      token=${BASH_REMATCH[0]} kept=${BASH_REMATCH[0]} expected=program
    elif [[ $syntax == shell && $rest =~ $comment ]]; then
      token=${BASH_REMATCH[0]} kept=''
    elif [[ $syntax == unit && $rest =~ $word ]]; then
      token=${BASH_REMATCH[0]}
      withhold_word unit "$token"
    elif [[ $rest =~ $word ]] && token=${BASH_REMATCH[0]} && withhold_substitutions "$token"; then
      withhold_word shell "$kept"
    else
      # Such as a here-document or an open quote. No later word is certain to be a program's name.
      token=$rest kept=$PLACEHOLDER
    fi

    result+=$kept rest=${rest:${#token}}
  done
  kept=$result
}
