# Functions for the file in which the runs of a schedule leave their metrics: what stays of
# a schedule that is there no more would hide what the others write.
textfile_of() { # BASE: of a schedule
	[ -f "$1/files/meta" ] || return 0
	while IFS= read -r line; do
		case $line in textfile=*)
			printf '%s' "${line#textfile=}"
			return 0
			;;
		esac
	done <"$1/files/meta"
}

drop_textfile() { # FILE: unless a schedule writes it
	[ -n "$1" ] || return 0
	for s in "$dir"/schedules/*:*/; do
		[ "$(textfile_of "${s%/}")" != "$1" ] || return 0
	done
	rm -f "$1" "${1%.prom}".wal-*.prom
}

