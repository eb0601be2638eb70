# Prints, as root, the processes of the host that may be database servers, and facts about each. With a directory it
# also prints that without links, the time, and the SQLite files and stores' markers in it. It knows no kind
# of database: all names come from the table in internal/database, which also judges the facts.
# Arguments: DIRECTORY PROCESSES PROBES MARKERS LOGS HEADER TEST…
#   PROCESSES  their names, one a line
#   PROBES     for each ";NAME LOCK LOG ADDRESS ENTRY…", with - for no LOCK, LOG or ADDRESS
#   MARKERS    patterns of the ends of their paths
#   LOGS       suffixes of SQLite's logs, and HEADER the beginning of its files
#   TEST…      of find, for the files that may be any of these
need grep find readlink head
directory=$1 processes=$2 probes=$3 markers=$4 logs=$5 header=$6
shift 6

mounts() { # TABLE
	while IFS= read -r line; do printf 'mount %s\n' "$line"; done <"$1"
}

entry() { # DIRECTORY NAME: f for a file, d a directory, l a link, e a directory with entries
	facts=-
	! [ -f "$1/$2" ] || facts=${facts}f
	! [ -L "$1/$2" ] || facts=${facts}l
	if [ -d "$1/$2" ]; then
		facts=${facts}d
		for inside in "$1/$2"/* "$1/$2"/.[!.]*; do
			if [ -e "$inside" ] || [ -L "$inside" ]; then facts=${facts}e && break; fi
		done
	fi
	printf 'entry %s %s\n' "$facts" "$2"
	case $facts/$2 in -f/*_VERSION) printf 'version %s\n' "$(head -c 8 "$1/$2" | tr -cd 0-9.)" ;; esac
}

address() { # prints the title of $proc, its sockets, and those that listen in its network
	printf 'title %s\n' "$(tr '\0\n' '  ' <"$proc/cmdline")"
	find "$proc/fd" -lname 'socket:*' -printf 'open %l\n'
	grep -hE ':0000 0A | 00010000 0001 01 ' "$proc/net/unix" "$proc/net/tcp" "$proc/net/tcp6" |
		while IFS= read -r socket; do printf 'listener %s\n' "$socket"; done
}

mounted() { # prints some files of each mount of $proc below $dir
	while read -r _ _ _ _ point _; do
		case $point in *\\*) point=$(printf %b "$point") ;; esac
		case $point in "$dir"/?*) (cd "$proc/root$dir" && find ".${point#"$dir"}" -maxdepth 3 -type f -printf 'mounted %p\n' | head -n 200) ;; esac
	done <"$proc/mountinfo"
}

process() { # ITS DIRECTORY IN /proc
	proc=$1
	read -r name <"$proc/comm" || return
	while read -r key value _; do
		case $key in PPid:) parent=$value ;; Uid:) uid=$value ;; Gid:) gid=$value ;; esac
	done <"$proc/status"
	first_line "/proc/$parent/comm"
	[ "$line" != "$name" ] || return # one of its workers
	probe=${probes#*";$name "}
	[ "$probe" != "$probes" ] || return # another process has its number by now
	set -f
	# shellcheck disable=SC2086
	set -- ${probe%%;*}
	set +f
	if [ "$1" = - ]; then
		dir=$(readlink "$proc/cwd")
	else
		dir=$(find "$proc/fd" -lname "*/$1" -printf '%l' -quit)
		dir=${dir%/*}
	fi
	printf 'process %s %s:%s %s\n' "$name" "$uid" "$gid" "$dir"
	printf 'container %s\n' "$(grep -oE '[0-9a-f]{64}' "$proc/cgroup" | tail -n 1)"
	printf 'program %s\n' "$(readlink "$proc/exe")"
	[ "$2" = - ] || [ -z "$(find "$proc/fd" -lname "$2")" ] || echo log
	[ "$3" = - ] || address
	shift 3
	for name; do entry "$proc/root$dir" "$name"; done
	mounts "$proc/mountinfo"
	mounted
}

is_sqlite() { [ -f "$1" ] && [ "$(head -c "${#header}" "$1" | tr -d '\0')" = "$header" ]; }

found_file() { # PATH
	for pattern in $markers; do
		# shellcheck disable=SC2254
		case $1 in */$pattern) printf 'marker %s\n' "$1" && return ;; esac
	done
	file=$1
	for suffix in $logs; do
		case $1 in *"$suffix") file=${1%"$suffix"} ;; esac
	done
	is_sqlite "$file" && printf 'sqlite %s\n' "$file"
}

running=$(grep -lsxFe "$processes" /proc/[0-9]*/comm)
[ -z "$running" ] || mounts /proc/self/mountinfo
for comm in $running; do
	process "${comm%/comm}" 2>/dev/null
done

if [ -f "$directory" ]; then
	! is_sqlite "$directory" || echo 'sqlite .'
elif [ -n "$directory" ] && cd -P -- "$directory" 2>/dev/null; then
	printf 'top %s\ntime %s\n' "$(pwd -P)" "$(date +%s%N)"
	set -f
	find . -xdev -name '*.requeen-*' -prune -o -type f \( "$@" \) -print 2>/dev/null |
		while IFS= read -r path; do found_file "$path"; done
fi
echo end
