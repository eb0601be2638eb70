# Puts a schedule on the host: its files from a tar archive on standard input, the
# program, which is there already, and its units. It may be begun again; what a cut try
# left is made anew. A run that is under way keeps what it has opened.
# Arguments: DIR NAME CLUSTER TOKEN MACHINE HELPER TRIAL KEPT…; KEPT are the names of values
# that stay as they are. With TRIAL, the files only go into that subdirectory, and nothing is installed.
dir=$1 name=$2 cluster=$3 token=$4 machine=$5 helper=$6 trial=$7
shift 7
due() { # TIMER: at which time of day, nothing where it is not there or has none
	[ -f "$1" ] && while IFS= read -r line; do
		case $line in OnCalendar=*) echo "$line" && return ;; esac
	done <"$1"
}

need systemctl tar sha256sum stat sync
unit_directory
base=$dir/schedules/$name
unit=requeen-schedule-$name
lock_host
guard_machine "$machine"
guard_token "$cluster" "$token"
[ -x "$helper" ] || refuse 101 "the program $helper is not there"
rm -rf "$base/new" "$base/trial"
mkdir -p "$base/new" "$base/journal" && chmod 700 "$dir/schedules" "$base" "$base/new" "$base/journal" ||
	refuse 104 "$base can't be made"
tar -x --no-same-owner -C "$base/new" -f - && [ -f "$base/new/complete" ] || {
	rm -rf "$base/new"
	refuse 101 "the schedule's files arrived incomplete"
}
[ -d "$base/files" ] || [ ! -d "$base/old" ] || mv -T "$base/old" "$base/files" # a cut came between
for value; do
	[ -f "$base/files/values/$value" ] || continue
	cat "$base/files/values/$value" >"$base/new/values/$value"
	printf 'values/%s\n' "$value" >>"$base/new/paths"
	while IFS= read -r line; do
		[ "${line%% *}" != "$value" ] || printf '%s\n' "$line" >>"$base/new/prints"
	done <"$base/files/prints"
done
ln "$helper" "$base/new/requeen" 2>/dev/null || cp "$helper" "$base/new/requeen" || refuse 104 "the program can't be put into $base"
[ ! -f "$base/new/helpers" ] || while read -r file from; do # for hosts of other architectures
	ln "$from" "$base/new/$file" 2>/dev/null || cp "$from" "$base/new/$file" || refuse 104 "$file can't be put into $base"
done <"$base/new/helpers"
stat -L -c %s "$base/new/requeen" >"$base/new/size"
(
	cd "$base/new" || exit 1
	while IFS= read -r p; do
		sha256sum "$p" || exit 1
	done <paths >sums
) || refuse 104 "the schedule's files can't be written"
if [ -n "$trial" ]; then
	mkdir -p "$base$trial/journal" && mv "$base/new/rehearsal" "$base$trial/" && mv -T "$base/new" "$base$trial/files" ||
		refuse 104 "$base$trial can't be written"
	exit 0
fi
sync -f "$base/new" || refuse 104 "the schedule's files can't be written"
# The mark comes first, so that no new file is ever taken for rehearsed.
[ ! -f "$base/new/rehearsal" ] || mv -f "$base/new/rehearsal" "$base/rehearsal" ||
	refuse 104 "$base/rehearsal can't be written"
old=$(textfile_of "$base")
rm -rf "$base/old" "$base/journal/.safety" # the probe's results are those of the old credentials
[ ! -d "$base/files" ] || mv -T "$base/files" "$base/old"
mv -T "$base/new" "$base/files" && rm -rf "$base/old" || refuse 104 "$base/files can't be replaced"
drop_textfile "$old"
said=$(umask 022 && mkdir -p "$units" 2>&1) || refuse 105 "no unit can be put there: $said"
# systemd asks whether a timer was due since it ran last. At a new time it may have been: the backup would begin now,
# and stop services by day. So the timer counts from now on, unless a run is at work, which begins again after a power cut.
if [ "$(due "$units/$unit.timer")" != "$(due "$base/files/unit.timer")" ] && ! running "$unit.service"; then
	! running "$unit.timer" || trap 'systemctl start "$unit.timer" 2>/dev/null' EXIT # backups go on where what follows fails
	systemctl stop "$unit.timer" 2>/dev/null # else it begins as soon as systemd reads it
	touch "${stamps_dir:-/var/lib/systemd/timers}/stamp-$unit.timer" 2>/dev/null # a host without the directory knows of no run
fi
put_unit() { # FILE UNIT
	cat "$base/files/$1" >"$units/.$2.new" && chmod 644 "$units/.$2.new" &&
		sync "$units/.$2.new" && mv -f "$units/.$2.new" "$units/$2" || refuse 104 "$units/$2 can't be written"
}
for u in target service timer; do put_unit "unit.$u" "$unit.$u"; done
timers=$unit.timer
if [ -f "$base/files/unit.wal.timer" ]; then
	for u in service timer; do put_unit "unit.wal.$u" "requeen-wal-$name.$u"; done
	timers="$timers requeen-wal-$name.timer"
else
	remove_wal_units "$name"
fi
wants=$units/timers.target.wants
case $units in
*.control) # systemctl enables nothing there
	for timer in $timers; do
		(umask 022 && mkdir -p "$wants") && ln -sfn "../$timer" "$wants/$timer" || refuse 104 "$wants can't be written"
	done
	;;
esac
systemctl daemon-reload || refuse 110 "systemd does not read its units"
for timer in $timers; do
	{ [ -L "$wants/$timer" ] || systemctl enable --quiet "$timer"; } && systemctl restart "$timer" || refuse 110 "the timer $timer can't be started"
done
sync -f "$base" "$units" || refuse 104 "the schedule can't be synced"
