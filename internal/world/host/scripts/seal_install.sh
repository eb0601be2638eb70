# Installs and loads the packet filter on standard input. Arguments: DIR MACHINE-ID CLUSTER TOKEN UNIT ALLOWED, the last
# with a line "TEXT NETWORK PORTS" for each destination, or the word everything to remove the filter.
dir=$1 seal=$1/seal unit=$5
guard_machine "$2"
lock_host
guard_token "$3" "$4"
if [ "$6" = everything ]; then
	[ ! -e "$seal/filter" ] || said=$(sh "$seal/filter" remove 2>&1) || refuse 101 "the packet filter can't be removed: $said"
	exit 0
fi
need iptables iptables-restore
unit_directory
drop_in=$units/$unit.d/50-requeen-seal.conf
put() { cat >"$1.new" && sync "$1.new" && mv -f "$1.new" "$1"; } # FILE
{ mkdir -p "$seal" && printf %s "$6" | put "$seal/allowed" && put "$seal/filter"; } || refuse 104 "$seal can't be written"
said=$(sh "$seal/filter" load 2>&1) || refuse 101 "the packet filter can't be loaded: $(reason "$said")"
text=$(printf '%s\n' '# requeen has sealed this host of a copy. Docker starts only with the packet filter.' '[Unit]' \
	'After=nftables.service netfilter-persistent.service iptables.service firewalld.service ufw.service' \
	'[Service]' "ExecStartPre=/bin/sh $seal/filter load")
[ "$(cat "$drop_in" 2>/dev/null)" = "$text" ] ||
	(umask 022 && mkdir -p "${drop_in%/*}" && printf '%s\n' "$text" | put "$drop_in" && sync "${drop_in%/*}" "$units" "$seal" "$dir") ||
	refuse 104 "$drop_in can't be written"
case $(systemctl show -p ExecStartPre "$unit") in *"$seal/filter load"*) ;; *) systemctl daemon-reload ;; esac
