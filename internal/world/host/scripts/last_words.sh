# For who looks at a host, and who can't start its engine.
engine_log() { # SERVICE LINES: of this boot, of the engine and of systemd about it; containers may log under the engine's unit
	timeout 10 journalctl -q -b -n "$2" -o cat --no-pager _SYSTEMD_UNIT="$1" _TRANSPORT=stdout + _PID=1 UNIT="$1" 2>/dev/null
}
# Of the log on standard input: the first that the engine said of why it ended, and below that the functions
# in which it panicked. An engine that was stopped or killed has no last words.
last_words() { # RESTARTED: not empty where systemd has started it again, so that the attempt before counts, too
	words= stack= before= fatal= stopping= frames=0
	while IFS= read -r line; do
		case $line in
		*'msg="Starting up"'* | 'Starting '* | 'Started '*)
			[ -z "$words" ] || before=$words$stack
			[ -z "$stopping" ] || before=
			words= stack= fatal= stopping= frames=0
			;;
		'Stopping '*) stopping=1 ;;
		*'.service: Deactivated successfully'* | *'.service: Succeeded'* | *'Main process exited, code=killed'*)
			words= stack= before= fatal= frames=0
			;;
		*level=fatal* | *level=panic* | 'panic: '* | 'fatal error: '*)
			[ -n "$fatal" ] || words=$line fatal=1
			;;
		'failed to '* | 'unable to '* | [Ee]'rror '* | 'invalid '* | *'unknown flag: '* | *'Main process exited, code='*)
			[ -n "$words" ] || words=$line
			;;
		'created by '*) frames=40 ;; # other goroutines follow
		go.etcd.io/*')' | github.com/*')')
			[ -n "$fatal" ] && [ $((frames += 1)) -le 40 ] && stack="$stack
${line%(*}"
			;;
		esac
	done
	[ -n "$words" ] || [ -z "$1" ] || words=$before
	[ -n "$stopping" ] || printf %.8000s "$words$stack"
}
