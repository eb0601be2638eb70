# Prints the records that a backup changes on a host, below dir: those of the cluster, if one is set, and the runs.
list_records() {
	echo records_begin=
	if [ -n "$cluster" ]; then
		for copy in "$dir/ahead/$cluster"/*.json; do
			copy=${copy%.json}
			! [ -f "$copy.json" ] || printf 'copy_ahead=%s\n' "${copy##*/}"
		done
		first_line "$dir/tokens/$cluster"
		printf 'token=%s\n' "$line"
		first_line "$dir/state-record/$cluster"
		printf 'state_record=%s\n' "$line"
		first_line "$dir/protection/$cluster"
		printf 'protection=%s\n' "$line"
		first_line "$dir/history/$cluster"
		printf 'history=%s\n' "$line"
	fi
	list_runs
	echo records_end=
}
