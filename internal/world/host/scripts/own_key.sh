# Keeps the ssh key of a schedule on its host, and the routes to nodes. Each operation may be begun again.
# Arguments: DIR NAME CLUSTER TOKEN MACHINE, and one of
#   make CONFIG                   makes the key unless it is there, and prints its public half
#   route NODE ALIAS CONF KNOWN   keeps the route to a node, if a login by it works
#   route … COMMAND               the same for an SFTP server, on which this command of sftp must succeed
#   forget NODE                   removes that route
#   remove                        removes the key and all routes
dir=$1 name=$2 cluster=$3 token=$4 machine=$5 operation=$6
shift 6
own=$dir/schedules/$name/ssh

put() { # FILE TEXT
	printf %s "$2" >"$1.new" && sync "$1.new" && mv -f "$1.new" "$1" || refuse 104 "$1 can't be written"
}

guard_machine "$machine"
lock_host
guard_token "$cluster" "$token"
case $operation in
make)
	need ssh ssh-keygen sync
	if ! public=$(ssh-keygen -y -P '' -f "$own/key" 2>/dev/null); then
		rm -rf "$own"
		mkdir -p "$own" && ssh-keygen -q -t ed25519 -N '' -C "requeen@$name" -f "$own/key" >&2 && sync "$own/key" &&
			public=$(ssh-keygen -y -f "$own/key") || refuse 104 "no key can be made in $own"
	fi
	put "$own/key.pub" "$public
"
	put "$own/config" "$1"
	printf '%s\n' "$public"
	;;
route)
	at=$own/nodes/$1
	mkdir -p "$own/nodes" || refuse 104 "$own/nodes can't be written"
	# The repositories on a server share its route, so that one stays. A node's missing route makes the next plan try again.
	[ -n "$5" ] || rm -f "$at.conf" || refuse 104 "$at.conf can't be removed"
	put "$at.trial_hosts" "$4"
	put "$at.trial" "$3"
	known="UserKnownHostsFile=\"$at.trial_hosts\""
	if [ -n "$5" ]; then
		case $2 in *:*) server="[$2]" ;; *) server=$2 ;; esac
		said=$(printf '%s\n' "$5" |
			timeout 30 sftp -b - -F "$at.trial" -o "$known" -o ConnectTimeout=15 -o LogLevel=ERROR -- "$server" 2>&1 >/dev/null)
	else
		said=$(timeout 50 ssh -n -F "$at.trial" -o "$known" -o BatchMode=yes -o ConnectTimeout=20 -o LogLevel=ERROR -- "$2" true 2>&1)
	fi || {
		rm -f "$at.trial" "$at.trial_hosts"
		refuse 114 "the schedule's key does not get from here to $1: $(reason "${said:-no answer}" | tr -d '\r')"
	}
	mv -f "$at.trial_hosts" "$at.known_hosts" && mv -f "$at.trial" "$at.conf" || refuse 104 "$at.conf can't be written"
	;;
forget)
	at=$own/nodes/$1
	rm -f "$at.conf" "$at.known_hosts" "$at.trial" "$at.trial_hosts" || refuse 104 "$own/nodes can't be written"
	;;
remove) rm -rf "$own" || refuse 104 "$own can't be removed" ;;
esac
sync -f "$dir" || refuse 104 "$own can't be synced"
