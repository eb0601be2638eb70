#!/bin/bash
# torture-part.sh REPORT NAME COMMAND…: runs one part of make torture, unless the report says that it has passed.
# The result goes into the report, and the output into a log beside the report.
set -u
report=$1 name=${2#torture-}
shift 2
logs=${report%.*}
mkdir -p "$logs"
if grep -qsxF "ok   $name" "$report"; then exit 0; fi

# Tests may share a lab's name, so each running part takes a suffix of its own.
slot=0
until exec 9>"$logs/.slot$slot" && flock -n 9; do slot=$((slot + 1)); done

begin=$(date -u +%FT%TZ) result='ok  '
RQ_LAB_SUFFIX=$slot RQ_TORTURE_REPORT=$report env "$@" >"$logs/$name.log" 2>&1 9>&- || result=FAIL
printf '# %s, %s s\n%s %s\n' "$begin" "$SECONDS" "$result" "$name" >>"$report"
echo "$result $name, $SECONDS s: $logs/$name.log"
[ "$result" != FAIL ]
