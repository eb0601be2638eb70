# Images of the real programs that are no databases of other samples. It follows database_images_conda.sh. $conda has
# the packages from conda-forge.

# programs puts programs into the image without their symbols, and into its PATH.
programs() { # FILE…
	copy "$@"
	for program; do
		strip "$root$program"
		ln -sf "$program" "$root/bin/${program##*/}"
	done
	printf 'root:x:0:0::/tmp:/bin/sh\napp:x:999:999::/data:/bin/sh\n' >"$root/etc/passwd"
	printf 'root:x:0:\napp:x:999:\n' >"$root/etc/group"
	install -d -m 700 -o 999 -g 999 "$root/data"
}

image() { # NAME FILE…
	begin "$1"
	shift
	programs "$@"
	finish
}

root=/tmp/mongodb
strip "$root$conda/mongodb/bin/mongod"
finish

image etcd "$conda/real/bin/etcd" "$conda/real/bin/etcdctl"
image gitea "$conda/real/bin/gitea" /usr/bin/git /usr/bin/git-upload-pack /usr/bin/git-receive-pack /usr/bin/env /usr/bin/bash
image meilisearch "$conda/real/bin/meilisearch"
image minio "$conda/minio/bin/minio" "$conda/minio/bin/mc" /usr/bin/env # for the dynamic loader
image nginx /usr/sbin/nginx
image prometheus "$conda/real/bin/prometheus"
image traefik "$conda/traefik/bin/traefik" /usr/bin/env

begin postgres
for name in postgres initdb psql pgbench pg_basebackup pg_dump pg_restore pg_isready; do programs "$pg/bin/$name"; done
copy "$pg/lib/plpgsql.so" "$pg/lib/dict_snowball.so"
cp -rL --parents /usr/share/postgresql/15 /usr/share/zoneinfo/UTC "$root"
ln -s "$pg/bin/postgres" "$root/bin/renamed"
install -d -o 999 -g 999 "$root/var/run/postgresql"
script /start <<'END'
#!/bin/sh -e
if [ ! -e /data/PG_VERSION ]; then
	initdb --no-sync --no-locale --encoding=UTF8 --wal-segsize=1 --username=postgres /data
	echo 'host all all all trust' >>/data/pg_hba.conf
fi
exec "${1:-postgres}" -D /data -h '*'
END
finish

begin rabbitmq
erlang=$conda/real/lib/erlang rabbit=$conda/real/lib/rabbitmq
programs /usr/bin/amqp-declare-queue /usr/bin/amqp-publish /usr/bin/env /usr/bin/df
tar -cP --exclude=src --exclude=doc --exclude=examples --exclude='wx-*' --exclude='megaco-*' \
	"$erlang" "$rabbit/sbin" "$rabbit/plugins" "$rabbit/escript/rabbitmqctl" | tar -x -C "$root"
copy "$erlang"/erts-*/bin/* "$erlang"/lib/crypto-*/priv/lib/*.so
for name in rabbitmq-server rabbitmqctl; do
	script "/bin/$name" <<END
#!/bin/sh
export PATH=$erlang/bin:\$PATH RABBITMQ_MNESIA_BASE=/data/mnesia RABBITMQ_LOG_BASE=/tmp RABBITMQ_LOGS=- LANG=C.UTF-8
export ERL_MAX_PORTS=4096 ERL_FLAGS='+fnu +S 1 +sbwt none +sbwtdcpu none +sbwtdio none'
exec $rabbit/sbin/$name "\$@"
END
done
finish
