# Replaces the line of a schedule in authorized_keys, and prints the host's public keys. Without
# USER and LINE it removes the line. It may be begun again.
# Arguments: DIR NAME CLUSTER TOKEN MACHINE USER LINE.
dir=$1 name=$2 cluster=$3 token=$4 machine=$5 user=$6 wanted=$7

# The schedule's line comes first, so that all others keep their bytes, even a last one without a newline.
with_line() { # LINE: copies standard input
	[ -z "$1" ] || printf '%s\n' "$1" || return
	while IFS= read -r line; do
		is_line_of "$name" "$line" || printf '%s\n' "$line" || return
	done
	is_line_of "$name" "$line" || printf %s "$line"
}

make_for() { # USER PATH COMMAND: makes a directory or a file that has its owner and label from the start
	rm -df "$2.requeen-new"
	"$3" "$2.requeen-new" && chown "$1:" "$2.requeen-new" && mv -nT "$2.requeen-new" "$2" && sync "${2%/*}/" ||
		refuse 104 "$2 can't be made"
	! command -v restorecon >/dev/null 2>&1 || restorecon "$2"
}

# A copy with the same owner, mode and label takes the file's place, whole or not at all.
# In a sticky directory, fs.protected_regular keeps even root from writing to another user's file with >.
rewrite() { # FILE LINE
	file=$(readlink -f "$1") && before=$(sha256sum <"$file") || refuse 101 "$1 can't be read"
	new=$file.requeen-new
	rm -f "$new"
	[ "$(with_line "$2" <"$file" | sha256sum)" != "$before" ] || return 0
	cp -a "$file" "$new" && with_line "$2" <"$file" | dd of="$new" conv=nocreat 2>/dev/null && sync "$new" &&
		[ "$(sha256sum <"$file")" = "$before" ] && mv -fT "$new" "$file" && sync "${file%/*}" && return
	rm -f "$new"
	refuse 104 "$file can't be replaced, and stays as it was"
}

need sha256sum readlink sync dd
guard_machine "$machine"
lock_host
guard_token "$cluster" "$token"
record=$dir/authorized/$name
first_line "$record"
if [ "$line" != "$user" ] && keys_of "$line" && [ -e "$keys" ]; then
	rewrite "$keys" ''
fi
if [ -z "$user" ]; then
	rm -f "$record" "$dir/authorized/.new" || refuse 104 "$record can't be removed"
	rmdir "$dir/authorized" 2>/dev/null
	exit 0
fi
keys_of "$user" && [ -d "${keys%/.ssh/*}/" ] || refuse 101 "the user $user has no home directory"
# The record comes before the line, so that no line is ever unknown.
mkdir -p "$dir/authorized" && printf '%s\n' "$user" >"$dir/authorized/.new" && sync "$dir/authorized/.new" &&
	mv -f "$dir/authorized/.new" "$record" && sync "$dir/authorized" "$dir" || refuse 104 "$record can't be written"
[ -e "${keys%/*}" ] || [ -L "${keys%/*}" ] || make_for "$user" "${keys%/*}" mkdir
[ -e "$keys" ] || [ -L "$keys" ] || make_for "$user" "$keys" touch
rewrite "$keys" "$wanted"
for f in "${ssh_dir:-/etc/ssh}"/ssh_host_*_key.pub; do
	[ -r "$f" ] && read -r type key _ <"$f" && printf '%s %s\n' "$type" "$key"
done
true
