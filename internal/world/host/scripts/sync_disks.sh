# Syncs the file systems of requeen's records, of /etc and of the engine. A plain sync would wait for a share whose
# server is gone. An engine syncs no layer that it loads, so the file loading/IMAGE has a line for each load: its boot, and
# the last failed sync before it. It goes once the disks are synced. Arguments: DIR DATA-ROOT, then sync SECONDS, begin IMAGE…, end IMAGE…, or torn, which prints
# the images whose loads a reboot or a failed sync has interrupted. It ends with 119 if a disk fails, or any sync has failed in the last SECONDS.
dir=$1 root=$2 act=$3 loading=$1/loading
shift 3
need sync stat tail
first_line /proc/sys/kernel/random/boot_id
read_failure
boot=$line failed_before=$failure

sync_disks() {
	containerd=/var/lib/containerd
	! [ -r /etc/containerd/config.toml ] || while IFS=" 	=\"'" read -r key value; do
		value=${value#"${value%%/*}"}
		[ "$key" != root ] || [ -z "$value" ] || { containerd=${value%%[\"\']*} && break; }
	done </etc/containerd/config.toml
	synced=' '
	for path in "$root" "$root/overlay2" "$root/volumes" "$containerd" "$dir" /etc; do
		device=$(stat -L -c %d "$path" 2>/dev/null) || continue
		case $synced in *" $device "*) continue ;; esac
		sync_since "$failed_before" "$path" || refuse 119 "${said:-$path}"
		synced="$synced$device "
	done
}

end_load() { sync_disks && (cd "$loading" && rm -f "$@" && sync .) || refuse 104 "$loading/$1 can't be removed"; } # IMAGE…

case $act in
sync)
	sync_disks
	[ -n "$failure" ] || exit 0
	ago=$(($(date +%s) - $(stat -c %Y "$dir/sync-failed")))
	[ $ago -lt 0 ] || [ $ago -ge "$1" ] || refuse 119 "a write to the disk has failed during the run"
	;;
begin) # the line of an interrupted load stays
	(mkdir -p "$loading" && cd "$loading" && for image; do echo "$boot$failed_before" >>"$image" || exit; done && sync "$@" . "$dir") ||
		refuse 104 "$loading can't be written"
	;;
end)
	if [ -f "$loading/$1" ]; then
		line=$(tail -n 1 "$loading/$1")
		failed_before=${line#"$boot"}
	fi
	end_load "$@"
	;;
torn)
	for file in "$loading"/*; do
		[ -f "$file" ] || continue
		first_line "$file"
		if [ "$line" = "$boot$failed_before" ]; then end_load "${file##*/}"; else printf '\ntorn=%s\n' "${file##*/}"; fi
	done
	;;
esac
