#!/bin/sh
# link.sh TOOL ARGUMENT…: a -toolexec for go test. Go's cache has compiled packages but no test programs, so this
# keeps the newest program of each package in the directory RQ_LINKED. The build ID covers all inputs of the linker.
set -u
case $1 in */link) ;; *) exec "$@" ;; esac

output='' id='' previous=''
for argument; do
	[ "$previous" != -o ] || output=$argument
	case $argument in -buildid=*) id=${argument#-buildid=} ;; esac
	previous=$argument
done
[ -n "$output" ] && [ -n "$id" ] || exec "$@"

dir=$RQ_LINKED/$TOOLEXEC_IMPORTPATH
kept=$dir/program-${id%%/*}
cp "$kept" "$output" 2>/dev/null && exit
"$@" || exit
# Another run may read the directory, so a program gets its name only when it is whole.
{ mkdir -p "$dir" && rm -f "$dir"/program-* && cp "$output" "$kept.$$" && mv "$kept.$$" "$kept"; } || rm -f "$kept.$$"
