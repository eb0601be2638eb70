# Deploys the twelve applications of TestRealPrograms. Services use dnsrr and ports of the host, since a lab's kernel may lack IPVS.
set -e

stack() { # NAME, with its file on standard input
	{ echo 'version: "3.8"' && cat; } | docker stack deploy --resolve-image never -c - "$1"
}
project() { # NAME, with its file on standard input
	mkdir -p "/srv/$1"
	cat >"/srv/$1/compose.yml"
	(cd "/srv/$1" && docker-compose up -d)
}
service() { # NAME ARGUMENT…
	docker service create -qd --no-resolve-image --endpoint-mode dnsrr --mount "src=$1,dst=/data" --name "$@"
}

mkdir -p /srv/chat /srv/git /srv/proxy/sites /srv/metrics
printf sample-password | tee /srv/chat/password | docker secret create password -
docker network create -d overlay --attachable edge

stack shop <<'END'
services:
  db:
    image: localhost/mysql:1
    command: /start
    environment: {MYSQL_ROOT_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: ["db:/var/lib/mysql", "socket:/run/mysqld"]
    deploy: {endpoint_mode: dnsrr}
  carts:
    image: localhost/valkey:1
    command: valkey-server --dir /data
    user: "999"
    volumes: ["carts:/data"]
    deploy: {endpoint_mode: dnsrr}
  migrate:
    image: localhost/mysql:1
    command: [sh, -c, "until /sql 'create table if not exists migrations(n serial); insert into migrations values ()'; do sleep 3; done"]
    secrets: [password]
    volumes: ["socket:/run/mysqld"]
    deploy: {endpoint_mode: dnsrr, restart_policy: {condition: on-failure}}
secrets: {password: {external: true}}
volumes: {db: {}, carts: {}, socket: {}}
END

cat >/srv/git/app.ini <<'END'
[database]
DB_TYPE = postgres
HOST = git_db
NAME = postgres
USER = postgres
[security]
INSTALL_LOCK = true
[server]
DISABLE_SSH = true
[cron.update_checker]
ENABLED = false
END
stack git <<'END'
services:
  gitea:
    image: localhost/gitea:1
    command: [sh, -c, "mkdir -p /data/custom/conf; cp -n /app.ini /data/custom/conf; exec gitea web"]
    user: app
    environment: {GITEA_WORK_DIR: /data, USER: app}
    volumes: ["data:/data", "/srv/git/app.ini:/app.ini:ro"]
    networks: [default, edge]
    ports: [{target: 3000, published: 3000, mode: host}]
    deploy: {endpoint_mode: dnsrr}
  db:
    image: localhost/postgres:1
    command: /start
    user: app
    stop_signal: SIGINT
    volumes: ["db:/data"]
    deploy: {endpoint_mode: dnsrr}
networks: {edge: {external: true}}
volumes: {data: {}, db: {}}
END

project chat <<'END'
services:
  db:
    image: localhost/mongodb:1
    command: /start
    restart: unless-stopped
    environment: {MONGO_INITDB_ROOT_USERNAME: root, MONGO_INITDB_ROOT_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: ["db:/data/db"]
  migrate:
    image: localhost/mongodb:1
    command: [/ask, "pymongo.MongoClient('db', username='root', password=open('/run/secrets/password').read(), serverSelectionTimeoutMS=600000).shop.migrations.insert_one({})"]
    secrets: [password]
    volumes: [/data/configdb]
    depends_on: [db]
secrets: {password: {file: password}}
volumes: {db: {}}
END

stack mq <<'END'
services:
  broker:
    image: localhost/rabbitmq:1
    command: rabbitmq-server
    user: app
    hostname: "{{.Node.Hostname}}"
    volumes: ["data:/data"]
    deploy: {endpoint_mode: dnsrr}
volumes: {data: {}}
END

project jobs <<'END'
services:
  broker:
    image: localhost/rabbitmq:1
    command: rabbitmq-server
    user: app
    restart: unless-stopped
    volumes: ["data:/data"]
volumes: {data: {}}
END

echo 'scrape_configs: [{job_name: rounds, scrape_interval: 5s, static_configs: [{targets: ["127.0.0.1:8000"]}]}]' >/srv/metrics/prometheus.yml
stack metrics <<'END'
services:
  prometheus:
    image: localhost/prometheus:1
    command: [sh, -c, "httpd -p 8000 -h /tmp; exec prometheus --config.file=/prometheus.yml --storage.tsdb.path=/data"]
    user: app
    configs: [{source: scrape, target: /prometheus.yml}]
    volumes: ["data:/data"]
    networks: [edge]
    ports: [{target: 9090, published: 9090, mode: host}]
    deploy:
      endpoint_mode: dnsrr
      labels: {traefik.enable: "true", traefik.http.services.metrics.loadbalancer.server.port: "9090"}
configs: {scrape: {file: /srv/metrics/prometheus.yml}}
networks: {edge: {external: true}}
volumes: {data: {}}
END

cat >/srv/proxy/nginx.conf <<'END'
user app;
daemon off;
pid /tmp/pid;
events {}
http {
  access_log off;
  server {
    include sites/*;
    location /git/ { proxy_pass http://git_gitea:3000/; }
  }
}
END
stack proxy <<'END'
services:
  nginx:
    image: localhost/nginx:1
    command: [sh, -c, "mkdir -p /var/lib/nginx; exec nginx"]
    volumes: ["/srv/proxy:/etc/nginx:ro"]
    networks: [edge]
    ports: [{target: 80, published: 8081, mode: host}]
    deploy: {endpoint_mode: dnsrr}
networks: {edge: {external: true}}
END

stack router <<'END'
services:
  traefik:
    image: localhost/traefik:1
    command: traefik --global.checknewversion=false --providers.swarm.exposedbydefault=false --providers.file.directory=/data
    volumes: ["routes:/data", "/var/run/docker.sock:/var/run/docker.sock:ro"]
    networks: [edge]
    ports: [{target: 80, published: 8082, mode: host}]
    deploy: {endpoint_mode: dnsrr}
networks: {edge: {external: true}}
volumes: {routes: {}}
END

project search <<'END'
services:
  meilisearch:
    image: localhost/meilisearch:1
    command: meilisearch --no-analytics --http-addr 0.0.0.0:7700
    working_dir: /data
    restart: unless-stopped
    stop_signal: SIGINT
    healthcheck: {test: "wget -qO- http://127.0.0.1:7700/health", interval: 20s}
    volumes: ["./data:/data"]
    ports: ["7700:7700"]
END

service minio -u app -e MINIO_UPDATE=off -e MINIO_ROOT_USER=sample -e MINIO_ROOT_PASSWORD=sample-password -e HOME=/tmp \
	-e MC_HOST_own=http://sample:sample-password@127.0.0.1:9000 localhost/minio:1 minio server /data
service etcd -u app localhost/etcd:1 etcd --data-dir /data
service cron --network git_default --stop-signal KILL -e PGHOST=git_db -e PGUSER=postgres localhost/postgres:1 \
	sh -c 'echo "*/10 * * * * pg_dump -Fc -f /data/latest" >/www/root; exec crond -f -c /www'
