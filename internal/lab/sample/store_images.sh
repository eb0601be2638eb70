# Images without programs of the lab's own. It follows image_tools.sh.

begin postgres
copy "$pg"/bin/postgres "$pg"/bin/initdb "$pg"/bin/pg_controldata "$pg"/bin/psql "$pg"/bin/pg_basebackup "$pg"/lib/plpgsql.so "$pg"/lib/dict_snowball.so "$pg"/lib/libpqwalreceiver.so
cp -rL --parents /usr/share/postgresql/15 /usr/share/zoneinfo/UTC "$root"
printf 'root:x:0:0::/tmp:/bin/sh\npostgres:x:999:999::/tmp:/bin/sh\n' >"$root/etc/passwd"
install -d -o 999 -g 999 "$root/var/lib/postgresql" "$root/var/run/postgresql"
finish

begin sqlite
copy /usr/bin/sqlite3
finish

begin mosquitto
copy /usr/sbin/mosquitto /usr/bin/mosquitto_pub /usr/bin/mosquitto_sub
printf 'root:x:0:0::/tmp:/bin/sh\nmosquitto:x:1883:1883::/tmp:/bin/sh\n' >"$root/etc/passwd"
install -d -o 1883 -g 1883 "$root/data"
printf 'persistence true\npersistence_location /data/\nlistener 1883 127.0.0.1\nallow_anonymous true\n' >"$root/etc/mosquitto.conf"
finish
