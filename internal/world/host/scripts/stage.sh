# Puts a prepared swarm directory beside the one in use, in three commands:
# begin, unpack, finish. The upload goes without the host's lock, for where the
# network is cut it hangs until sshd notices. Arguments: those of a surgery,
# begin|unpack|finish, the attempt's name, bytes.
surgery "$@"
shift 9
part=$base.part.$2

room() { # BYTES FILES
	at=$base
	while [ -n "$at" ] && ! [ -d "$at" ]; do at=${at%/*}; done
	need_room "${at:-/}" "$1" "$2"
}

# What was put in place, or was about to be, and has gone since, as by docker swarm leave, by hand or with
# its disk, is to be put there anew.
forget_swapped() {
	if ! reached "$rec" swapping || reached "$rec" lifted || [ -d "$new" ] || [ -e "$swarm/docker-state.json" ]; then return; fi
	(complete "$swarm") 2>/dev/null || forget_swap
}

begin() { # BYTES: the engine will want two segments of its log and a snapshot
	guards
	other_hold "$id"
	forget_swapped
	if reached "$rec" swapped; then
		echo swapped=1
		exit
	fi
	! reached "$rec" swapping || refuse 101 "the swap of recovery $id is under way; it has to be finished"
	! idle || forget # one that is refused leaves no record
	rm -rf "$new" "$base".part.* || refuse 101 "what an earlier attempt left at $base can't be removed"
	room $(($1 + 160000000)) 200
	open_recovery
	[ -d "${parent:-/}" ] || mkdir -p -m 711 "$parent" || refuse 104 "$parent can't be made"
	mkdir -m 700 "$part" || refuse 104 "$part can't be made"
}

unpack() {
	guard_machine "$machine"
	[ -d "$part" ] || refuse 101 "$part is gone: another attempt has begun"
	said=$(tar --no-same-owner -p -xf - -C "$part" 2>&1) && return
	case $said in
	*'No space left'* | *'quota exceeded'*)
		make_room
		refuse 104 "the prepared directory does not fit below $part"
		;;
	esac
	refuse 101 "the prepared directory can't be unpacked: $(reason "$said")"
}

# A disk that is full is everybody's. Another attempt may have begun meanwhile.
make_room() {
	lock_host
	[ -d "$part" ] || return 0
	rm -rf "$part"
	! idle || forget
}

# The last member is there only when all came before it.
finish() {
	guards
	other_hold "$id"
	open_recovery
	! reached "$rec" swapping || refuse 101 "recovery $id has gone on meanwhile"
	[ -f "$part/swarm/.requeen-complete" ] || refuse 101 "the prepared directory did not arrive whole"
	rm -f "$part/swarm/.requeen-complete"
	complete "$part/swarm"
	{ chmod 700 "$part/swarm" && sync_tree "$part/swarm" && rm -rf "$new" && mv -T "$part/swarm" "$new" &&
		rmdir "$part" && sync "${new%/*}"; } || refuse 104 "$new can't be written"
	mark staged
}

case $1 in
begin) begin "$3" ;;
unpack) unpack ;;
finish) finish ;;
*) exit 2 ;;
esac
