# Runs a command of requeen as a schedule would: in a twin of its service. The twin has the text of
# the service and of its drop-ins, without their commands and without the units that follow them.
# Prints the output of the command, its errors and its status, with a NUL between them.
# Arguments: DIR NAME TRIAL SECONDS WORD…; TRIAL is empty, or the subdirectory whose files are used once, and removed.
dir=$1 name=$2 trial=$3 seconds=$4
shift 4
need systemctl mktemp
installed=$dir/schedules/$name
base=$installed$trial
[ -f "$base/files/command" ] || refuse 120 "the schedule is not installed here, or was installed by an older requeen"
if ! text=$(systemctl cat "requeen-schedule-$name.service" 2>&1); then
	[ -n "$trial" ] || refuse 110 "systemd does not show the schedule's service: $text"
	text=$(cat "$base/files/unit.service")
elif [ -n "$trial" ]; then # it may name another restic
	text=$(printf '%s\n[Service]\n' "$text" && while IFS= read -r line; do
		case $line in Environment=*) printf '%s\n' "$line" ;; esac
	done <"$base/files/unit.service")
fi
remove_trial() {
	[ -n "$trial" ] || return 0
	rm -rf "$base"
	[ -d "$installed/files" ] || rmdir "$installed/journal" "$installed" 2>/dev/null
}
work=$(mktemp -d "$base/twin.XXXXXXXX") || refuse 104 "nothing can be written in $base"
twin=requeen-twin-${work##*.}.service # systemd reads a unit with a new name without a reload
file=${runtime_units:-/run/systemd/system}/$twin
trap 'systemctl stop "$twin" 2>/dev/null; systemctl reset-failed "$twin" 2>/dev/null; rm -rf "$work" "$file"; remove_trial' EXIT
trap 'exit 1' HUP INT TERM PIPE

printf '%s\n' "$@" >"$work/words"
cat >"$work/run" <<'END' || refuse 104 "nothing can be written in $base"
work=${0%/*}
while IFS= read -r word; do set -- "$@" "$word"; done <"$work/words"
/bin/sh "${work%/*}/files/command" "$@" >"$work/out" 2>"$work/err"
echo $? >"$work/status"
END
printf '%s\n' "$text" | {
	continued=
	while IFS= read -r line; do
		case $continued$line in
		Exec* | OnFailure* | OnSuccess* | Restart* | FailureAction* | SuccessAction*)
			case $line in *\\) continued=Exec ;; *) continued= ;; esac
			;;
		*) printf '%s\n' "$line" ;;
		esac
	done
	printf '[Unit]\nDescription=requeen: a trial of the schedule %s\n' "$name"
	printf '[Service]\nExecStart=/bin/sh %s/run\nTimeoutStartSec=%s\nTimeoutStopSec=5\nKillMode=control-group\n' "$work" "$seconds"
} >"$file" && chmod 644 "$file" || refuse 104 "$file can't be written"

said=$(systemctl start "$twin" 2>&1 | tr '\n' ' ') # only the last line of a refusal is shown
[ -s "$work/status" ] || refuse 110 "the unit $twin, a copy of the schedule's service, did not start, or did not end within $seconds s: ${said%%See *}See journalctl -u $twin"
cat "$work/out"
printf '\000'
cat "$work/err"
printf '\000'
cat "$work/status"
