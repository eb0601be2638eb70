# What a good administrator does without requeen, on the server itself.
# Wants: RESTIC_REPOSITORY and its credentials; DATABASES, as words VOLUME:KIND, where the service has its volume's name.
set -eux
export RESTIC_PASSWORD=bench
stage=/var/backups/night
volumes=/var/lib/docker/volumes

# Each of these writes a tar archive of a running database's files.
copy_postgres() {
	docker exec "$1" /usr/lib/postgresql/15/bin/pg_basebackup -U postgres -D - -F tar -X fetch -c fast
}

copy_mariadb() {
	docker exec "$1" sh -ec 'cd /var/tmp; rm -rf copy; export MYSQL_PWD="$(cat /run/secrets/password)"
		mariadb-backup --backup --user=root --target-dir=copy 2>log && mariadb-backup --prepare --target-dir=copy 2>log || { cat log >&2; exit 1; }
		tar -cC copy .; rm -r copy'
}

copy_redis() {
	docker exec "$1" sh -ec 'REDISCLI_AUTH=$(cat /run/secrets/password) redis-cli -e save >&2; tar -cC /data .'
}

save_images() {
	docker service ls --format '{{.Image}}' | sort -u | xargs docker save
}

night() {
	mkdir -p $stage
	for database in $DATABASES; do
		name=${database%:*}
		"copy_${database#*:}" "$(docker ps -q --filter "label=com.docker.swarm.service.name=$name")" >"$stage/$name.tar"
	done
	save_images >$stage/images.tar
	tar -cSf $stage/swarm.tar -C /var/lib/docker swarm
	restic backup --exclude "$volumes/*_db" $volumes/*/ /srv $stage
}

# recover brings back all but the swarm. In the other order the services would start on empty volumes.
recover() {
	restic restore latest --target /
	docker load -q -i $stage/images.tar
	for database in $DATABASES; do
		name=${database%:*}
		data=$volumes/$name/_data
		[ "${database#*:}" != postgres ] || data=$data/15/docker
		mkdir -p "$data"
		tar -xf "$stage/$name.tar" --numeric-owner -C "$data"
		chown 999:999 "$data"
		chmod 700 "$data"
	done
}

# restore_swarm follows Docker's guide, but starts the engine outside its swarm. A cluster that is forced on an
# active engine may reject all tasks with an overlay network.
restore_swarm() { # ADDRESS
	systemctl stop docker.socket docker.service
	rm -rf /var/lib/docker/swarm
	tar -xf $stage/swarm.tar -C /var/lib/docker
	rm /var/lib/docker/swarm/docker-state.json /var/lib/docker/swarm/state.json # both have the old address
	systemctl start docker.socket docker.service
	docker swarm init --force-new-cluster --advertise-addr "$1" >/dev/null
}
