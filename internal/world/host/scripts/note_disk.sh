# Notes the disk that the log of the swarm is on, where neither fstab nor a unit names it: ZFS, scripts and people
# mount such disks, and nothing else would tell later that one is missing. See disk_missing in probe.sh.
# Arguments: DIR SWARM.
dir=$1 swarm=$2
lock_host
[ -n "$(ls "$swarm/raft" 2>/dev/null)" ] || exit 0 # it may be missing now
disk=$(df --output=target "$swarm/raft" 2>/dev/null | tail -n 1)
mounts_at "$disk"
while [ -z "$mounted_at" ] && [ -n "${disk%/*}" ]; do # df names a subvolume of btrfs, too: its disk is mounted above it
	disk=${disk%/*}
	mounts_at "$disk"
done
unit=$(systemd-escape -p --suffix=mount "$disk" 2>/dev/null)
if [ "$disk" = / ] || [ -z "$mounted_at" ] || [ -z "$unit" ] || [ -n "$(systemctl show -p FragmentPath --value "$unit" 2>/dev/null)" ]; then
	rm -f "$dir/swarm_mount"
else
	printf '%s\n' "$disk" >"$dir/.swarm_mount" && mv -f "$dir/.swarm_mount" "$dir/swarm_mount"
fi
