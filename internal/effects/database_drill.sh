# Starts a database from its copy, asks it something, and prints "requeen-answered" if it answers. It is all that
# runs in a container without a network. Arguments: KIND PROGRAM DIRECTORY.
kind=$1 program=$2
cd "$3" || exit
export PATH="${program%/*}:$PATH" HOME="$PWD"

awaits() { # COMMAND…: while the server that was started last runs, for ten minutes at most
	server=$! tries=0
	until "$@" >/dev/null 2>&1; do
		kill -0 "$server" 2>/dev/null && [ $((tries += 1)) -lt 600 ] || return
		sleep 1
	done
}
counts_keys() { case $("$cli" -s "$PWD/drill.sock" dbsize) in '' | *[!0-9]*) return 1 ;; esac; }

case $kind in
postgresql)
	rm -f postmaster.pid standby.signal
	: >>postgresql.conf # some images keep it elsewhere
	case $(echo "select 'has ' || count(*) from pg_database" | "$program" --single -D . -c ssl=off -c archive_mode=off template1) in
	*'= "has '*) ;;
	*) exit 1 ;;
	esac
	;;
mysql | mariadb)
	cli=$(command -v mariadb || command -v mysql) || exit 127
	"$program" --no-defaults --datadir="$PWD" --user="$(id -un 2>/dev/null || echo mysql)" --socket="$PWD/drill.sock" --pid-file="$PWD/drill.pid" \
		--skip-networking --skip-grant-tables &
	awaits "$cli" --no-defaults --socket="$PWD/drill.sock" -e 'select count(*) from information_schema.tables' || exit
	;;
mongodb)
	"$program" --dbpath . --nounixsocket --logpath drill.log &
	awaits grep -qi 'waiting for connections' drill.log || { tail -n 3 drill.log && exit 1; }
	;;
*)
	cli=$(command -v redis-cli || command -v valkey-cli) || exit 127
	log=no
	! [ -e appendonlydir ] && ! [ -e appendonly.aof ] || log=yes
	# Debian's is a link to another program, which goes by the name that it is called with.
	"$(command -v "$kind-server" || echo "$program")" --dir . --port 0 --unixsocket "$PWD/drill.sock" --appendonly $log &
	awaits counts_keys || exit
	;;
esac
echo requeen-answered
