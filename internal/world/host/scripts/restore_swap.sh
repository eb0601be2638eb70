# Swaps in the staged data of several restores, with one question to requeen. Nothing is moved before all of them are
# ready. restore_one is restore_data.sh. Arguments: DIR CLUSTER TOKEN MACHINE, then for each restore the 20 of its
# command restage. It prints swapped= after each restore's set-asides.
dir=$1 cluster=$2 token=$3 machine=$4
shift 4
need timeout head
lock_host
guard_machine "$machine"
guard_token "$cluster" "$token"
is_locked=1

restage_all() {
	failed=0
	while [ $# -gt 0 ] && [ $failed = 0 ]; do
		started=
		for _ in 1 2 3 4; do
			[ $# -gt 0 ] || break
			restore_one "$@" &
			started="$started $!"
			shift 20
		done
		for job in $started; do
			wait "$job" || failed=$?
		done
	done
	return $failed
}

restage_all "$@" || exit
ask_if_unused 'the data'
is_unused=1
while [ $# -gt 0 ]; do
	restore_one "$@" </dev/null || exit
	echo swapped=
	shift 20
done
