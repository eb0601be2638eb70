# Looks at a host; changes nothing. Prints key=value lines. Arguments: DIR
# SERVICE DATA-ROOT CLUSTER ZONES; SERVICE may be empty.
# Nearly all that a look costs is the start of processes, and a $(…) is one, too: so
# functions set variables, and what has to be encoded is written straight away.
dir=$1 service=$2 root=$3 cluster=$4
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin:/run/current-system/sw/bin
newline='
'
say() { printf '%s=%s\n' "$1" "$2"; }
coded() { printf %s "$1" | base64 -w 0; } # for what may hold any character
say_coded() { # WORDS TEXT: the text alone encoded
	printf %s "$1"
	coded "$2"
	echo
}
say_file() { # KEY FILE BYTES: its first bytes
	printf '%s=' "$1"
	! [ -e "$2" ] || head -c "$3" "$2" 2>/dev/null | base64 -w 0
	echo
}

say clock "$(date +%s.%N)"
system=$(uname -snm) # the name in the middle may hold anything
name=${system#* }
say uname "${system%% *} ${system##* }"
say hostname "${name% *}"
first_line "${machine_file:-/etc/machine-id}"
say machine_id "$line"
for t in systemctl systemd-run tar cp base64 sha256sum du df stat timeout readlink mkfifo sync; do
	command -v $t >/dev/null 2>&1 || say missing $t
done
command -v docker >/dev/null 2>&1 || say no_client 1
if [ -e /run/reboot-required ] || [ -e /run/reboot-needed ]; then
	say reboot_required 1
elif ! command -v apt-get >/dev/null 2>&1 && ! command -v zypper >/dev/null 2>&1; then
	say reboot_need_unknown 1
fi
first_line "$dir/maintenance/install/exit"
[ ! -e "$dir/maintenance/install/attempt" ] || [ "$line" = 0 ] || say unfinished_install 1

take() { # PROPERTY: sets value, and takes its line out of what systemd has shown
	value=
	case $shown in *"$newline$1="*) ;; *) return ;; esac
	value=${shown#*"$newline$1="}
	shown=${shown%%"$newline$1="*}$newline${value#*"$newline"}
	value=${value%%"$newline"*}
}
read_unit() { # TEXT: what systemctl show says of a unit; what tells how it is started is left in shown
	shown=$newline$1$newline
	take LoadState; load=$value
	take ActiveState; state=$value
	take UnitFileState; file_state=$value
	take InactiveEnterTimestampMonotonic; exited=$value
	take TriggeredBy; triggers=$value
	take MainPID; pid=$value
	take NRestarts; restarts=$value
	shown=${shown#"$newline"}
	shown=${shown%"$newline"}
}
show() { # UNIT…: --value is younger than some systemd
	systemctl show -p LoadState -p ActiveState -p UnitFileState -p InactiveEnterTimestampMonotonic -p TriggeredBy \
		-p MainPID -p NRestarts -p ExecStart -p Environment -p EnvironmentFiles -p UnsetEnvironment "$@" 2>/dev/null
}
trim() { # TEXT: sets trimmed
	trimmed=$1
	while :; do
		case $trimmed in
		[[:blank:]]*) trimmed=${trimmed#?} ;;
		*[[:blank:]]) trimmed=${trimmed%?} ;;
		*) return ;;
		esac
	done
}
held() { # UNIT…: the files that they or their drop-ins name as what they must not start with, and that are there
	names=
	set -f
	IFS=$newline
	for line in $(systemctl cat "$@" 2>/dev/null); do
		case $line in
		'# /'*.socket | '# /'*.socket.d/*) # begins a file of the socket, which takes back nothing of the service
			say_held
			continue
			;;
		*Condition*=*) ;;
		*) continue ;;
		esac
		trim "${line%%=*}"
		key=$trimmed
		case $key in Condition*) ;; *) continue ;; esac
		trim "${line#*=}"
		if [ -z "$trimmed" ]; then
			names= # it takes back all conditions before it
			continue
		fi
		case $key=$trimmed in ConditionPathExists=!*) ;; *) continue ;; esac
		trim "${trimmed#!}"
		case $trimmed in /*) [ -e "$trimmed" ] && names=$names$newline$(coded "$trimmed") ;; esac
	done
	say_held
	unset IFS
	set +f
}
say_held() {
	for name in $names; do say hold "$name"; done
	names=
}
rival=
if [ -n "$service" ]; then
	read_unit "$(show "$service")"
else
	service=docker.service snap=snap.docker.dockerd.service
	of_both=$(show $service $snap) # with an empty line between them
	of_docker=${of_both%"$newline$newline"*}
	of_snap=${of_both#"$of_docker"}
	of_snap=${of_snap#"$newline$newline"}
	read_unit "$of_snap"
	snap_load=$load snap_state=$state snap_file_state=$file_state
	read_unit "$of_docker"
	if [ "$snap_load" = loaded ]; then
		case $load/$state/$snap_state in
		loaded/inactive/inactive | loaded/inactive/failed | loaded/failed/inactive | loaded/failed/failed)
			case $file_state/$snap_file_state in # one of them may be a leftover
			disabled/enabled) service=$snap ;;
			*/disabled) ;;
			*) rival=$snap ;;
			esac
			;;
		loaded/inactive/* | loaded/failed/*) service=$snap ;;
		loaded/*) ;;
		*) service=$snap ;;
		esac
	fi
	[ $service != $snap ] || read_unit "$of_snap"
fi
for zone in $5; do # systemd takes no other; that of NixOS has them in /etc
	for zones in ${zone_dir:-/usr/share/zoneinfo /etc/zoneinfo}; do
		[ ! -e "$zones/$zone" ] || continue 2
	done
	say lacks_zone "$zone"
done
version=$(systemctl --version 2>/dev/null) # systemd 252 (252.39-1)
version=${version#* }
say systemd "${version%%[ $newline]*}"
say load "$load"
if [ "$load" = loaded ]; then
	say service "$service"
	say active_state "$state"
	say exited_monotonic "$exited"
	read -r up _ </proc/uptime
	say uptime "$up"
	socket=
	for u in $triggers; do
		case $u in *.socket) say socket "$u" && socket=$u ;; esac
	done
	[ -z "$socket" ] || systemctl show -p Listen "$socket" 2>/dev/null
	held "$service" ${socket:+"$socket"}
fi
case $load in
masked) say file_state masked ;;
loaded) say file_state "$file_state" ;;
esac

# What tells where the engine keeps its data once it is started, as it is: nothing of
# it is evaluated here.
environment_files() {
	set -f
	IFS=$newline
	for line in $shown; do
		case $line in EnvironmentFile*=*) ;; *) continue ;; esac
		optional=${line##*ignore_errors=}
		line=${line#*=}
		set +f
		for name in ${line% (ignore_errors=*}; do # systemd takes a pattern, too
			seen=unread text=
			if ! [ -e "$name" ]; then
				seen=gone
			elif [ -f "$name" ] && [ "$(wc -c <"$name")" -le 65536 ]; then
				seen=read text=$(base64 -w 0 <"$name")
			fi
			printf 'environment_file=%s %s ' "${optional%)}" $seen
			coded "$name"
			printf ' %s\n' "$text"
		done
		set -f
	done
	unset IFS
	set +f
}
if [ "$load" = loaded ]; then
	[ -z "$rival" ] || say rival "$rival"
	say_coded unit_command= "$shown"
	printf 'systemd_environment='
	systemctl show-environment 2>/dev/null | base64 -w 0
	echo
	program=${shown#*"ExecStart={ path="}
	{ [ "$(head -c 2 "${program%% ;*}")" != '#!' ] || say unit_script 1; } 2>/dev/null
	environment_files
	[ "${pid:-0}" -gt 0 ] 2>/dev/null && say_file process "/proc/$pid/cmdline" 65537
	[ "$service" != snap.docker.dockerd.service ] ||
		say snap_data_root "$(LC_ALL=C timeout 10 snap get docker data-root 2>&1 | base64 -w 0)"
fi
for program in ${engine_programs:-/usr/bin/dockerd /usr/sbin/dockerd /usr/local/bin/dockerd /opt/bin/dockerd /usr/bin/dockerd-current /snap/bin/docker}; do
	[ -e "$program" ] && say engine_installed 1
done
for rootless in "${users_run:-/run/user}"/*/docker.sock; do
	[ -S "$rootless" ] && say_coded rootless= "$rootless"
