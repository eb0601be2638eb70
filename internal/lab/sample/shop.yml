version: "3.8"
services:
  db:
    image: localhost/shop-db:15
    command: /start
    user: "999:999"
    stop_signal: SIGINT
    secrets: [shop_password]
    volumes: ["pgdata:/var/lib/postgresql/data"]
    deploy:
      endpoint_mode: dnsrr # virtual addresses need IPVS, which a lab's kernel may lack
      placement: {constraints: ["${DB_PLACE}"]}
  app:
    image: localhost/shop-app:1
    command: httpd -f -p 8080 -h /www
    stop_signal: SIGKILL
    secrets: [shop_password]
    volumes: ["uploads:/uploads"]
    ports: [{target: 8080, published: 8080, mode: host}]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: ["${FRONT_PLACE}"]}
  traefik:
    image: localhost/box:1
    command: httpd -f -p 80 -h /etc/traefik
    stop_signal: SIGKILL
    volumes: ["/etc/traefik:/etc/traefik"]
    ports: [{target: 80, published: 80, mode: host}]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: ["${FRONT_PLACE}"]}
  media:
    image: ${MEDIA_IMAGE}
    command: httpd -f -p 80 -h /www
    stop_signal: SIGKILL
    volumes: ["media:/media"]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: ["${MEDIA_PLACE}"]}
secrets:
  shop_password: {external: true}
volumes:
  pgdata:
  uploads:
  media:
    driver_opts: {type: none, o: bind, device: /srv/media}
