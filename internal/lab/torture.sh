#!/bin/bash
# torture.sh REPORT LABS: runs the parts of make torture, with so many labs at a time.
# The report begins with the commit and the seed, which is 1 unless RQ_SEED names another. While both
# stay the same, a run repeats only what has not passed. Otherwise the report begins anew.
set -u
report=$1 labs=$2
parts() { "${MAKE:-make}" --no-print-directory -k REPORT="$report" "$@"; }

commit=$(git rev-parse --short HEAD) || exit
if [ -n "$(git status --porcelain)" ]; then
	changes=$({ git diff HEAD && git ls-files -z --others --exclude-standard | xargs -0r cat; } | sha256sum)
	commit+=" with uncommitted changes ${changes:0:8}"
fi
export RQ_SEED=${RQ_SEED:-1} # .ci/run has the seed 0
title="commit $commit, RQ_SEED=$RQ_SEED"
if [ "$(head -n 1 "$report" 2>/dev/null)" != "# $title" ]; then
	rm -f "${report%.*}"/*.log
	mkdir -p "${report%/*}" && echo "# $title" >"$report" || exit
fi
echo "$title"

# Debian's limit of 128 is enough for one large lab.
limit=/proc/sys/fs/inotify/max_user_instances wanted=$((128 * (labs + 1)))
if [ "$(cat "$limit")" -lt "$wanted" ]; then
	echo "$wanted" >"$limit" || { echo "$labs labs need more inotify instances than this machine allows. Run one at a time: make torture LABS=1" && [ "$labs" = 1 ]; } || exit
fi

trap 'exit 130' INT
parts torture-programs || exit
export RQ_TORTURE_BUILT=1
# The labs of an interrupted run are still up. Each scenario notes its lab in this directory.
noted=${report%.*}/labs
mkdir -p "$noted" || exit
for lab in "$noted"/*; do
	[ ! -e "$lab" ] || { "${report%.*}/requeen" lab down -name "${lab##*/}" && rm "$lab"; } || exit
done
status=0
parts torture-alone || status=1
(
	trap 'exit 130' INT # a background job would ignore Ctrl-C
	parts torture-enumerations
) &
parts -j "$labs" torture-labs || status=1
wait $! || status=1

awk -v title="$title" -v minutes=$((SECONDS / 60)) '
	/^(ok|FAIL) [^\/]*$/ { last[$2] = $1 }
	END {
		for (part in last) if (last[part] == "ok") passed++; else { failed++; print "FAIL " part }
		printf "%s: %d parts passed and %d failed. This run took %d minutes.\n", title, passed, failed, minutes
	}' "$report"
[ "$status" = 0 ] || echo "# make torture has failed: see above, also for parts that could not begin" | tee -a "$report"
echo "# the run ended after $SECONDS s" >>"$report"
exit "$status"
