#!/bin/sh
# What failed in the log of `go test -v`, at its end: a run of the labs prints
# tens of thousands of lines. Of a long message its first lines are shown and its last, since
# a command says at the end why it failed. usage: failures.sh LOG
exec awk '
function close_message(    l) {
	if (tail > 12) said[test] = said[test] sprintf("        … %d lines\n", tail - 12)
	for (l = (tail > 12 ? tail - 11 : 1); l <= tail; l++) said[test] = said[test] last[l % 12] "\n"
	keep = tail = 0
}
/^ *=== (RUN|NAME|CONT) / { close_message(); test = $3; next }
/^ *[a-z0-9_]+_test\.go:[0-9]+: / {
	close_message()
	sub(/ engines$/, "", test)
	if ($3 == "engine") test = test " engines" # logged after the failure, so they would hide its cause
	keep = ($0 !~ /\$ requeen /) ? 8 : 0 # commands are told of every test
	told = keep
}
/^ *--- / { close_message(); told = 0 }
/^panic: |^fatal error: / { print }
keep > 0 { said[test] = said[test] $0 "\n"; keep--; next }
told > 0 { last[++tail % 12] = $0 }
/^ *--- FAIL: / { failed[++n] = $3 }
END {
	if (n) print "\nWhat failed:"
	for (i = 1; i <= n; i++) { # a test tells of the whole lab; its stories, which tell the cause, come last
		lines = split(said[failed[i]], line, "\n")
		printf "--- FAIL: %s\n%s", failed[i], said[failed[i] " engines"]
		for (l = (lines > 60 ? lines - 60 : 1); l < lines; l++) print line[l]
	}
}' "$1"
