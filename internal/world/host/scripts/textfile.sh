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
	# An older requeen told it in the command alone, as its last word.
	sed -n '/^ExecStart=/{s/.* "\{0,1\}-textfile=//;t found
		d
		:found
		s/"$//;s/%%/%/g;s/\$\$/$/g;p
	}' "$1/files/unit.service" 2>/dev/null
}

drop_textfile() { # FILE: unless a schedule writes it
	[ -n "$1" ] || return 0
	for s in "$dir"/schedules/*:*/; do
		[ "$(textfile_of "${s%/}")" != "$1" ] || return 0
	done
	rm -f "$1" "${1%.prom}".wal-*.prom
}

