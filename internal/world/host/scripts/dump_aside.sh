# Keeps the record of a dump's restore, and the dump of the data that it replaces. They have the forms that
# restore_data.sh writes, so that they are listed and cleaned up in the same way.
# Arguments: DIR ID CLUSTER TOKEN MACHINE NAME, then phase, begin, save BYTES, replace SAVED, finish or forget.
dir=$1 id=$2 cluster=$3 token=$4 machine=$5 place=$1/dumps/$6 act=$7
need sync base64
rec=$dir/restores/$id aside=$place.requeen-$id
guard_machine "$machine"

begin() {
	lock_host
	guard_token "$cluster" "$token"
	[ -f "$rec/meta" ] && return
	fresh=$dir/restores/.new.$id
	{ rm -rf "$fresh" && mkdir -p "$fresh" "$dir/dumps" && chmod 700 "$dir/dumps" && printf 'id=%s\ncluster=%s\nplace=%s\n' "$id" "$cluster" "$place" >"$fresh/meta" &&
		note "$fresh" begun filled && sync "$fresh/meta" "$fresh/status" && mv -T "$fresh" "$rec" && sync "$dir/restores"; } || refuse 104 "$rec can't be written"
}
mark() { reached "$rec" "$1" || { note "$rec" "$1" '' && sync "$rec/status"; } || refuse 104 "$rec/status can't be written"; }

case $act in
begin) begin ;;
save) # without the host's lock: it may take hours
	rm -f "$aside.part.1"
	need_room "$dir/dumps" $(($8 + 200000000)) 1
	{ cat >"$aside.part.1" && sync "$aside.part.1"; } || {
		rm -f "$aside.part.1"
		refuse 104 "$aside can't be written"
	}
	;;
replace)
	begin
	[ "$8" != 1 ] || { mv -T "$aside.part.1" "$aside" && sync "$dir/dumps"; } || refuse 104 "$aside can't be written"
	rm -f "$aside.part.1"
	mark swapping
	;;
finish) # an earlier restore of this database that has failed ends with this one
	begin && mark restored
	own=$rec
	for rec in "$dir"/restores/*; do
		[ -f "$rec/meta" ] && [ "$(meta "$rec" place)" = "$place" ] && reached "$rec" swapping && mark restored
	done
	rec=$own
	;;
forget) begin && { reached "$rec" swapping || rm -rf "$aside" "$aside.part.1" "$rec"; } ;;
esac
for phase in restored swapping; do
	reached "$rec" $phase && echo "state=$phase" && break
done
! [ -f "$aside" ] || printf 'aside=%s\n' "$(printf %s "$aside" | base64 -w 0)"
