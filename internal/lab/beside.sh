#!/bin/sh
# beside.sh COMMAND…: runs a command that only computes beside a lab's tests, with
# what they leave of the processors. On a machine that has
# other work, too, that may be nothing for ever: after a quarter of an hour it gets its share.
set -u
# A session of its own: the kernel shares the processors out between sessions first, and
# between the processes of one by their nice values afterwards.
setsid -w sh -c '
	echo 19 2>/dev/null >/proc/self/autogroup
	{
		minutes=0
		while [ "$minutes" -lt 15 ] && sleep 60 && kill -0 "$$"; do minutes=$((minutes + 1)); done
		echo 0 >/proc/self/autogroup
	} 2>/dev/null &
	exec nice -n 19 "$@"' beside "$@" &
trap 'kill -- -$! 2>/dev/null; exit 130' INT TERM
wait $!
