# The clients of the applications of deploy.sh. Each NAME has three functions: ready_NAME succeeds once it serves,
# add_NAME ROUND writes one round of records, and count_NAME prints how many records it has.
set -e

inside() { # CONTAINER COMMAND…
	container=$(docker ps -qf "name=^$1")
	shift
	timeout 120 docker exec -i "$container" "$@"
}
http() { # PORT/PATH OPTION…
	url=http://127.0.0.1:$1
	shift
	curl -fsS -m 60 --noproxy '*' -H 'Content-Type: application/json' "$@" "$url"
}
occurrences() { grep -o "$1" | wc -l; }

# A migration that runs twice spoils the count.
sql() { inside shop_db /sql "$1"; }
ready_shop() { [ "$(sql 'select count(*) from migrations')" = 1 ] && inside shop_carts valkey-cli ping; }
add_shop() {
	sql "create table if not exists orders(n serial); insert into orders values $(yes '()' | head -n 700 | paste -sd,)"
	seq -f "set cart-$1-%g full" 700 | inside shop_carts valkey-cli
}
count_shop() {
	ready_shop >&2
	{ sql 'select count(*) from orders' || echo none; inside shop_carts valkey-cli dbsize; } | uniq
}

gitea() {
	route=$1
	shift
	http "3000/api/v1/$route" -u ann:sample-password "$@"
}
ready_git() { http 3000/api/healthz; }
add_git() {
	if [ "$1" = 1 ]; then
		inside git_gitea gitea admin user create --admin --username ann --password sample-password --email ann@example.org
		gitea user/repos -d '{"name": "notes", "auto_init": true}'
	fi
	gitea repos/ann/notes/issues -d '{"title": "a round"}'
	gitea "repos/ann/notes/contents/$1" -d '{"content": "bWlsaw==", "message": "a round"}'
}
count_git() { for list in issues commits; do gitea "repos/ann/notes/$list" | occurrences '"a round'; done | uniq; }

ready_chat() { inside chat-db /ask 'assert shop.migrations.count_documents({}) == 1'; }
add_chat() { inside chat-db /ask 'shop.messages.insert_many({"n": n} for n in range(300))'; }
count_chat() { ready_chat && inside chat-db /ask 'print(shop.messages.count_documents({}))'; }

declare_queue() { inside "$1" amqp-declare-queue -s 127.0.0.1 --port 5672 -d -q work; }
publish() { seq 50 | inside "$1" amqp-publish -s 127.0.0.1 --port 5672 -l -p -r work; }
messages() { inside "$1" nc 127.0.0.1 5672 -e true && inside "$1" rabbitmqctl -s list_queues messages; }
ready_mq() { declare_queue mq_broker; }
add_mq() { publish mq_broker; }
count_mq() { messages mq_broker; }
ready_jobs() { declare_queue jobs-broker; }
add_jobs() { publish jobs-broker; }
count_jobs() { messages jobs-broker; }

# Only the newest round is exposed, and only in the container. The others are history.
ready_metrics() { http 9090/-/ready; }
add_metrics() { echo "rounds{round=\"$1\"} 1" | inside metrics_prometheus tee /tmp/metrics; }
count_metrics() { http '9090/api/v1/query?query=count_over_time(rounds%5B1d%5D)' | occurrences '"round"'; }

ready_proxy() { http 8081/git/api/healthz; }
add_proxy() {
	echo "location /$1/ { proxy_pass http://metrics_prometheus:9090/; }" >"/srv/proxy/sites/$1"
	inside proxy_nginx nginx -s reload
}
count_proxy() { ready_proxy >/dev/null && for round in 1 2 3 4; do http "8081/$round/-/ready" || :; done | occurrences Ready; }

ready_router() { inside router_traefik true; }
add_router() { echo "http: {routers: {round$1: {rule: 'Host(\"round$1\")', service: metrics@swarm}}}" | inside router_traefik tee "/data/$1.yml"; }
count_router() { for round in 1 2 3 4; do http 8082/-/ready -H "Host: round$round" || :; done | occurrences Ready; }

ready_search() { http 7700/health; }
add_search() { http 7700/indexes/books/documents -d "[$(seq -s, -f "{\"id\": \"$1-%g\", \"title\": \"whale\"}" 100)]"; }
count_search() { http '7700/indexes/books/search?q=whale&limit=1000' | occurrences '"title"'; }

ready_minio() { inside minio mc mb --ignore-existing own/files; }
add_minio() { inside minio sh -c "mkdir -p /tmp/$1 && cd /tmp/$1 && seq 40 | tee \$(seq 40) && mc cp -r /tmp/$1 own/files"; }
count_minio() { inside minio sh -c 'mc find own/files | xargs -r mc cat' | occurrences 40; }

ready_etcd() { inside etcd etcdctl endpoint health; }
add_etcd() { printf '\n%s\n\n\n' "$(seq -f "put key-$1-%g value" 50)" | inside etcd etcdctl txn; }
count_etcd() { inside etcd etcdctl get --prefix key- | occurrences value; }

ready_cron() { inside cron pg_isready -q; }
add_cron() { inside cron pg_dump -Fc -f "/data/$1.dump"; }
count_cron() { ready_cron && inside cron find /data -name '*.dump' -exec pg_restore -f - {} ';' | occurrences 'dump complete'; }
