version: "3.8"
x-valkey: &valkey
  image: localhost/usual/valkey:1
  deploy: &place {endpoint_mode: dnsrr} # virtual addresses need IPVS, which a lab's kernel may lack
services:
  caprover:
    <<: *valkey
    environment: {VALKEY_EXTRA_FLAGS: --requirepass from-flags}
    volumes: ["caprover:/data"]
  secret:
    <<: *valkey
    command: sh -c 'export P=$$(cat /run/secrets/password) && exec redis-server --requirepass "$$P"'
    secrets: [password]
    volumes: ["secret:/data"]
  relative:
    <<: *valkey
    working_dir: /tmp
    command: sh -c 'printf "dir /data\nrequirepass from-file\n" >redis.conf && exec redis-server redis.conf'
    volumes: ["relative:/data"]
  socket:
    <<: *valkey
    command: --port 0 --unixsocket /tmp/valkey.sock
    volumes: ["socket:/data"]
  bound:
    <<: *valkey
    command: sh -c 'exec valkey-server --bind $$(hostname -i) --port 7000 --protected-mode no'
    volumes: ["bound:/data"]
  cache:
    <<: *valkey
    command: [--save, ""]
    volumes: ["cache:/data"]
  sentinel:
    <<: *valkey
    command: sh -c 'touch s.conf && exec redis-server s.conf --sentinel'
    volumes: ["sentinel:/data"]
  postgres:
    image: localhost/usual/postgres:1
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: ["postgres:/var/lib/postgresql"]
    deploy: *place
  mariadb: # as with a random password of root
    image: localhost/usual/mariadb:1
    command: env MARIADB_ROOT_PASSWORD_FILE=/run/secrets/password /start
    secrets: [password]
    volumes: ["mariadb:/var/lib/mysql"]
    deploy: *place
  broker:
    image: localhost/usual/rabbitmq:1
    volumes: ["broker:/var/lib/rabbitmq"]
    deploy: *place
  named:
    image: localhost/usual/rabbitmq:1
    hostname: named
    volumes: ["named:/var/lib/rabbitmq"]
    deploy: *place
secrets:
  password: {external: true, name: databases_password}
volumes: {caprover: {}, secret: {}, relative: {}, socket: {}, bound: {}, cache: {}, sentinel: {}, postgres: {}, mariadb: {}, broker: {}, named: {}}
