# A drill's engine, in a unit of its own without any link to a network. Whatever it writes is in memory
# that nobody else sees, and goes with the unit, however that ends. Arguments: PROGRAM BYTES.
program=$1 bytes=$2
at=${drill_run:-/run/requeen-drill}
own=$at/own
mount --make-rslave / && mkdir "$own" && mount -t ramfs -o mode=700 ramfs "$own" || fail "no memory can be set apart"
# What the host's own engine has there is not to be found: containerd, plugins and settings. Nor is the
# bus, by which an engine has firewalld change the host's own rules, whatever network it is in.
for there in /run/docker /run/containerd /etc/docker /usr/lib/docker/plugins /run/dbus; do
	[ ! -d "$there" ] || mount -t tmpfs -o mode=700 tmpfs "$there" || fail "$there can't be set apart"
done

mkdir "$own/data" && arriving "$bytes" | tar --no-same-owner -p -xf - -C "$own/data" && [ -d "$own/data/swarm/raft" ] ||
	fail "the prepared directory did not arrive whole"
echo '{}' >"$own/daemon.json"

ended() { # 1 and 2 are an engine's own word. One that was killed, as for want of memory, has said nothing.
	read -r code <"$own/code"
	while IFS= read -r line; do
		case $line in 'fatal error: '*memory*) fail "the engine had too little memory" ;; esac
		case $line in *level=fatal* | *level=error* | panic:* | 'failed to start'* | unknown* | invalid*) last=$line ;; esac
	done <"$own/log"
	case $code in
	1 | 2) fail "${last:-it said nothing}" 116 ;;
	esac
	fail "the engine was killed (status $code)"
}
last='' code=''
trap ended USR1 # TERM is systemd's: the host goes down, or somebody stops the unit
{
	"$program" --config-file="$own/daemon.json" --data-root="$own/data" --exec-root="$own/exec" --pidfile="$own/pid" \
		--host="unix://$at/engine.sock" --storage-driver=vfs --bridge=none --iptables=false --ip-forward=false \
		--ip-masq=false --userland-proxy=false --log-level=warn >"$own/log" 2>&1 3<&-
	echo "$?" >"$own/code"
	kill -USR1 "$$"
} &
wanted &
held=$!
until [ -S "$at/engine.sock" ]; do
	kill -0 "$held" 2>/dev/null || exit 0
	sleep 0.1
done
echo up
wait "$held"
