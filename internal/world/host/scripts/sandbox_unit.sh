# Builds the root of a sandbox. All mounts are private, and the disk has no name, so the kernel frees everything
# with the last process. Arguments: DOCKERD DISK-DIRECTORY MEMORY DISK RESERVE INIT-SCRIPT ID HOSTNAME DAEMON-JSON PROGRAM…
program=$1 file=$2/.requeen-sandbox memory=$3 disk=$4 reserve=$5 init=$6 id=$7 name=$8 settings=$9
shift 9
set -e
exec 5<>"$file"
rm "$file"
truncate -s "${disk}M" /proc/self/fd/5
mkfs.ext4 -q -F -m 0 -b 4096 -i 8192 -O ^has_journal,^resize_inode -E nodiscard,lazy_itable_init=1 /proc/self/fd/5 >&2
said=$(mount -n -c -t ext4 -o loop,noinit_itable,nobarrier,noatime /proc/self/fd/5 /run/requeen-sandbox 2>&1) ||
	fail "the host can't mount a loop device, which a drill needs for its disk: $(echo "$said" | head -n 1)" 117
cd /run/requeen-sandbox
umask 022
mkdir -p dev/pts dev/shm etc/docker proc root run sys tmp usr var/lib/requeen var/log var/tmp
chmod 1777 tmp var/tmp dev/shm
mount -n -t tmpfs -o mode=755 tmpfs run
ln -s ../run var/run

lend() { # PATH: shows it read-only, without the mounts below it
	[ -e "$1" ] && ! [ -e ".$1" ] || return 0
	if [ -d "$1" ]; then mkdir -p ".$1"; else mkdir -p ".${1%/*}" && : >".$1"; fi
	mount -n --bind -o ro "$1" ".$1"
}
for path in /bin /sbin /lib /lib64; do
	if [ -L "$path" ]; then cp -P "$path" .; else lend "$path"; fi
done
# Not all of /usr: applications keep data in /usr/local, /usr/share and /usr/src.
for path in /usr/bin /usr/sbin /usr/lib /usr/lib64 /usr/libexec /usr/local/bin /usr/local/sbin /usr/share/zoneinfo \
	/nix/store /run/current-system/sw /etc/alternatives /etc/ld.so.cache "${program%/*}" "$@"; do
	lend "$path"
done
cp -L /etc/localtime /etc/timezone /etc/os-release /etc/protocols etc 2>/dev/null || :
echo "$id" >etc/machine-id
echo root:x:0:0::/root:/bin/sh >etc/passwd
echo root:x:0: >etc/group
echo "127.0.0.1 localhost $name" >etc/hosts
echo nameserver 127.0.0.1 >etc/resolv.conf
echo "$settings" >etc/docker/daemon.json
# Without /dev/tty: restic would take over the user's terminal, which fails from another PID namespace.
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/fd /dev/stdin /dev/stdout /dev/stderr dev
mount -n -t sysfs -o ro sysfs sys
# Containers get the host's AppArmor profile, which this engine can't replace.
case $(cat /sys/kernel/security/apparmor/profiles 2>/dev/null) in
*docker-default*) mount -n --bind -o ro /sys/kernel/security sys/kernel/security ;;
esac

# Only the unit's own control groups are visible, so no container can be put outside them.
[ -e /sys/fs/cgroup/cgroup.controllers ] || mount -n -t tmpfs -o mode=755 tmpfs sys/fs/cgroup
exec unshare --cgroup /bin/sh -ec '
	for line in $1; do
		case $line in */requeen-sandbox.service) ;; *) continue ;; esac
		kind=${line#*:} && kind=${kind%%:*} && group=sys/fs/cgroup/${kind#name=}
		if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
			[ -z "$kind" ] || continue
			mount -n -t cgroup2 cgroup2 "$group"
		else
			[ -n "$kind" ] || continue
			mkdir "$group"
			mount -n -t cgroup -o "$kind" cgroup "$group"
		fi
		mkdir "$group/init" # in v2, a group that hands controllers down has no processes of its own
		echo 0 >"$group/init/cgroup.procs"
	done
	shift
	exec unshare --pid --fork /bin/sh -c "$@"' requeen "$(cat /proc/self/cgroup)" "$init" requeen "$program" "$memory" "$disk" "$reserve" "$id" "$name"
