# Begins every script that runs in a database's container, in any image's sh. The file of a kind follows, and then
# the call of one function. Passwords stay in the environment of that script. A kind defines:
#
#   drill                    starts a server in the working directory and asks it something; see start_copy
#   copy DIRECTORY SCRATCH   with a NativeBackupTool: writes a tar archive, and at last requeen-whole to standard error
#   snapshot ARGUMENT…       with a Snapshot or a SaveOnlyProcessName: has the server write its data
#   save MS ARGUMENT…        with a Snapshot: the same before a stop; it also blocks writes for MS milliseconds
#   unblock, shut_down       with a Snapshot, and its arguments: ends that block, or the server
#   survey DIRECTORY         with PossibleCopyOmissions: prints "WORD NAME" for each, "link PATH<tab>TARGET", "history FILE" and "libraries LIST"
#   dump, restore            with SupportsDump: writes a dump of the running server, or feeds it with one
#   member                   with SupportsReplication: prints what ParseReplicationStatus reads; with a Snapshot it gets that one's arguments
#   count LIMIT [DIRECTORY]  with RecognitionRules: prints what ParseRowCounts reads; with a Snapshot it gets that one's arguments
#
# shellcheck disable=SC2034 # the kinds read the variables
kind=$1
shift

fail() { # MESSAGE [STATUS]
	printf '%s\n' "$1" >&2
	exit "${2:-1}"
}
has() { command -v "$1" >/dev/null; }

value() { # VARIABLE: itself, or the content of the file that VARIABLE_FILE names
	eval "text=\$$1 file=\$${1}_FILE"
	if [ -n "$file" ]; then cat "$file" 2>/dev/null; else printf %s "$text"; fi
}

# start_copy is all that runs in a container without a network, and its servers end with that. Where dumps is set,
# drill also writes a dump to standard output. Status 69: the image can't do it, and why is said.
start_copy() { # PROGRAM LIBRARIES DIRECTORY [dump DATABASE TABLE], the last two empty for all
	program=$1 preloaded=$2 dumps=$4 database=$5 table=$6
	cd "$3" || exit
	export PATH="${program:+${program%/*}:}$PATH" HOME="$PWD"
	drill
}
needs() { # NAME…: sets tool to the first that the image has
	for tool; do has "$tool" && return; done
	fail "its image has no $1" 69
}
serves() { # CHECK SERVER…: starts the server, and waits until it passes the check or has ended
	check=$1 tries=0
	shift
	: >drill.log
	"$@" >>drill.log 2>&1 &
	until "$check" >/dev/null 2>&1; do
		kill -0 $! 2>/dev/null || return
		[ $((tries += 1)) -lt 12000 ] || fail "the server does not answer"
		sleep 0.3 2>/dev/null || sleep 1
	done
}
does_not_start() { fail "$(grep -E 'FATAL|PANIC|ERROR|"s":"[EF]"|^[0-9]+:M .* # .*([Ee]rror|[Ff]atal|[Cc]an.t|[Uu]nknown|Bad )' drill.log | head -n 3 | grep . || tail -n 3 drill.log)"; }
is_among() { # DATABASES, one a line
	printf '%s\n' "$1" | grep -qxFe "$database" || fail "it has no database $database, only: $(printf %s "$1" | tr '\n' ' ')"
}
