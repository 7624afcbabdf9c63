# SPDX-License-Identifier: MIT
# Completion of promenade(8). An answer without words lets the shell complete the name of a file.
_promenade() {
	local words='' word=${COMP_WORDS[COMP_CWORD]}

	if [[ $COMP_CWORD == 1 ]]; then
		words='@commands@ help --help --version'
	elif [[ ${COMP_WORDS[1]} == help || $3 == --help ]]; then
		words=role
	elif [[ $word == -* ]]; then
		case ${COMP_WORDS[1]} in
		@command@) words='@options@' ;;
		esac
	fi
	mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -o default -F _promenade promenade
