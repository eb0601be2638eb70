# Makes the images of the ordinary server on its node. Its functions are called after it, once for each image.
set -eu
stage=/var/lib/docker/lab-layer

# begin starts the layer of an application: its page, and a megabyte of its own.
begin() {
	rm -rf $stage
	mkdir -p $stage/www/cgi-bin
	head -c 500000 /dev/urandom | basenc --base16 >$stage/www/code
	script /www/cgi-bin/index.cgi <<'END'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
echo "files: $(find /srv -type f | wc -l)"
[ ! -e /rows ] || echo "rows: $(/rows count 2>&1)"
if [ "$QUERY_STRING" = checksums ]; then
	echo "checksum of the files: $(find /srv -type f | sort | xargs md5sum | md5sum)"
	[ ! -e /rows ] || echo "checksum of the rows: $(/rows list 2>&1 | md5sum)"
fi
END
}

script() {
	cat >"$stage$1"
	chmod 755 "$stage$1"
}

# A database's layer has /start, and /rows, which takes: count, list, fill NUMBER, change NIGHT.
postgres() {
	script /start <<'END'
#!/bin/sh -e
export PATH=/usr/lib/postgresql/15/bin:$PATH PGDATA=/var/lib/postgresql/15/docker
if [ ! -e $PGDATA/PG_VERSION ]; then
	initdb --no-sync --no-locale --username=postgres --auth-local=trust --auth-host=scram-sha-256 --pwfile=/run/secrets/password
	echo 'host all all all scram-sha-256' >>$PGDATA/pg_hba.conf
fi
exec postgres -c 'listen_addresses=*'
END
	script /rows <<'END'
#!/bin/sh
sql() { PGCONNECT_TIMEOUT=2 PGPASSWORD=$(cat /run/secrets/password) psql -h "$DATABASE" -U postgres -v ON_ERROR_STOP=1 -qAt "$@"; }
case $1 in
count) sql -c 'select count(*) from orders' ;;
list) sql -c 'select * from orders order by id' ;;
fill) sql -c "create table if not exists orders as select id, md5('$DATABASE' || id) as customer, repeat('item ' || id || ' ', 10) as items,
	0 as night from generate_series(1, $2) id" -c 'create unique index if not exists by_id on orders (id)' -c 'vacuum freeze analyze orders' -c checkpoint ;;
change) sql -c "update orders set night = $2 where id % 100 = $2 % 100" ;;
esac
END
}

mariadb() {
	script /start <<'END'
#!/bin/sh -e
options='--datadir=/var/lib/mysql --user=mysql --innodb-log-file-size=8M --skip-name-resolve'
if [ ! -d /var/lib/mysql/mysql ]; then
	mariadb-install-db --basedir=/usr --force $options
	password=$(cat /run/secrets/password)
	printf '%s;\n' 'create database shop' 'flush privileges' "alter user root@localhost identified by '$password'" \
		"grant all on shop.* to shop identified by '$password'" | mariadbd $options --bootstrap
fi
exec mariadbd $options
END
	script /rows <<'END'
#!/bin/sh
sql() { MYSQL_PWD=$(cat /run/secrets/password) mariadb --connect-timeout=2 -h "$DATABASE" -ushop -Ne "$1" shop; }
case $1 in
count) sql 'select count(*) from orders' ;;
list) sql 'select * from orders order by id' ;;
fill) sql "create table if not exists orders (primary key (id)) select seq as id, md5(seq) as customer,
	cast(repeat(concat('item ', seq, ' '), 10) as char(200)) as items, 0 as night from seq_1_to_$2" ;;
change) sql "update orders set night = $2 where id % 100 = $2 % 100" ;;
esac
END
}

redis() {
	script /start <<'END'
#!/bin/sh
exec redis-server --dir /data --requirepass "$(cat /run/secrets/password)"
END
	script /rows <<'END'
#!/bin/sh
ask() { REDISCLI_AUTH=$(cat /run/secrets/password) timeout 60 redis-cli -e -h "$DATABASE" "$@"; }
case $1 in
count) ask llen orders ;;
list) ask lrange orders 0 -1 ;;
fill) ask eval "for id = redis.call('llen', 'orders') + 1, $2 do redis.call('rpush', 'orders', redis.sha1hex(id)) end" 0 ;;
change) ask eval "for id = $2 % 100, redis.call('llen', 'orders') - 1, 100 do redis.call('lset', 'orders', id, 'night $2') end" 0 ;;
esac
END
}

# finish adds the layer to a base. A further archive of programs goes below it, in the same layer.
finish() { # BASE IMAGE [ARCHIVE]
	container=$(docker create --network none "$1" /bin/sh)
	[ $# -lt 3 ] || docker cp - "$container:/" <"$3"
	docker cp $stage/. "$container:/"
	docker commit "$container" "$2"
	docker rm "$container"
	rm -rf $stage
}
