# Observes which files of a source change, as root. Arguments: MACHINE OPERATION PATH SINCE EXCLUDED…, of which the
# last are an expression of find. An operation's answer is the last line that it prints.
#
# A write through mmap changes a file's times only where its page was clean. After a flush all pages are. So every
# file that is written to after it has a ctime after SINCE, but later writes may leave that ctime as it is.
need find xargs stat sync touch cksum readlink
guard_machine "$1"
operation=$2 since=$4
top=$(readlink -e -- "$3") || refuse 101 "$3 can't be read"
shift 4
if [ -d "$top" ]; then
	start=. && cd -P -- "$top"
else
	start=./${top##*/} && set -- -false && cd -P -- "${top%/*}/"
fi || refuse 101 "$top can't be entered"

system=$(stat -f -c %T "$start")
case $system in
ext2/ext3 | xfs | btrfs | bcachefs | f2fs | zfs | overlayfs) clock=own ;;
tmpfs | ramfs) clock=none ;;              # no page is ever clean
nfs | smb2 | cifs | ceph) clock=server ;; # which sets the times when a page arrives
*) clock=unknown ;;
esac
case $clock,$(stat -c %z "$start") in own,*.000000000*) clock=unknown ;; esac
one_system=-xdev
[ "$system" != btrfs ] || one_system= # a subvolume is part of its directory

# A schedule's unit may not write everywhere, nor make files with the setgid bit. systemd runs this command again outside.
leave_unit() {
	[ -z "$requeen_outside" ] && [ -d /run/systemd/system ] || return 0
	while read -r key value; do
		[ "$key$value" = NoNewPrivs:1 ] || continue
		# shellcheck disable=SC2002
		cat /proc/$$/cmdline | systemd-run --quiet --collect --wait --pipe xargs -0 env LC_ALL=C requeen_outside=1
		exit
	done </proc/$$/status
}

changed() { # ACTION EXCLUDED…
	action=$1
	shift
	set -f
	# shellcheck disable=SC2086
	find "$start" -ignore_readdir_race $one_system -path './*' \( "$@" \) -prune -o -newerct "@$since" $action
}

case $operation in
flush) # answers SINCE, and whose clock sets the times
	since=0
	[ "$clock" != own ] || { since=$(date +%s.%N) && sleep 0.02; } # a file's time lags by up to a tick of the kernel
	sync -f "$start" || refuse 101 "$top can't be flushed"
	echo "$since $clock"
	;;
sum) # answers a checksum of the changes, and 0 as its length where there are none
	[ "$clock" = own ] || sync -f "$start"
	{ changed '-printf %i,%s,%C@\n' "$@" || echo "unknown to $$"; } | cksum
	;;
renew) # gives each changed file a new ctime, by way of its atime
	if [ "$clock" = server ] || [ "$clock" = unknown ]; then
		sync -f "$start"
		exit
	fi
	[ -w "$start" ] || leave_unit
	changed '-type f -exec touch -a -c -h -- {} +' "$@"
	;;
esac || exit
