# Images of the databases that Debian has. It follows database_tools.sh.

begin postgres
copy "$pg"/bin/postgres "$pg"/bin/initdb "$pg"/bin/pg_controldata "$pg"/bin/psql "$pg"/bin/pg_basebackup "$pg"/bin/pg_dump "$pg"/bin/pg_dumpall "$pg"/bin/pg_restore "$pg"/lib/plpgsql.so "$pg"/lib/dict_snowball.so
copy "$pg"/bin/pgbench "$pg"/bin/pg_amcheck "$pg"/bin/pg_waldump "$pg"/lib/amcheck.so
for tool in psql pg_dump pg_dumpall pg_restore; do ln -s "$pg"/bin/$tool "$root/bin/$tool"; done
cp -rL --parents /usr/share/postgresql/15 /usr/share/zoneinfo/UTC "$root"
printf 'root:x:0:0::/tmp:/bin/sh\npostgres:x:999:999::/tmp:/bin/sh\n' >"$root/etc/passwd"
printf 'root:x:0:\npostgres:x:999:\n' >"$root/etc/group"
install -d -o 999 -g 999 "$root/var/lib/postgresql" "$root/var/run/postgresql"
script /start <<'END'
#!/bin/sh -e
# The volume is above the data directory, as from PostgreSQL 18 on.
export PATH=/usr/lib/postgresql/15/bin:$PATH PGDATA=/var/lib/postgresql/15/docker
[ "$(id -u)" != 0 ] || exec start-stop-daemon -S -c postgres:postgres -p /none -x /start
if [ ! -e $PGDATA/PG_VERSION ]; then
	initdb --no-sync --no-locale --username="$POSTGRES_USER" --auth=scram-sha-256 --pwfile="$POSTGRES_PASSWORD_FILE"
	echo 'create table a(n serial, t text); create table b(n serial)' | postgres --single postgres
fi
exec postgres
END
script /tool <<'END'
#!/bin/sh
PATH=/usr/lib/postgresql/15/bin:$PATH PGUSER=$POSTGRES_USER PGDATABASE=postgres PGPASSWORD=$(cat /run/secrets/password) exec env "$@"
END
script /sql <<'END'
#!/bin/sh
exec /tool psql -qAtc "$1"
END
writer <<'END'
once() { /sql "begin; insert into a(t) values (repeat('x', 900)); insert into b default values; commit; select count(*) from b"; }
END
script /check <<'END'
#!/bin/sh
exec /sql "select (select count(*) from a) || ' ' || (select count(*) from b)"
END
finish

begin mariadb
copy /usr/sbin/mariadbd /usr/bin/mariadb /usr/bin/mariadb-dump /usr/bin/mariadb-backup /usr/bin/mariadb-install-db /usr/bin/my_print_defaults /usr/bin/resolveip
cp -rL --parents /usr/share/mysql "$root"
relational mariadb
script /start <<'END'
#!/bin/sh -e
options='--datadir=/var/lib/mysql --user=mysql --innodb-log-file-size=8M'
if [ ! -d /var/lib/mysql/mysql ]; then
	mariadb-install-db --basedir=/usr --force $options
	printf '%s;\n' 'create database shop' 'create table shop.a(n serial, t text)' 'create table shop.b(n serial)' 'flush privileges' \
		"alter user root@localhost identified by '$(cat "$MARIADB_ROOT_PASSWORD_FILE")'" | mariadbd $options --bootstrap
fi
exec mariadbd $options
END
finish

begin redis
copy /usr/bin/redis-server /usr/bin/redis-cli
keyvalue redis-cli
finish

begin sqlite
copy /usr/bin/sqlite3
script /start <<'END'
#!/bin/sh -e
mkdir -p /data/app
sqlite3 /data/app/main.db 'pragma journal_mode=wal; create table if not exists a(t); create table if not exists b(t)'
exec sleep 9999999
END
writer <<'END'
once() { sqlite3 -cmd '.timeout 60000' /data/app/main.db 'begin; insert into a values (randomblob(90000)); insert into b values (1); commit; select count(*) from b'; }
END
script /check <<'END'
#!/bin/sh
[ "$(sqlite3 /data/app/main.db 'pragma integrity_check')" = ok ] &&
	exec sqlite3 -cmd '.timeout 60000' /data/app/main.db "select (select count(*) from a) || ' ' || (select count(*) from b)"
END
finish
