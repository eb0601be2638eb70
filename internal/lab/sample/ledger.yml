version: "3.8"
services:
  db:
    image: localhost/ledger-db:15
    # An empty volume becomes an empty database that accepts writes, as it does with the usual images.
    command:
      - sh
      - -ec
      - |
        if [ ! -e $$PGDATA/PG_VERSION ]; then
          initdb --no-sync --no-locale --auth=trust
          echo 'host all all all trust' >>$$PGDATA/pg_hba.conf
          echo 'create table entries(n bigint primary key)' | postgres --single postgres
        fi
        exec postgres -c 'listen_addresses=*'
    environment: {PATH: "/usr/lib/postgresql/15/bin:/bin", PGDATA: /var/lib/postgresql/data}
    user: "999:999"
    stop_signal: SIGINT
    dns: 127.0.0.1
    volumes: ["pgdata:/var/lib/postgresql/data"]
    ports: [{target: 5432, published: 5432, mode: host}]
    deploy:
      endpoint_mode: dnsrr # virtual addresses need IPVS, which a lab's kernel may lack
      placement: {constraints: ["${DB_PLACE}"]} # only for the first start
  web:
    image: localhost/lab-web:1
    command: /web
    dns: 127.0.0.1
    ports: [{target: 8080, published: 8080, mode: host}]
    deploy:
      replicas: 2
      endpoint_mode: dnsrr
volumes:
  pgdata:
