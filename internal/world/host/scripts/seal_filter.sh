# The packet filter of a copy's host. Docker's unit runs this file before each start: sh filter load
# To remove the filter from a host that is no longer part of a copy: sh filter remove
#
# The mangle table marks the packets, because it comes before Docker's rules and a firewall's. The filter table rejects
# them, so that a client does not wait. If that table lets one pass, it is dropped on its way out.
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin:/run/current-system/sw/bin
seal=$(dirname "$0")
mark=0x8000000/0x8000000
# requeen's own test listens on one of these ports, so no entry allows them.
test_ports=64900:64999
# Each line has a table, a chain of the system or of Docker, and the chain that it jumps to.
jumps='mangle INPUT REQUEEN-SEAL
mangle FORWARD REQUEEN-SEAL
mangle POSTROUTING REQUEEN-DROP
filter INPUT REQUEEN-REJECT
filter FORWARD REQUEEN-REJECT
filter DOCKER-USER REQUEEN-REJECT'
chains='mangle REQUEEN-SEAL
mangle REQUEEN-CONTAINER
mangle REQUEEN-DROP
filter REQUEEN-REJECT'
programs=iptables
[ ! -e /proc/net/if_inet6 ] || programs='iptables ip6tables'

# other_bridges prints the host's own interfaces whose names begin like those of Docker's bridges.
other_bridges() {
	for interface in /sys/class/net/br-*; do
		[ -e "$interface" ] || continue
		case ${interface##*/br-} in *[!0-9a-f]*) ;; ????????????) continue ;; esac
		echo "${interface##*/}"
	done
}

allowed_rules() { # PROGRAM
	[ ! -s "$seal/allowed" ] || echo "-A REQUEEN-CONTAINER -p tcp --dport $test_ports -m addrtype --dst-type LOCAL -j MARK --set-xmark $mark"
	while read -r _ network ports; do
		case $1/$network in iptables/*:* | ip6tables/*.*) continue ;; */any) network= ;; *) network="-d $network" ;; esac
		if [ "$ports" = any ]; then
			echo "-A REQUEEN-CONTAINER $network -j RETURN"
		else
			for protocol in tcp udp; do echo "-A REQUEEN-CONTAINER $network -p $protocol --dport $ports -j RETURN"; done
		fi
	done <"$seal/allowed"
}

rules() { # PROGRAM
	printf '%s\n' '*mangle' ':REQUEEN-SEAL - [0:0]' ':REQUEEN-CONTAINER - [0:0]' ':REQUEEN-DROP - [0:0]'
	# An answer is told by its direction, so connections from before the seal end too.
	echo '-A REQUEEN-SEAL -m conntrack --ctdir REPLY -j RETURN'
	echo '-A REQUEEN-SEAL -m conntrack --ctstate RELATED -j RETURN'
	for bridge in $(other_bridges); do echo "-A REQUEEN-SEAL -i $bridge -j RETURN"; done
	for bridge in docker+ br-+; do echo "-A REQUEEN-SEAL -i $bridge -j REQUEEN-CONTAINER"; done
	[ "$1" = iptables ] || for type in neighbour-solicitation neighbour-advertisement; do
		echo "-A REQUEEN-CONTAINER -p ipv6-icmp --icmpv6-type $type -j RETURN"
	done
	allowed_rules "$1"
	for bridge in $(other_bridges); do echo "-A REQUEEN-CONTAINER -o $bridge -j MARK --set-xmark $mark"; done
	for bridge in docker+ br-+; do echo "-A REQUEEN-CONTAINER -o $bridge -j RETURN"; done
	echo "-A REQUEEN-CONTAINER -j MARK --set-xmark $mark"
	echo "-A REQUEEN-DROP -m mark --mark $mark -j DROP"
	printf '%s\n' COMMIT '*filter' ':REQUEEN-REJECT - [0:0]'
	echo "-A REQUEEN-REJECT -p tcp -m mark --mark $mark -j REJECT --reject-with tcp-reset"
	echo "-A REQUEEN-REJECT -m mark --mark $mark -j REJECT"
	echo COMMIT
}

# state prints what the kernel has of the filter, and fails if a part is missing.
state() {
	for program in $programs; do
		echo "$chains" | while read -r table chain; do "$program" -w -t "$table" -S "$chain" || exit; done || return
		echo "$jumps" | while read -r table from to; do "$program" -w -t "$table" -C "$from" -j "$to" || exit; done || return
	done
}

load() {
	[ -r "$seal/allowed" ] || return
	for program in $programs; do
		rules "$program" | "$program-restore" -w --noflush || return
		"$program" -w -N DOCKER-USER 2>/dev/null
		echo "$jumps" | while read -r table from to; do
			"$program" -w -t "$table" -C "$from" -j "$to" 2>/dev/null || "$program" -w -t "$table" -I "$from" -j "$to" || exit
		done || return
	done
	state >"$seal/loaded" || : # Docker must also start on a full disk
}

remove() {
	rm -f /etc/systemd/system*/*.d/50-requeen-seal.conf && systemctl daemon-reload || return
	for program in $programs; do
		echo "$jumps" | while read -r table from to; do "$program" -w -t "$table" -D "$from" -j "$to" 2>/dev/null; done
		for verb in -F -X; do
			echo "$chains" | while read -r table chain; do "$program" -w -t "$table" "$verb" "$chain" 2>/dev/null; done
		done
	done
	rm -f "$seal/allowed" "$seal/loaded" "$seal/filter"
}

case $1 in
load) load ;;
remove) remove ;;
check) now=$(state 2>/dev/null) && [ "$now" = "$(cat "$seal/loaded")" ] ;;
*) echo 'usage: sh filter load|check|remove' >&2 && exit 2 ;;
esac
