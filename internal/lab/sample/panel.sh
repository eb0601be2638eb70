# A server as Dokploy lays it out: services beside containers outside the swarm, and one of those as the proxy.
# Wants: the images localhost/box:1, localhost/proxy:1, localhost/wiki-app:1 and localhost/wiki-db:15, and PASSWORD.
set -eu
project=/etc/dokploy/compose/wiki
mkdir -p /etc/dokploy/proxy $project/code $project/files
cat >/etc/dokploy/proxy/haproxy.cfg <<'END'
global
	maxconn 100
defaults
	mode http
	timeout connect 2s
	timeout client 30s
	timeout server 30s
resolvers engine
	nameserver engine 127.0.0.11:53
	hold valid 1s
frontend sites
	bind :80
	use_backend %[path,word(1,/)]
END
printf 'backend %s\n\thttp-request set-path /\n\tserver site %s resolvers engine resolve-prefer ipv4 init-addr none\n' \
	panel panel:3000 wiki wiki-app-1:8080 notes notes:80 >>/etc/dokploy/proxy/haproxy.cfg
echo 'the panel' >/etc/dokploy/index.html
printf '%s' "$PASSWORD" >$project/files/password
echo 'services: {}' >$project/code/compose.yml

docker network create --driver overlay --attachable dokploy-network
docker service create -dq --no-resolve-image --name panel --network dokploy-network --endpoint-mode dnsrr --constraint node.role==manager --stop-signal KILL \
	--mount type=bind,src=/etc/dokploy,dst=/etc/dokploy localhost/box:1 httpd -f -p 3000 -h /etc/dokploy
docker create --name proxy --restart always -p 80:80 --stop-signal KILL -v /etc/dokploy/proxy/haproxy.cfg:/etc/haproxy.cfg localhost/proxy:1 /usr/sbin/haproxy -db -f /etc/haproxy.cfg
docker network connect dokploy-network proxy
docker start proxy

# compose runs a container with the labels that Docker Compose gives it.
compose() { # SERVICE DEPENDS_ON ARGUMENT…
	service=$1 depends_on=$2
	shift 2
	docker run -d --name "wiki-$service-1" -l com.docker.compose.project=wiki -l "com.docker.compose.service=$service" -l "com.docker.compose.depends_on=$depends_on" \
		-l com.docker.compose.project.working_dir=$project/code -l com.docker.compose.project.config_files=$project/code/compose.yml "$@"
}
docker network create --subnet 172.29.7.0/24 --label com.docker.compose.project=wiki wiki_default
secret=$project/files/password:/run/secrets/shop_password:ro
# The database is in an anonymous volume, and takes a while to start.
compose db '' --restart unless-stopped --network wiki_default --network-alias db --ip 172.29.7.50 --stop-signal INT -v /var/lib/postgresql/data -v $secret \
	-e "POSTGRES_PASSWORD=$PASSWORD" --user 999 --health-cmd "psql -h /var/run/postgresql -c 'select 1'" --health-interval 1s localhost/wiki-db:15 sh -c 'sleep 1; exec /start'
until [ "$(docker inspect -f '{{.State.Health.Status}}' wiki-db-1)" = healthy ]; do sleep 0.2; done
docker exec wiki-db-1 psql -c 'create table orders as select id from generate_series(1, 1000) id'
compose migration db:service_healthy:false --network wiki_default -v wiki_uploads:/uploads localhost/box:1 mktemp /uploads/migrated.XXXXXX
docker wait wiki-migration-1
# It ends for good if its database does not answer yet.
# shellcheck disable=SC2016 # the container's shell expands it
compose app db:service_healthy:false,migration:service_completed_successfully:false --network wiki_default --network-alias media --stop-signal KILL \
	-v wiki_uploads:/uploads -v $secret localhost/wiki-app:1 \
	sh -ec 'PGPASSWORD=$(cat /run/secrets/shop_password) psql -h db -U postgres -c "select 1"; exec httpd -f -p 8080 -h /www'
docker network connect dokploy-network wiki-app-1
compose media app:service_started:false --restart unless-stopped --network "container:$(docker inspect -f '{{.Id}}' wiki-app-1)" --stop-signal KILL \
	localhost/box:1 sh -c 'echo 3 >/www/index.html; exec httpd -f -p 80 -h /www'

docker run -d --rm --name passing --stop-signal KILL -v /scratch localhost/box:1 sleep 9999999
