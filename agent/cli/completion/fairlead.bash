# SPDX-License-Identifier: BSD-2-Clause
# Completion of `fairlead` and `fairlead-balancer` for bash. Commands and flags come from --help, names from the daemon.
# The helpers ask $program, which _fairlead sets to the one being completed.

_fairlead_names() { # group or command
	case $1 in
	service | scale | ps | logs) "$program" service ls --format '{{.Name}}' ;;
	node) "$program" node ls --format '{{.Hostname}}' ;;
	network) "$program" network ls --format '{{.Name}}' ;;
	secret | config | volume) "$program" "$1" ls --format '{{.Name}}' ;;
	container | kill | pause | rename | restart | rm | stop | top | unpause | wait | diff)
		"$program" container ls --all --format '{{.Names}}'
		;;
	image | rmi | tag) "$program" image ls --format '{{.Repository}}:{{.Tag}}' ;;
	esac 2> /dev/null
}

_fairlead_services() {
	"$program" services --local 2> /dev/null | awk 'NR > 1 { print $1 }' | grep . || _fairlead_names service
}

_fairlead_argument() { # of a command of the balancer: its line "Usage:", then all words so far
	local usage=$1 name given
	shift
	name=${usage#*fairlead* }
	name=${name%% \[OPTIONS\]*}
	given=$(($# - $(wc -w <<< "$name")))
	[[ $1 == server && $name != server* ]] && given=$((given - 1))
	if [[ $usage == *SERVICE* && $given == 0 ]]; then
		_fairlead_services
	elif [[ $usage == *" SERVER"* && $given == 1 ]]; then
		"$program" server ls "${*: -1}" 2> /dev/null | awk 'NR > 1 { print $2 }'
	fi
}

_fairlead() {
	local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]} word words=() help choices is_value=
	local program=${COMP_WORDS[0]} is_daemon=
	[[ " ${COMP_WORDS[*]:1:COMP_CWORD-1}" == *" --static"* ]] && is_daemon=yes
	for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
		[[ $word == -* || $is_value || $is_daemon ]] || words+=("$word")
		[[ $word =~ ^(-H|--host|--format|--tls(cacert|cert|key)|--(pin|run)-dir)$ ]] && is_value=yes || is_value=
	done
	help=$("$program" "${words[@]:0:2}" --help 2> /dev/null)
	if [[ $current == -* ]]; then
		choices=$(sed -nE 's/^ +(-[a-zA-Z], )?(--[a-z][a-z0-9-]*) .*/\2/p' <<< "$help")
	elif [[ $previous == --format ]]; then
		choices="json table"
	elif [[ $is_value || $is_daemon ]]; then
		choices=
	elif [[ ${#words[@]} == 0 || $help == *$'\nCommands:'* ]]; then
		choices=$(sed -nE 's/^  ([a-z]+) .*/\1/p' <<< "$help" | sort -u)
	elif [[ $help == *$'\nExamples:'* ]]; then
		choices=$(_fairlead_argument "${help%%$'\n'*}" "${words[@]}")
	elif [[ ${#words[@]} == 1 && $help == *$'\n  '"${words[0]} "[a-z]* ]]; then # fairlead-balancer's groups have no help of their own
		choices=$(awk -v group="${words[0]}" '$1 == group { print $2 }' <<< "$help")
	else
		choices=$(_fairlead_names "${words[0]}")
	fi
	mapfile -t COMPREPLY < <(compgen -W "$choices" -- "$current")
}

complete -o default -F _fairlead fairlead fairlead-balancer
