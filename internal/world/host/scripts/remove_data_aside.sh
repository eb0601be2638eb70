# Removes a directory or file that a restore of data set aside, and with the last of them what
# is kept of the restore. Arguments: DIR CLUSTER TOKEN MACHINE RESTORE PATH WITNESS.
dir=$1 cluster=$2 token=$3 machine=$4 id=$5 path=$6 witness=$7
need sync stat
rec=$dir/restores/$id
lock_host
guard_machine "$machine"
guard_token "$cluster" "$token"
[ -f "$rec/meta" ] || refuse 101 "the host knows no restore $id"
place=$(meta "$rec" place) && [ -n "$place" ] || refuse 101 "$rec/meta does not say what was restored"
inside=$(meta "$rec" inside)
base=$place${inside:+/}.requeen-$id
case $path in
"$base" | "$base".*) ;;
*) refuse 101 "$path is not what the restore $id set aside of $place" ;;
esac
case ${path#"$base"} in */*) refuse 101 "$path is not what the restore $id set aside of $place" ;; esac
# A restore that has only staged its data has moved nothing.
staged=
reached "$rec" swapping restored || case $path in "$base".new | "$base".part.*) staged=1 ;; esac
[ -n "$staged" ] || reached "$rec" restored || refuse 101 "the restore $id is not over on this host"
if [ -n "$witness" ]; then
	guard_witness "$place" "$witness"
elif [ -n "$inside" ] && [ -z "$(meta "$rec" volume)$(meta "$rec" around)" ]; then # a volume without a witness was removed
	mounts_at "$place"
	[ -n "$mounted_at" ] || refuse 101 "$place, in which $path lies, is not mounted"
fi
! [ -L "$path" ] || refuse 101 "$path is a link"
mounts_at "$path"
[ -z "$mounted_at$mounted_below" ] || refuse 101 "something is mounted on $mounted_at$mounted_below"
[ -n "$staged" ] || guard_unneeded "$path"
if [ -n "$staged" ]; then # renamed first, so that half of it does not pass for the whole
	{ { ! [ -e "$base.new" ] || mv -T "$base.new" "$base.part.$$"; } && rm -rf "$base".part.*; } || refuse 101 "$path can't be removed"
fi
if [ -e "$path" ]; then
	{ rm -rf "$path" && sync "${path%/*}/"; } || refuse 101 "$path can't be removed"
fi
rm -f "$rec/asides/${path##*/}"
for d in "$base" "$base".* "$rec"/asides/.requeen-*; do
	[ -e "$d" ] && exit 0
done
rm -rf "$rec" || refuse 101 "$rec can't be removed"
