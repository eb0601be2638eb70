# An image of Valkey that starts as the official one does. It follows database_tools.sh. $conda has its packages.

begin valkey
copy "$conda/valkey/bin/valkey-server" "$conda/valkey/bin/valkey-cli"
for name in valkey redis; do
	ln -s "$conda/valkey/bin/valkey-server" "$root/bin/$name-server"
	ln -s "$conda/valkey/bin/valkey-cli" "$root/bin/$name-cli"
done
printf 'root:x:0:0::/tmp:/bin/sh\nvalkey:x:999:999::/tmp:/bin/sh\n' >"$root/etc/passwd"
printf 'root:x:0:\nvalkey:x:999:\n' >"$root/etc/group"
install -d -o 999 -g 999 "$root/data"
script /bin/docker-entrypoint.sh <<'END'
#!/bin/sh -e
case $1 in -* | *.conf) set -- valkey-server "$@" ;; esac
if [ "$1" = valkey-server ] && [ "$(id -u)" = 0 ]; then
	chown -R valkey .
	exec start-stop-daemon -S -c valkey:valkey -p /none -x "$0" -- "$@"
fi
exec "$@" $VALKEY_EXTRA_FLAGS
END
finish
