# The images of the sample application. It follows image_tools.sh.
begin db
copy "$pg"/bin/postgres "$pg"/bin/initdb "$pg"/bin/pg_controldata "$pg"/bin/psql "$pg"/bin/pg_basebackup "$pg"/lib/plpgsql.so "$pg"/lib/dict_snowball.so
copy "$pg"/lib/libpqwalreceiver.so # for a subscription
ln -s "$pg"/bin/psql "$root/bin/psql"
cp -rL --parents /usr/share/postgresql/15 /usr/share/zoneinfo/UTC "$root"
echo 'postgres:x:999:999::/tmp:/bin/sh' >"$root/etc/passwd"
install -d -o 999 -g 999 -m 700 "$root/var/lib/postgresql/data" "$root/var/run/postgresql"
script /start <<'END'
#!/bin/sh
# An empty volume becomes an empty database, as it does with the usual images.
set -e
export PATH=/usr/lib/postgresql/15/bin:$PATH PGDATA=/var/lib/postgresql/data
if [ ! -e $PGDATA/PG_VERSION ]; then
	initdb --no-sync --no-locale --auth-local=trust --auth-host=scram-sha-256 --pwfile=/run/secrets/shop_password
	echo 'host all all all scram-sha-256' >>$PGDATA/pg_hba.conf
fi
exec postgres -c 'listen_addresses=*' -c max_wal_size=64MB -c min_wal_size=32MB
END
finish

begin app
copy "$pg"/bin/psql
ln -s "$pg"/bin/psql "$root/bin/psql"
script /www/cgi-bin/index.cgi <<'END'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
export PGCONNECT_TIMEOUT=2 PGPASSWORD="$(cat /run/secrets/shop_password)"
echo "rows in PostgreSQL: $(psql -h db -U postgres -Atc 'select count(*) from orders' 2>&1)"
echo "uploads: $(find /uploads -type f | wc -l)"
echo "media files: $(timeout 5 wget -qO- http://media/ 2>&1)"
END
finish

begin media
script /www/cgi-bin/index.cgi <<'END'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
find /media -type f | wc -l
END
finish

begin box
finish

begin proxy
copy /usr/sbin/haproxy
finish

begin registry
copy /usr/bin/docker-registry
finish
