# Boots a prepared swarm directory apart from the host's own engine, with the same program. Standard
# input: the archive, and then a line every few seconds for as long as the engine is to run. Arguments:
# SERVICE BYTES UNIT-SCRIPT.
bytes=$2 script=$3
need systemctl systemd-run mount tar dd timeout readlink
spare_units

# What the engine writes is in memory: its log takes no room before it is written to.
needed=$((3 * bytes + 300000000))
[ "$free" -ge "$needed" ] || refuse 117 "a drill needs $((needed / 1000000)) MB of free memory, and the host has $((free / 1000000)) MB"

! systemctl -q is-active requeen-drill.service || refuse 117 "another drill runs there; try again in some minutes"
# What is left once the drill is over is killed: an engine that takes long to stop would make it a failed one.
exec systemd-run --quiet --collect --wait --pipe --unit=requeen-drill.service --description="requeen boots a backup to try it" --setenv=PATH="$path" \
	--property=PrivateNetwork=yes --property=PrivateTmp=yes --property=RuntimeDirectory=requeen-drill \
	--property=RuntimeDirectoryMode=0700 --property=RuntimeMaxSec=3600 --property=TimeoutStopSec=10 --property=KillSignal=SIGKILL \
	--property=OOMScoreAdjust=900 --property=Nice=10 \
	/bin/sh -c "$script" requeen "$program" "$bytes"
