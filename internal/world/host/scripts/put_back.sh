# Runs the helper that puts single files back, or unpacks them into the directory that it has made.
# Arguments: DIR CLUSTER TOKEN MACHINE, then helper PROGRAM or unpack STAGE. The upload goes without the host's lock.
dir=$1
if [ "$5" = helper ]; then
	lock_host
	guard_machine "$4"
	guard_token "$2" "$3"
	exec "$6" host-helper put-back
fi
guard_machine "$4"
oom_score 1000
need tar stat id sync
case $(tar --version 2>/dev/null) in *'GNU tar'*) ;; *) refuse 105 "GNU tar is not installed: another does not keep extended attributes" ;; esac
# Whoever owns the directory above may have put something else there since.
cd -P -- "$6" && [ "$(pwd -P)" = "$6" ] && [ "$(stat -c %u .)" = "$(id -u)" ] || refuse 101 "$6 is not the directory that requeen has made"
read_failure
said=$(unpack_here) || refuse 101 "the files can't be unpacked: $(reason "$said")"
sync_since "$failure" . || refuse 104 "the files can't be synced to the disk: $said"
