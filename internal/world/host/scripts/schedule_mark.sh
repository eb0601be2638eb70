# Notes what the rehearsal of a schedule has found. Without a verdict it has passed, and the mark goes.
# Arguments: DIR NAME CLUSTER TOKEN MACHINE VERDICT.
dir=$1 name=$2 cluster=$3 token=$4 machine=$5 verdict=$6
mark=$dir/schedules/$name/rehearsal
lock_host
guard_machine "$machine"
guard_token "$cluster" "$token"
if [ -z "$verdict" ]; then
	rm -f "$mark" || refuse 104 "$mark can't be removed"
else
	echo "$verdict" >"$mark.new" && sync "$mark.new" && mv -f "$mark.new" "$mark" || refuse 104 "$mark can't be written"
fi
[ ! -d "${mark%/*}" ] || sync "${mark%/*}" || refuse 104 "$mark can't be written"
