#compdef promenade
# SPDX-License-Identifier: MIT
if (( CURRENT == 2 )); then
	compadd -- @commands@ help --help --version
elif [[ $words[2] == help || $words[CURRENT-1] == --help ]]; then
	compadd role
elif [[ $PREFIX == -* ]]; then
	case $words[2] in
	@command@) compadd -- @options@ ;;
	esac
else
	_files
fi