done
config=${daemon_json:-/etc/docker/daemon.json}
say_file daemon_json "$config" 65537
[ -L "$config" ] && ! [ -e "$config" ] && say daemon_json_lost 1
say data_root "$root"
case ${root##*/} in [0-9]*.[0-9]*) # as with userns-remap
	say_file subuid /etc/subuid 1048576
	say_file subgid /etc/subgid 1048576
	;;
esac
printf 'addresses='
ip -o address 2>/dev/null | base64 -w 0
printf '\nlisteners='
ss -lntu 2>/dev/null | base64 -w 0
# Stacks often mount these, no backup stores them, and not every system has them.
printf '\nlacks_system_paths='
for path in /etc/timezone /etc/localtime /etc/lsb-release /etc/os-release /etc/mtab /etc/fstab /etc/hostname \
	/etc/ssl/certs /etc/ssl/certs/ca-certificates.crt /etc/docker /etc/docker/daemon.json /usr/share/zoneinfo /usr/bin/docker \
	/lib/modules /var/log/journal /run/log/journal /run/udev /run/dbus /var/run/dbus /dev/disk /dev/dri /dev/fuse /dev/kmsg \
	/dev/net/tun; do
	[ -e "$path" ] || printf '%s ' "$path"
done
echo
[ "$load" != loaded ] || say_failure

look() { # PATH: sets seen to present, absent, or why neither can be said
	seen=present
	! [ -e "$1" ] || return
	seen=$(stat -L -c %F "$1" 2>&1) && { seen=present; return; }
	if [ -L "$1" ]; then
		seen="$1 is a link that leads nowhere"
		return
	fi
	case $seen in
	*'No such file or directory'*) seen=absent ;;
	*) seen=$(printf '%s\n' "$seen" | tr '\n' ' ') ;;
	esac
}
without_links() { # PATH: sets plain, as readlink -f tells it, which is not asked where no part is a link
	plain=$1
	case $1/ in
	*//* | */./* | */../*) ;;
	/*)
		while [ -n "$plain" ] && ! [ -L "$plain" ]; do plain=${plain%/*}; done
		[ -z "$plain" ] && [ -e "$1" ] && plain=$1 && return
		;;
	esac
	plain=$(readlink -f "$1")
}
unmounted() { # sets why to what is to be mounted on the swarm directory or above it, and is not
	resolved=$(readlink -m "$swarm")
	unmounted_above "$swarm" 'the swarm directory' || { [ "$resolved" != "$swarm" ] && unmounted_above "$resolved" 'the swarm directory'; } || disk_missing
}
disk_missing() { # sets why to the disk that the last backup found the log on, and that nothing but its note names
	first_line "$dir/swarm_mount"
	disk=$line
	case $(readlink -m "$swarm")/raft/ in "${disk:-none}"/*) ;; *) return 1 ;; esac
	mounts_at "$disk"
	[ -z "$mounted_at" ] || return 1
	why="$disk, on which it was at the last backup, is not mounted"
	say disk_note "$dir/swarm_mount"
}
swarm=$root/swarm
say swarm_dir "$swarm"
look "$swarm"
if [ "$seen" = absent ]; then
	look "$root"
	there=$seen seen=absent
	if unmounted; then
		seen=$why
	elif [ "$there" = absent ] && [ "$load" = loaded ]; then
		seen="the data root $root is not there"
		say data_root_gone 1
	elif [ "$there" != absent ] && [ "$there" != present ]; then
		seen="the data root $root is not there: $there"
	else
		for other in "$root"/[0-9]*.[0-9]*/swarm; do
			[ -d "$other" ] && seen="there is a swarm directory at $other instead"
		done
	fi
elif [ "$seen" = present ] && ! [ -e "$swarm/certificates" ] && ! [ -e "$swarm/raft" ] && ! [ -e "$swarm/docker-state.json" ]; then
	# An engine makes the directory whenever it starts, also below a disk that is not mounted.
	unmounted && seen=$why
elif [ "$seen" = present ] && [ -d "$swarm/raft" ] && [ -z "$(ls -A "$swarm/raft" 2>/dev/null)" ]; then
	# The log may have a disk of its own.
	{ unmounted_above "$swarm/raft" 'the raft log' || disk_missing; } && seen=$why
fi
case $seen in
present) say swarm present ;;
absent) say swarm absent ;;
*)
	say swarm unknown
	say swarm_why "$seen"
	;;
