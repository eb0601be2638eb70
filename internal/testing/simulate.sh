#!/bin/bash
# simulate.sh BINARY FAILURES: runs the simulator's random sequences, in one process for each core.
# SEED is the first seed, and SEQUENCES their total number. Failing scripts go into the directory FAILURES.
set -u
binary=$1 failures=$2
first=${SEED:-$((RANDOM * 32768 + RANDOM))} total=${SEQUENCES:-200}
if ! [[ $first =~ ^(0|[1-9][0-9]*)$ && $total =~ ^[1-9][0-9]*$ ]]; then
	echo "SEED must be a number, and SEQUENCES a number above 0. For example: make simulate SEED=1 SEQUENCES=200" >&2
	exit 2
fi
cores=$(getconf _NPROCESSORS_ONLN)
cd "$(dirname "$0")/simulator" || exit
echo "make simulate SEED=$first SEQUENCES=$total"

processes=()
trap 'kill "${processes[@]}" 2>/dev/null; exit 130' INT TERM # background jobs ignore Ctrl-C
for ((core = 0; core < cores; core++)); do
	from=$((total * core / cores)) to=$((total * (core + 1) / cores))
	[ "$to" -gt "$from" ] || continue
	GOMAXPROCS=1 "$binary" -test.run '^TestRandomSequences$' -seed $((first + from)) -sequences $((to - from)) \
		-faults -failures "$failures" &
	processes+=($!)
done
status=0
for process in "${processes[@]}"; do
	wait "$process" || status=1
done
echo "$total sequences from seed $first in $SECONDS s: $((total * 60 / (SECONDS > 0 ? SECONDS : 1))) per minute"
[ "$status" = 0 ] || echo "The search has failed. The failing scripts and their logs are in $failures"
exit "$status"
