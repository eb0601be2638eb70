#!/bin/sh
# Raises the kernel's fs.protected_* settings to those of a booted Debian, and prints each change.
# They hold for the whole machine, so none is lowered. Arguments: [DIRECTORY of the settings].
status=0
for setting in fifos=1 hardlinks=1 regular=2 symlinks=1; do
	file=${1:-/proc/sys/fs}/protected_${setting%=*} wanted=${setting#*=}
	if ! present=$(cat "$file"); then
		status=1
	elif [ "$present" -lt "$wanted" ]; then
		{ echo "$wanted" >"$file" && echo "fs.protected_$setting"; } || status=1
	fi
done
exit "$status"
