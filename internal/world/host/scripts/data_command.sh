# Runs a command of the configuration as root while the host's lock is held, so that no
# two run at once, also where the connection to the first was lost. Arguments: DIR CLUSTER
# TOKEN MACHINE SECONDS PROGRAM ARGUMENT…
dir=$1 cluster=$2 token=$3 machine=$4 seconds=$5
shift 5
need timeout cat readlink sync mkfifo
lock_host
guard_machine "$machine"
guard_token "$cluster" "$token"
# What the command leaves running, such as a database that it has started, may write on for as
# long as it lives. Somebody reads that, or its first word would kill it.
said=$dir/.said.$$
{ rm -f "$said" && mkfifo "$said"; } || refuse 104 "$said can't be made"
umask 022
{
	timeout -k 5 "$seconds" "$@"
	status=$?
	[ $status -ne 124 ] || echo "it did not end within $seconds seconds"
	printf '\nrequeen-ended %s\n' $status
} >"$said" 2>&1 &
exec 3<"$said"
rm -f "$said"
trap '' PIPE # the lock is held to the command's end, also where nobody listens any more
ended=
while IFS= read -r line <&3; do
	case $line in 'requeen-ended '*) ended=${line#* } && break ;; esac
	printf '%s\n' "$line" >&2
done
cat <&3 >/dev/null 2>&1 &
if [ "$ended" = 0 ]; then echo requeen-done; else echo requeen-failed; fi
