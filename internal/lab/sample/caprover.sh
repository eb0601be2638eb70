# A server as CapRover lays it out: only services, each tied to a node's ID, nested bind mounts below /captain, and a
# registry in the swarm. Wants: the images localhost/{box,app,db,proxy,registry}:1, PASSWORD, and WORKER, the
# hostname of the shop's database.
set -eu
mkdir -p /captain/generated/proxy /captain/data/registry /captain/data/letsencrypt/archive /captain/data/letsencrypt/live
cd /captain
echo 'the panel' >data/letsencrypt/archive/cert1.pem
echo '{"appDefinitions": {"shop": {}}}' >data/config-captain.json
ln -s ../archive/cert1.pem data/letsencrypt/live/index.html
cat >generated/registry.yml <<'END'
version: 0.1
storage: {filesystem: {rootdirectory: /images}}
http: {addr: ":5000"}
END
cat >generated/proxy/haproxy.cfg <<'END'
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
	panel captain-captain:3000 shop srv-captain--shop:8080 >>generated/proxy/haproxy.cfg

docker network create --driver overlay captain-overlay-network
printf '%s' "$PASSWORD" | docker secret create shop_password -
# service makes a service that is tied to a node, in the spelling of CapRover.
service() { # NAME NODE ARGUMENT…
	name=$1 id=$(docker node inspect -f '{{.ID}}' "$2")
	shift 2
	docker service create -dq --no-resolve-image --name "$name" --constraint "node.id == $id" --endpoint-mode dnsrr --stop-signal KILL "$@"
}
service captain-captain self --network captain-overlay-network --mount type=bind,src=/captain,dst=/captain \
	--mount type=bind,src=/var/run/docker.sock,dst=/var/run/docker.sock localhost/box:1 httpd -f -p 3000 -h /captain/data/letsencrypt/live
service captain-certbot self --mount type=bind,src=/captain/data/letsencrypt,dst=/etc/letsencrypt localhost/box:1 sleep 9999999
service captain-nginx self --network captain-overlay-network --publish mode=host,published=80,target=80 \
	--mount type=bind,src=/captain/generated/proxy/haproxy.cfg,dst=/etc/haproxy.cfg --mount type=bind,src=/captain/data/letsencrypt,dst=/letsencrypt \
	localhost/proxy:1 /usr/sbin/haproxy -db -f /etc/haproxy.cfg
service captain-registry self --publish mode=host,published=996,target=5000 --mount type=bind,src=/captain/data/registry,dst=/images \
	--mount type=bind,src=/captain/generated/registry.yml,dst=/config.yml localhost/registry:1 docker-registry serve /config.yml
service srv-captain--db "$WORKER" --network name=captain-overlay-network,alias=db --user 999 --secret shop_password --stop-signal INT \
	--mount src=captain--db-data,dst=/var/lib/postgresql/data localhost/db:1 /start

image=localhost:996/captain/img-captain-shop:1
docker tag localhost/app:1 $image
tries=0
until docker push -q $image; do
	[ $((tries += 1)) -lt 100 ]
	sleep 0.5
done
docker rmi localhost/app:1
service srv-captain--shop self --network name=captain-overlay-network,alias=media --secret shop_password --mount src=captain--uploads,dst=/uploads \
	--env "DATABASE_URL=postgres://shop:$PASSWORD@srv-captain--db/shop" $image sh -c 'mkdir -p /media; ls /uploads | grep -q . || mktemp -p /uploads; echo 3 >/media/index.html; httpd -p 80 -h /media; exec httpd -f -p 8080 -h /www'
