# Streams files of a directory as a tar archive of one moment, as root: the containers that write to them are
# paused while tar copies them on this host. Arguments: MACHINE DIR DIRECTORY SOCKET SECONDS MOST-BYTES CONTAINERS
# PATHS EXCLUDE…; the paths are relative, one a line, and need not exist.
need tar du timeout docker systemd-run
guard_machine "$1"
dir=$2 socket=unix://$4 seconds=$5 most=$6 containers=$7 paths=$8
cd -P -- "$3" || refuse 101 "$3 can't be entered"
shift 8
existing() {
	printf '%s\n' "$paths" | while IFS= read -r path; do
		! [ -e "$path" ] || printf '%s\0' "$path"
	done
}

total=$(existing | du --summarize --total --block-size=1 --one-file-system --files0-from=- 2>/dev/null | tail -n 1)
bytes=${total%%[!0-9]*}
[ "${bytes:-0}" -le "$most" ] || refuse 101 "its $((bytes / 1000000)) MB are too many for a short pause"
mkdir -p "$dir" || refuse 104 "$dir can't be made"
need_room "$dir" $((bytes + bytes / 4 + 200000000)) 1
# The copy has no name, so nothing of it outlasts this process.
copy=$dir/.paused.$$
exec 3>"$copy" 4<"$copy" || refuse 104 "$copy can't be written"
rm -f "$copy"

# shellcheck disable=SC2086
case $(docker -H "$socket" inspect --format '{{.State.Paused}}' $containers) in *true*) refuse 101 "somebody else has paused its container" ;; esac
# Whatever ends this script, the host lets the containers run again.
unit=requeen-unpause-$$-$(date +%s)
# shellcheck disable=SC2086
systemd-run --quiet --collect --unit="$unit" --on-active=$((seconds + 15)) --timer-property=AccuracySec=1s \
	"$(command -v docker)" -H "$socket" unpause $containers || refuse 101 "no timer can be set that ends the pause"
trap '' HUP INT PIPE TERM
tar_options
has_paused=
# shellcheck disable=SC2086
said=$(timeout 10 docker -H "$socket" pause $containers 2>&1) && has_paused=1 &&
	said=$(oom_score 1000 && set -f && existing | timeout -s KILL "$seconds" tar $options --one-file-system "$@" --null --no-unquote --files-from=- 2>&1 >&3)
status=$?
# shellcheck disable=SC2086
resumed=$(docker -H "$socket" unpause $containers 2>&1) && systemctl --no-block stop "$unit.timer"
ended=$?
trap - HUP INT PIPE TERM

case $has_paused/$status in 1/124 | 1/137) refuse 101 "its files were not copied within $seconds s, or memory ran out" ;; esac
[ "$status" = 0 ] || refuse 101 "the pause has failed with status $status: $(reason "$said")"
[ "$ended" = 0 ] || refuse 101 "a container has ended in the pause: $(reason "$resumed")"
exec cat <&4
