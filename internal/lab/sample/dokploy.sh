# All that a Dokploy server has, with the real Traefik and the real Compose. The panel is a stand-in that runs Compose.
# Wants: the images localhost/{box,app,db,traefik,dokploy}:1, PASSWORD, and WORKER, the hostname of the shop's database.
set -eu
project=/etc/dokploy/compose/wiki
mkdir -p /etc/dokploy/traefik/dynamic /etc/dokploy/applications/shop/files $project/code $project/files
cd /etc/dokploy
echo 'the panel' >index.html
printf '%s' "$PASSWORD" | tee $project/files/password >applications/shop/files/password

cat >traefik/traefik.yml <<'END'
global: {checkNewVersion: false, sendAnonymousUsage: false}
entryPoints: {web: {address: ":80"}}
accessLog: {filePath: /etc/dokploy/traefik/dynamic/access.log}
providers:
  docker: {exposedByDefault: false, network: dokploy-network}
  file: {directory: /etc/dokploy/traefik/dynamic, watch: true}
END
# route sends a path to a service, as the panel does for a domain.
route() { # PATH ADDRESS
	cat >"traefik/dynamic/$1.yml" <<END
http:
  routers: {$1: {rule: "PathPrefix(\`/$1\`)", middlewares: [$1], service: $1}}
  middlewares: {$1: {replacePath: {path: /}}}
  services: {$1: {loadBalancer: {servers: [{url: "http://$2"}]}}}
END
}
route panel dokploy:3000
route shop shop:8080

# build makes an image on the host, with a layer of its own.
build() { # NAME BASE
	printf 'FROM %s\nCOPY index.html /built-for-%s\n' "$2" "$1" | DOCKER_BUILDKIT=0 docker build -q -t "localhost/$1:latest" -f - .
}
build shop localhost/app:1
build wiki-app localhost/app:1
build stopped localhost/box:1

docker network create --driver overlay --attachable dokploy-network
# service makes a service on the panel's network.
service() { # NAME CONSTRAINT ARGUMENT…
	name=$1 constraint=$2
	shift 2
	docker service create -dq --no-resolve-image --name "$name" --constraint "$constraint" --endpoint-mode dnsrr --stop-signal KILL "$@"
}
docker secret create shop_password applications/shop/files/password
docker node update --label-add databases=true "$WORKER"
service dokploy node.role==manager --network dokploy-network --mount type=bind,src=/etc/dokploy,dst=/etc/dokploy \
	--mount type=bind,src=/var/run/docker.sock,dst=/var/run/docker.sock --mount src=dokploy-docker-config,dst=/root/.docker \
	localhost/dokploy:1 httpd -f -p 3000 -h /etc/dokploy
service shop-db node.labels.databases==true --network name=dokploy-network,alias=db --user 999 --secret shop_password --stop-signal INT \
	--mount src=shop-db-data,dst=/var/lib/postgresql/data localhost/db:1 /start
service shop node.role==manager --network name=dokploy-network,alias=media --mount src=shop-uploads,dst=/uploads \
	--mount type=bind,src=/etc/dokploy/applications/shop/files/password,dst=/run/secrets/shop_password \
	localhost/shop:latest sh -c 'mkdir -p /media; ls /uploads | grep -q . || mktemp -p /uploads; echo 3 >/media/index.html; httpd -p 80 -h /media; exec httpd -f -p 8080 -h /www'
docker run --rm -v stopped-data:/data localhost/stopped:latest sh -c 'echo kept >/data/index.html'
service stopped node.role==manager --network dokploy-network --replicas 0 --mount src=stopped-data,dst=/data localhost/stopped:latest httpd -f -p 80 -h /data
route stopped stopped:80

docker create --name dokploy-traefik --restart always -p 80:80 -v /var/run/docker.sock:/var/run/docker.sock \
	-v /etc/dokploy/traefik/traefik.yml:/etc/traefik/traefik.yml -v /etc/dokploy/traefik/dynamic:/etc/dokploy/traefik/dynamic localhost/traefik:1 traefik
docker network connect dokploy-network dokploy-traefik
docker start dokploy-traefik

echo "POSTGRES_PASSWORD=$PASSWORD" >$project/code/.env
cat >$project/code/docker-compose.yml <<'END'
name: wiki
x-local: &local {pull_policy: never, stop_signal: SIGKILL}
services:
  wiki-db:
    <<: *local
    image: localhost/db:1
    command: /start
    user: "999"
    stop_signal: SIGINT
    restart: unless-stopped
    environment: [POSTGRES_PASSWORD]
    volumes: [/var/lib/postgresql/data, "../files/password:/run/secrets/shop_password:ro"]
    healthcheck: {test: "psql -h /var/run/postgresql -c 'select 1'", interval: 1s, retries: 120}
    networks: {default: {ipv4_address: 172.29.8.50}}
  migration:
    <<: *local
    image: localhost/db:1
    command: [sh, -c, "PGPASSWORD=$$POSTGRES_PASSWORD psql -h wiki-db -U postgres -c 'create table if not exists orders as select generate_series(1, 1000)' && mktemp -p /uploads"]
    env_file: .env
    volumes: ["uploads:/uploads"]
    depends_on: {wiki-db: {condition: service_healthy}}
  app:
    <<: *local
    image: localhost/wiki-app:latest
    command: [sh, -c, "mkdir -p /media; echo 3 >/media/index.html; httpd -p 80 -h /media; exec httpd -f -p 8080 -h /www"]
    restart: unless-stopped
    extra_hosts: ["db:172.29.8.50", "media:127.0.0.1"]
    volumes: ["uploads:/uploads", "../files/password:/run/secrets/shop_password:ro"]
    depends_on: {migration: {condition: service_completed_successfully}}
    networks: [default, dokploy-network]
    labels:
      - traefik.enable=true
      - traefik.http.routers.wiki.rule=PathPrefix(`/wiki`)
      - traefik.http.routers.wiki.middlewares=wiki
      - traefik.http.middlewares.wiki.replacepath.path=/
      - traefik.http.services.wiki.loadbalancer.server.port=8080
volumes: {uploads: {}}
networks:
  default: {ipam: {config: [{subnet: 172.29.8.0/24}]}}
  dokploy-network: {external: true}
END
