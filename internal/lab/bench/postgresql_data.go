package main

import (
	"context"
	"fmt"
	"strings"
)

const (
	indexedRow = 235 // bytes that a row takes on the disk, with its index
	inPostgres = "docker exec -i $(docker ps -q --filter label=com.docker.swarm.service.name=data_postgres)"

	postgresSource = "volume.data_postgres"
	postgresVolume = "/var/lib/docker/volumes/data_postgres/_data"
	postgresData   = postgresVolume + "/15/docker"
	startService   = "docker service scale -d data_postgres=1"
	stopService    = "docker service scale -d data_postgres=0" + awaitStopped
)

// deployPostgres replaces the lab's services by PostgreSQL.
func (s *swarm) deployPostgres(ctx context.Context) error {
	if _, err := s.lab.DeployDatabases(ctx, func(line string) { s.say("  %s", line) }); err != nil {
		return err
	}
	if err := s.onHost(ctx, "docker service rm data_mariadb data_redis data_queue data_sqlite"); err != nil {
		return err
	}
	return s.startPostgres(ctx, startService, serviceSQL)
}

// startPostgres runs the command that starts a server, and waits until that accepts writes.
func (s *swarm) startPostgres(ctx context.Context, command string, sql func(string) string) error {
	if err := s.onHost(ctx, command); err != nil {
		return err
	}
	return s.eventually(ctx, backIn, "PostgreSQL", func() bool {
		out, err := s.lab.Run(ctx, "m1", sql("select pg_is_in_recovery()"))
		return err == nil && strings.TrimSpace(out) == "f"
	})
}

// serviceSQL returns the command that runs a query in the service.
func serviceSQL(query string) string { return fmt.Sprintf("%s /sql %q </dev/null", inPostgres, query) }

// selectOrders returns a query that generates rows.
func selectOrders(first, last int) string {
	return fmt.Sprintf("select id, md5(id::text) as customer, repeat('item ' || id || ' ', 10) as items "+
		"from (select generate_series(%d, %d) as id) ids", first, last)
}

// fillOrders replaces the table with one of so many rows, and returns the database's size in words.
func (s *swarm) fillOrders(ctx context.Context, rows int) (string, error) {
	s.say("writing %d rows", rows)
	size, err := s.lab.Run(ctx, "m1", inPostgres+fmt.Sprintf(` /tool psql -qAt -c 'drop table if exists orders' -c "create table orders as
%s" -c 'alter table orders add primary key (id)' \
-c 'vacuum freeze analyze orders' -c checkpoint -c "select pg_database_size('postgres') / 1000000"`, selectOrders(1, rows)))
	return strings.TrimSpace(size) + " MB", err
}
