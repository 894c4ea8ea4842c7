# SPDX-License-Identifier: BSD-2-Clause
# Completion of `fairlead` for bash. Commands and flags come from --help, names from the daemon.

_fairlead_names() { # group or command
	case $1 in
	service | scale | ps | logs) fairlead service ls --format '{{.Name}}' ;;
	node) fairlead node ls --format '{{.Hostname}}' ;;
	network) fairlead network ls --format '{{.Name}}' ;;
	secret | config | volume) fairlead "$1" ls --format '{{.Name}}' ;;
	container | kill | pause | rename | restart | rm | stop | top | unpause | wait | diff)
		fairlead container ls --all --format '{{.Names}}'
		;;
	image | rmi | tag) fairlead image ls --format '{{.Repository}}:{{.Tag}}' ;;
	esac 2> /dev/null
}

_fairlead() {
	local current=${COMP_WORDS[COMP_CWORD]} word words=() help choices
	for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
		[[ $word == -* ]] || words+=("$word")
	done
	words=("${words[@]:0:2}")
	help=$(fairlead "${words[@]}" --help 2> /dev/null)
	if [[ $current == -* ]]; then
		choices=$(grep -oE -- ' --[a-z][a-z0-9-]*' <<< "$help")
	elif [[ ${#words[@]} == 0 || $help == *$'\nCommands:'* ]]; then
		choices=$(sed -nE 's/^  ([a-z]+) .*/\1/p' <<< "$help")
	else
		choices=$(_fairlead_names "${words[0]}")
	fi
	mapfile -t COMPREPLY < <(compgen -W "$choices" -- "$current")
}

complete -o default -F _fairlead fairlead
