# Says where the host's own restic is, and its version; nothing where it has none.
say_restic() {
	PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/bin:/snap/bin:/run/current-system/sw/bin
	command -v "${restic_name:-restic}" >/dev/null 2>&1 || return 0
	printf '\nrestic_path='
	command -v "${restic_name:-restic}"
	printf 'restic='
	"${restic_name:-restic}" version 2>/dev/null </dev/null
	echo
}