esac

real=
if [ "$seen" = present ]; then
	without_links "$swarm"
	real=$plain
	say swarm_real "$real"
	[ -L "$swarm" ] && say swarm_link "$swarm"
	mounts_at "$real"
	[ -n "$mounted_at" ] && say mount_point 1
	changed=0
	for at in $(stat -c %Y "$real"/raft/wal*/ "$real"/raft/wal*/* 2>/dev/null); do
		[ "$at" -gt "$changed" ] && changed=$at
	done
	say raft_changed "$changed"
	for f in "$real"/raft/snap*/*.snap; do :; done # the last by name is the newest
	[ ! -f "$f" ] || say snapshot_bytes "$(stat -c %s "$f" 2>/dev/null)"
	crt=$real/certificates/swarm-node.crt
	if [ -r "$crt" ]; then
		say certificate "$(base64 -w 0 <"$crt")"
		sum=$(sha256sum <"$crt")
		say certificate_sha256 "${sum%% *}"
	fi
	key=$real/certificates/swarm-node.key
	if [ -s "$key" ]; then
		say has_key 1
		# Only lines that tell whether it is sealed; never a header's value, which
		# may be the key of the log, nor the body.
		while IFS= read -r line; do
			case $line in
			'-----BEGIN ENCRYPTED'*) say locked 1 ;;
			'Proc-Type:'*ENCRYPTED*) say locked 1 ;;
			'kek-version:'*) say kek_version "${line#kek-version: }" ;;
			'-----BEGIN'* | *': '*) ;;
			*) break ;;
			esac
		done <"$key"
	fi
	if [ -s "$real/certificates/swarm-root-ca.crt" ]; then
		say has_root_ca 1
		say_file root_ca "$real/certificates/swarm-root-ca.crt" 65536
	fi
	for f in "$real"/raft/*/*.wal; do
		[ -f "$f" ] && say has_raft 1 && break
	done
	if [ -f "$real/docker-state.json" ]; then
		say has_state_file 1
		say_file state_file "$real/docker-state.json" 65536
	fi
	peers=
	[ -f "$real/state.json" ] && read -r peers <"$real/state.json"
	say peers "$peers"
	size=$(du -s -B1 "$real/." 2>/dev/null)
	say swarm_bytes "${size%%[!0-9]*}"
fi

# Directories beside it that hold a swarm's state, by whomever they were put
# there. A link is left out: it may lead to the directory in use.
asides=0
beside() { # DIR
	for d in "$1"/swarm*/ ${real:+"$real".requeen-*/ "$real"/.requeen-*/}; do
		d=${d%/}
		[ -d "$d" ] && ! [ -L "$d" ] && [ "$d" != "${real:-$1/swarm}" ] || continue
		[ -d "$d/certificates" ] || [ -d "$d/raft" ] || continue
		asides=$((asides + 1))
		[ "$asides" -le 20 ] || return
		raft=0
		for f in "$d"/raft/*/*.wal; do
			[ -f "$f" ] && raft=1 && break
		done
		changed=0 # the log tells it: the directory itself may be as old as the swarm
		for at in $(stat -c %Y "$d" "$d"/raft/wal*/ "$d"/raft/wal*/* 2>/dev/null); do
			[ "$at" -gt "$changed" ] && changed=$at
		done
		size=$(du -s -B1 "$d" 2>/dev/null)
		size=${size%%[!0-9]*}
		say_coded "aside=$changed $raft ${size:-0} " "$d"
	done
}
without_links "$root"
above=$plain
say data_root_real "$above"
for other in ${usual_roots:-/var/lib/docker /var/snap/docker/common/var-lib-docker} "$root"/[0-9]*.[0-9]*; do # the last are userns-remap's
	[ -d "$other/swarm/raft" ] || [ -d "$other/swarm/certificates" ] || continue
	without_links "$other"
	[ "$plain" = "$above" ] || say_coded other_root= "$other"
done
[ -z "$real" ] || [ "${real%/*}" = "$above" ] || beside "${real%/*}"
beside "$above"

at=$dir
while [ -n "$at" ] && ! [ -d "$at" ]; do at=${at%/*}; done
room=$(df -B1 --output=avail,size,iavail,itotal "${at:-/}" 2>/dev/null)
# shellcheck disable=SC2086
set -- ${room#*"$newline"} # without the line of titles
say free_bytes "$1"
say total_bytes "$2"
say free_inodes "$3"
say total_inodes "$4"
at=$above
while [ -n "$at" ] && ! [ -d "$at" ]; do at=${at%/*}; done
room=$(df -B1 --output=avail,size,iavail,itotal "${at:-/}" 2>/dev/null)
# shellcheck disable=SC2086
set -- ${room#*"$newline"}
say root_free_bytes "$1"
say root_total_bytes "$2"
say root_free_inodes "$3"
say root_total_inodes "$4"
list_records
list_recoveries
list_schedules
list_access
list_data_asides
say_restic
say clock_end "$(date +%s.%N)"
say end 1
