# Replaces the copy of a cluster's state record with the line on standard input. Arguments: DIR MACHINE-ID CLUSTER.
# The rename is atomic, so the host's lock is not needed.
dir=$1
guard_machine "$2"
IFS= read -r record || refuse 101 "the record is incomplete"
new=$dir/state-record/.new.$$
{ mkdir -p "$dir/state-record" && printf '%s\n' "$record" >"$new" && sync "$new" && mv -f "$new" "$dir/state-record/$3"; } || {
	rm -f "$new"
	refuse 104 "the record can't be written to $dir/state-record"
}
