# Replaces the record of a cluster's protection with the line on standard input. Arguments: DIR MACHINE-ID CLUSTER.
dir=$1
guard_machine "$2"
IFS= read -r record || refuse 101 "the record is incomplete"
lock_host
{ mkdir -p "$dir/protection" && printf '%s\n' "$record" >"$dir/protection/.new" && mv -f "$dir/protection/.new" "$dir/protection/$3"; } ||
	refuse 104 "the record can't be written to $dir/protection"
