#!/bin/sh
# Starts again what went down with an engine, as along.sh has noted it here. It runs as a
# transient unit, by itself, and tries for some minutes: a container on a network of the
# swarm can start only once the swarm answers. Call: start.sh SERVICE ENGINE-SOCKET.
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin:/run/current-system/sw/bin
here=$(cd "$(dirname "$0")" && pwd) || exit 1
service=$1 engine=$2

start_units() {
	while read -r unit; do
		[ -n "$unit" ] || continue
		case $(systemctl is-active "$unit" 2>/dev/null) in
		active | reloading | activating) continue ;;
		esac
		printf '%s\n' "$unit"
		systemctl start --no-block "$unit" 2>/dev/null
	done <"$here/units"
}

start_containers() {
	while read -r id; do
		[ -n "$id" ] || continue
		said=$(timeout 60 docker -H "unix://$engine" start "$id" 2>&1 </dev/null) && continue
		case $said in *'No such container'*) ;; *) printf '%s\n' "$id" ;; esac # --rm has removed it
	done <"$here/containers"
}

tries=0
while [ "$(systemctl is-active "$service" 2>/dev/null)" = active ]; do # else the next start goes on
	units=$(start_units)
	failed=$(start_containers) # a restore may have stopped the others again by the next try
	printf '%s\n' "$failed" >"$here/left" && mv "$here/left" "$here/containers"
	left=$units$failed
	tries=$((tries + 1))
	if [ -z "$left" ] || [ $tries -gt 24 ]; then
		rm -rf "$here"
		exit
	fi
	sleep "${pause:-$tries}"
done
