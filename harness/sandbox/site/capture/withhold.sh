# shellcheck shell=bash
# Decides which parts of a file may leave the host: etcd's settings, and what says how etcd is started.
# shellcheck disable=SC2154 # withhold-arguments.sh sets `kept` and the sets of names.

# Stands for a value that etcd does not need. The site gets an empty one.
WITHHELD='<withheld>'
REDACTED=secret-left-out
POD_KEYS=(spec containers name image command args volumeMounts mountPath readOnly volumes hostPath path type)
# The flags and YAML keys that `etcd --help` does not list (server/embed/config.go, 3.4.23, 3.5.21 and 3.6.14).
UNLISTED_SETTINGS=(config-file {client,peer}-transport-security allowed-{cn,hostname} skip-client-san-verification
  experimental-snapshot-{catchup,catch-up}-entries enable-grpc-gateway log-output)

# The directives that the host's systemd knows, between spaces.
directives=' '
# The flags of Kubernetes whose values may leave the host, between spaces.
public_flags=' '

# Withholds the values of flags and variables such as --password, and redacts the logins of URLs and of curl or etcdctl.
# etcd's --initial-cluster-token and --auth-token are no credentials, so \x01 hides their names meanwhile.
# It also hides the name before a placeholder, which must stay a question.
without_credentials() {
  local name='(pass|passwd|password|passphrase|secret|token|(access|api|secret).?key|discovery|discovery.user)'
  local value=$'(\\\\?"[^"]*"|\'[^\']*\'|[^[:space:]"\']+)'

  sed -Ez "s/(cluster.tok|--auth-tok|ETCD_AUTH_TOK)(en)/\1\x01\2/gI
    s/=$PLACEHOLDER/\x01&/g
    s/(--[a-z-]*$name)[ \t]+(\\\\\n[ \t]*)?$value/\1=$WITHHELD/gI
    s/($name=)$value/\1$WITHHELD/gI
    s/([ =]--?(u|user)[= ]+[\"']?[^[:space:]:\"']+:)[^[:space:]\"']+/\1$REDACTED/g
    s/(authorization: *)[^[:space:]\"'][^\n\"']*/\1$REDACTED/gI
    s,://[^/[:space:]]*@,://$REDACTED@,g
    s/\x01//g"
}

# Usage: without_comment LINE
# systemd takes a comment at the end of a line for a part of the value, so a comment has to stay in its place.
without_comment() {
  local before_comment=$'^(([^"\'#]|"[^"]*"|\'[^\']*\')*[[:space:]"\'])#'
  if [[ $1 =~ $before_comment ]]; then printf '%s' "${BASH_REMATCH[1]}# $REDACTED"; else printf '%s' "$1"; fi
}

# Usage: select_variable NAME=VALUE
select_variable() {
  local name=${1%%=*}
  name=${name//[\"\' ]/}
  without_quotes "${1#*=}"

  if is_allowed "$name"; then
    without_comment "$1"
  elif ! is_among "$name" "$argument_variables"; then
    printf '%s' "$name=$WITHHELD"
  elif is_public "$kept"; then
    printf '%s' "$1"
  else
    printf '%s' "$name=$PLACEHOLDER"
  fi
}

# Keeps a setting that is commented out, since a runbook may switch it on. Other comments may hold anything.
select_environment() {
  local line next open_quote=$'^[^=]*= *("([^"\\]|\\\\.)*|\'[^\']*)$'

  while read_line line; do
    if [[ $line =~ ^\#+\ *(ETCD_[A-Z0-9_]+)=[^\ ]*$ ]] && is_allowed "${BASH_REMATCH[1]}"; then echo "$line"; fi
    [[ ! $line =~ ^[[:space:]]*[\#\;] ]] || continue

    while [[ $line == *\\ || $line =~ $open_quote ]] && read_line next; do line+=$'\n'$next; done
    if [[ $line =~ ^[[:space:]]*(export )?([A-Za-z_][A-Za-z0-9_]*\ *=.*) ]]; then
      echo "${BASH_REMATCH[1]}$(select_variable "${BASH_REMATCH[2]}")"
    fi
  done
}

# Usage: select_assignments VALUE_OF_ENVIRONMENT
select_assignments() {
  local rest=$1 word words='' assignment=$'^["\']?[A-Za-z_][A-Za-z0-9_]*='

  while [[ $rest =~ $SPACE || $rest =~ $UNIT_WORD ]]; do
    word=${BASH_REMATCH[0]} rest=${rest:${#BASH_REMATCH[0]}}
    if [[ $word =~ $assignment ]]; then words+=" $(select_variable "$word")"; fi
  done
  echo "Environment=${words# }"
}

# Drops comments, descriptions, and the lines that the host's systemd ignores.
select_unit() {
  local line next directive start value
  local section='^[[:space:]]*(\[[A-Za-z-]+\])?[[:space:]]*$' assignment='^([[:space:]]*([A-Za-z0-9]+)[[:space:]]*=)(.*)'

  while read_line line; do
    while [[ $line == *\\ ]] && read_line next; do line+=$'\n'$next; done

    if [[ $line =~ $section ]]; then echo "$line"; fi
    [[ $line =~ $assignment ]] || continue
    start=${BASH_REMATCH[1]} directive=${BASH_REMATCH[2]} value=${BASH_REMATCH[3]}
    is_among "$directive" "$directives" || continue

    case $directive in
      Description | Documentation) ;;
      Environment) select_assignments "$value" | without_credentials ;;
      ExecPaths | ExecSearchPath) printf '%s\n' "$(without_comment "$line")" ;;
      Exec*)
        withhold_arguments unit "$value"
        printf '%s\n' "$start$kept"
        ;;
      # These hold free text. All other directives hold paths, names, numbers and systemd's own keywords.
      SetCredential* | StandardInputText | StandardInputData | LogExtraFields | LogFilterPatterns | RebootArgument | \
        ConditionEnvironment | AssertEnvironment | *KernelCommandLine | UnsetEnvironment | *ImageOptions)
        echo "$directive=$WITHHELD"
        ;;
      *) printf '%s\n' "$(without_comment "$line")" ;;
    esac
  done < <(sed -E '/^\s*[#;]/d')
}

# Drops the value of each key that is not allowed, with all lines below it.
select_yaml() {
  local line indent has_key=false hidden_column=-1 inline_map='(^ *|[:-] +|\[)\{ *([^ }]|$)'
  local key=$'^( *(- +)?)["\']?([A-Za-z0-9_][A-Za-z0-9_ ./-]*)["\']?:([[:space:]]|$)'

  while read_line line; do
    indent=${line%%[! ]*}
    # The items of a list may start in the column of their key.
    [[ $line != "$indent- "* ]] || indent+=' '
    ((hidden_column < 0 || ${#indent} <= hidden_column)) || continue

    hidden_column=-1
    if [[ $line =~ $key ]] && ! is_allowed "${BASH_REMATCH[3]}"; then
      hidden_column=${#BASH_REMATCH[1]}
      line="${BASH_REMATCH[1]}${BASH_REMATCH[3]}: $WITHHELD"
    elif [[ $line =~ $inline_map ]]; then
      fail "A map in braces cannot be searched for settings. Write one key on each line."
    elif [[ $has_key == false && ! $line =~ $key ]]; then
      fail "The file does not start with a YAML key."
    fi

    has_key=true
    printf '%s\n' "$line"
  done < <(sed -E '/^\s*(#|$|---|%YAML)/d; s/\s+#.*//')
}

# Usage: select_pod_argument ITEM
# Kubernetes reads credentials from files, so a number or a switch is a setting. `program` is the container's program.
select_pod_argument() {
  local flag="^($LONG_FLAG)(=(.*))?\$" setting='^(true|false|[0-9.]+|([0-9]+[hms])+)$'
  without_quotes "$1"

  if [[ ! $kept =~ $flag ]]; then
    echo "$PLACEHOLDER"
    return
  fi

  local name=${BASH_REMATCH[1]} value=${BASH_REMATCH[3]}
  if [[ $program == etcd || $value =~ $setting ]] || is_among "$name" "$public_flags" || is_public "$value"; then
    printf '%s\n' "$1"
  else
    echo "$name=$PLACEHOLDER"
  fi
}

# Usage: select_pod_arguments <MANIFEST
select_pod_arguments() {
  local line program='' indent rest item
  local list='^( *(- +)?)(command|args): *(.*)' key='^ *(- +)?[A-Za-z0-9_./-]+:( |$)'
  local inline_item="^[[, ]*($DOUBLE_QUOTED|'[^']*'|[^],\"' ][^],]*)(.*)"

  while read_line line; do
    if [[ $line =~ $list ]]; then
      indent=${BASH_REMATCH[1]//-/ } rest=${BASH_REMATCH[4]}
      echo "${BASH_REMATCH[1]}${BASH_REMATCH[3]}:${rest:+ [}"
      [[ ${BASH_REMATCH[3]} == args ]] || program=''
      [[ $rest ]] || continue
      [[ $rest == \[*\] ]] || fail "A list of arguments cannot be searched for settings. Write one item on each line."

      rest=${rest:1}
      while [[ $rest =~ $inline_item ]]; do
        item=${BASH_REMATCH[1]} rest=${BASH_REMATCH[3]}
        note_program "$item"
        echo "$indent  $(select_pod_argument "$item"),"
      done
      echo "$indent  ]"
    elif [[ $line =~ $key ]]; then
      printf '%s\n' "$line"
    elif [[ $line =~ ^(\ *-\ +)(.*) ]]; then
      indent=${BASH_REMATCH[1]} item=${BASH_REMATCH[2]}
      note_program "$item"
      echo "$indent$(select_pod_argument "$item")"
    fi
  done
}

# Usage: note_program ITEM
note_program() {
  without_quotes "$1"
  program=${program:-${kept##*/}}
}

# Usage: learn_names [KIND:NAME...]
learn_names() {
  local argument host_name
  host_name=$(uname -n)
  site_names+="$host_name ${host_name%%.*} "

  for argument in "$@"; do
    case $argument in
      name:*) site_names+="${argument#*:} " ;;
      flags:*) public_flags+="${argument#*:} " ;;
    esac
  done
}

# Usage: learn_settings PID UNIT
# Asks the host's etcd for its settings, and the host's systemd for its directives.
learn_settings() {
  local flags
  flags=$(run_confined etcd --help <"/proc/$1/exe" | sed -En '/^ +--discovery(-token|-user|-password)?( |$)/d; s/^ +--([a-z0-9-]+).*/\1/p' | xargs)
  [[ $flags ]] || fail "The etcd of $2 lists no settings for --help."

  flags+=" ${UNLISTED_SETTINGS[*]}"
  allow "$flags" "$(echo " $flags" | tr a-z- A-Z_ | sed 's/ / ETCD_/g')"
  site_names+="$(property "$2" User) $(property "$2" Group) "

  directives+="$(PATH=/usr/lib/systemd:/lib/systemd systemd --dump-configuration-items | sed -n 's/=.*//p' | xargs) " ||
    fail "systemd did not list its directives for --dump-configuration-items."
}

# Usage: learn_variables <UNIT_FILE
# Finds out which variables the unit passes to etcd, and which to other programs.
learn_variables() { select_unit >/dev/null; }

# Usage: withhold FORMAT <FILE
withhold() {
  case $1 in
    unit) select_unit ;;
    environment) select_environment | without_credentials ;;
    yaml) select_yaml | without_credentials ;;
    manifest) allow "${POD_KEYS[@]}" && select_yaml | select_pod_arguments | without_credentials ;;
  esac
}
