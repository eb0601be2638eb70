# Adds a run to the host's history of a cluster, and prints the history. That is one line: LINEAGE ID,SERIAL,TIME…
# Arguments: DIR CLUSTER ID TIME LINEAGE LIMIT. LINEAGE is only used for the first run.
dir=$1 file=$1/history/$2 id=$3 at=$4 lineage=$5 limit=$6
is_intact() { # LINEAGE RUN…
	[ $# -ge 2 ] && shift || return 1
	for run; do
		case ${run#*,} in *[!0-9,]* | *,*,*) return 1 ;; [1-9]*,[0-9]*) ;; *) return 1 ;; esac
	done
}
lock_host
first_line "$file"
set -f
# shellcheck disable=SC2086
set -- $line
serial=0 runs=
if is_intact "$@"; then # A damaged history begins again.
	lineage=$1
	shift
	for run; do
		serial=${run#*,}
		serial=${serial%,*}
		[ "${run%%,*}" = "$id" ] || runs="$runs $run"
	done
fi
# shellcheck disable=SC2086
set -- $runs "$id,$((serial + 1)),$at"
[ $# -le "$limit" ] || shift $(($# - limit))
# The history must be on the disk before the repository has the run.
{ mkdir -p "$dir/history" && printf '%s\n' "$lineage $*" >"$dir/history/.new" && sync "$dir/history/.new" &&
	mv -f "$dir/history/.new" "$file" && sync "$dir/history" "$dir"; } || refuse 104 "$file can't be written"
printf '%s\n' "$lineage $*"
