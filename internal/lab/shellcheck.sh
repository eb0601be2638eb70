#!/bin/sh
# Checks every shell script of the repository; one without a #! line is a fragment for POSIX sh.
set -eu

# The scripts of this release were not written for shellcheck. They are held to its warnings, but
# for those on what they do on purpose: a word "done", an unquoted list, a pattern or a
# command's name in a variable, mkdir -p -m, and a function named "complete".
release=f0ff000
intended=SC1010,SC2046,SC2125,SC2209,SC2174,SC3044

cd "$(git rev-parse --show-toplevel)"
new=$(git diff --name-only --find-renames --diff-filter=A "$release" -- '*.sh')
new="$new
$(git ls-files --others --exclude-standard '*.sh')"
status=0
# image_tools.sh ends inside a here-document, which the next fragment closes.
for script in $(git ls-files --cached --others --exclude-standard '*.sh' ':!*/image_tools.sh'); do
	set --
	[ "$(head -c 2 "$script")" = '#!' ] || set -- --shell=sh
	echo "$new" | grep -qxF "$script" || set -- "$@" --severity=warning --exclude="$intended"
	shellcheck "$@" "$script" || status=1
done
exit "$status"
