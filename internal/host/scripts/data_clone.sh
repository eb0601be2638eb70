# More operations of data_changes.sh, for a clone of a directory: a snapshot or a reflink copy. It lies beside the
# directory and has its name, by which restic knows it.
name=${top##*/} aside=$top.requeen-clone
snapshot=$aside/requeen-snapshot/$name

remove_clone() {
	[ -d "$aside" ] && ! [ -L "$aside" ] || return 0
	leave_unit
	! [ -d "$snapshot" ] || btrfs subvolume delete "$snapshot" >/dev/null
	rm -rf --one-file-system -- "$aside"
}

find_subvolume() { # sets subvolume to the one in which the directory lies
	[ "$system" = btrfs ] && command -v btrfs >/dev/null || return 1
	subvolume=$top device=$(stat -c %d .)
	until [ "$(stat -c %d:%i "$subvolume/")" = "$device:256" ]; do
		[ -n "$subvolume" ] || return 1
		subvolume=${subvolume%/*}
	done
}

case $operation in
flush | remove)
	remove_clone >&2 || [ "$operation" = flush ]
	;;
prepare) # answers how a clone can be made, or nothing
	[ "$start" = . ] && [ "$clock" = own ] && [ "$system" != ext2/ext3 ] || exit 0
	# The directory as the table of mounts spells it.
	listed='' rest=$top
	while [ -n "$rest" ]; do
		char=${rest%"${rest#?}"} rest=${rest#?}
		case $char in ' ' | '	' | \\) char=$(printf '\\%03o' "'$char") ;; esac
		listed=$listed$char
	done
	while read -r _ _ _ _ point _; do # a clone would lack what is mounted there, also from the same file system
		case $point in "$listed"/*) exit 0 ;; esac
	done <"${mount_table:-/proc/self/mountinfo}"
	leave_unit
	[ "$system" != btrfs ] || [ -z "$(find . -mindepth 1 -type d -inum 256 -print -quit)" ] || exit 0 # a clone would lack it
	mkdir -- "$aside" || exit 0
	if ! cp --reflink=always -- "$(find . -xdev -type f -size +0 -print -quit)" "$aside/requeen-trial"; then
		remove_clone
		exit 0
	fi
	rm -f -- "$aside/requeen-trial"
	sync -f . # which leaves less to do in the pause
	if find_subvolume; then echo snapshot; else echo reflink; fi
	;;
clone) # answers its path
	leave_unit
	if find_subvolume; then
		mkdir -- "${snapshot%/*}" && btrfs subvolume snapshot -r "$subvolume/" "$snapshot" >/dev/null &&
			printf '%s\n' "$snapshot${top#"$subvolume"}"
	else
		mkdir -- "$aside/copy" && cp -a --preserve=xattr --reflink=always -- "$top" "$aside/copy/" && printf '%s\n' "$aside/copy/$name"
	fi
	;;
list) # takes the clone for EXCLUDED, and answers a file with patterns of restic for its files that may have changed
	leave_unit
	# In a pattern ? stands for each character that restic would not take as it is.
	plain() { tr '\n\t\r $\\*[%\000' '?????????\n'; }
	prefix=$(printf %s "$1" | plain)
	# A reflink copy has new ctimes, and the directory may have lost a file since.
	find . -ignore_readdir_race -type f -newerct "@$since" -printf "$prefix/%P\\0" >"$aside/found" &&
		find "$1" -type f -newermt "@$since" -print0 >>"$aside/found" &&
		plain <"$aside/found" >"$aside/changed" && printf '%s\n' "$aside/changed"
	;;
esac
