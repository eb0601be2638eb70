# Chooses the limits of a sandbox and starts its unit. Standard input: a line every few seconds for as long as the
# sandbox is to run. Arguments: SERVICE DISK-DIRECTORY BYTES UNIT-SCRIPT, and further ones for the unit.
place=$2 bytes=$3 script=$4
shift 4
need systemctl systemd-run unshare nsenter mount umount pivot_root mkfs.ext4 truncate timeout
spare_units
! running requeen-sandbox.service || refuse 117 "another drill runs on the host"
[ -e /dev/loop-control ] || refuse 117 "the host has no loop devices, as is usual in LXC, and a drill needs one for its disk"

# In MiB. The host keeps a quarter of its free memory, and at least 128 MiB.
free=$((free >> 20))
memory=$((free > 512 ? free * 3 / 4 : free - 128))
[ "$memory" -ge 256 ] || refuse 117 "a drill needs 384 MiB of free memory, and the host has $free MiB"

# It also keeps a quarter of its free room, and at least 1 GiB. Images grow when they are unpacked.
room=$(($(stat -f -c '%a * %S' "$place") >> 20)) needed=$(((bytes >> 20) + 512))
reserve=$((room > 4096 ? room / 4 : 1024))
disk=$((room - reserve)) ample=$((4 * needed + 4096))
[ "$disk" -ge "$needed" ] || refuse 104 "a drill needs $needed MiB in $place and leaves $reserve MiB to the host, but only $room MiB are free"

# No IOWeight: with cgroup v1, systemd would remove the blkio groups of the host's containers when the unit ends.
exec systemd-run --quiet --collect --wait --pipe --unit=requeen-sandbox.service --description="requeen starts applications from a backup to try them" \
	--setenv=PATH="$path" --setenv=LC_ALL=C --property=PrivateNetwork=yes --property=RuntimeDirectory=requeen-sandbox \
	--property=Delegate=yes --property=MemoryMax="${memory}M" --property=MemorySwapMax=0 --property=OOMScoreAdjust=900 \
	--property=CPUWeight=20 --property=IOSchedulingPriority=7 --property=LimitNOFILE=524288 --property=LimitCORE=0 \
	--property=TasksMax=infinity --property=TimeoutStopSec=10 --property=KillSignal=SIGKILL \
	"$(command -v unshare)" --mount --ipc --uts /bin/sh -c "$script" requeen "$program" "$place" "$memory" "$((disk < ample ? disk : ample))" "$reserve" "$@"
