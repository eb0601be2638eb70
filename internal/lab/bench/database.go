package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const (
	databaseBytes = 2_000_000_000
	indexedRow    = 235 // bytes that a row takes on the disk, with its index
	inPostgres    = "docker exec -i $(docker ps -q --filter name=data_postgres.)"
)

// databaseWay is one way to back up or to restore, with what it took in each round.
type databaseWay struct {
	what  string
	run   func() error
	times []float64
}

// database measures the backup and the restore of PostgreSQL, by requeen and by its dump in turn.
func (b *bench) database(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionDatabase) {
		return nil
	}
	b.machine = thisMachine()
	s, err := b.upWith(ctx, lab.Options{Name: labDatabase, Managers: 1})
	if s != nil {
		defer s.down()
	}
	if err != nil {
		return err
	}
	rows := databaseBytes / indexedRow
	if b.bytes > 0 {
		rows = int(b.bytes / indexedRow)
	}
	size, err := s.fillPostgres(ctx, rows)
	if err != nil {
		return err
	}
	dir, err := s.configure("database", withoutImages)
	if err != nil {
		return err
	}
	var memory, limit []float64
	var backup, restore ended
	// counted ends a restore: its last row has to be there.
	counted := func(database string) error {
		query := fmt.Sprintf(`%s /tool psql -d %s -Atc 'select id from orders where id = %d' | grep -q .`, inPostgres, database, rows)
		return s.eventually(ctx, time.Hour, "the last row", func() bool { _, err := s.lab.Run(ctx, "m1", query); return err == nil })
	}
	ways := []*databaseWay{
		{what: "backup by requeen", run: func() error {
			e, err := s.requeen(ctx, dir, nil, "apply", "-auto-approve", "-verbose", "-backup")
			if err == nil && e.memory == 0 {
				err = fmt.Errorf("its memory can't be told from the %s of this program", megabytes(ownPeak()))
			}
			backup, memory, limit = e, append(memory, float64(e.memory)), append(limit, archiveLimit)
			return err
		}},
		{what: "backup by hand", run: func() error {
			return s.script(ctx, dir, "on m1 '"+inPostgres+" /tool pg_dump -Fc -Z0 postgres' </dev/null | zstd -qf -o dump.zst; sync dump.zst")
		}},
		{what: "restore by requeen", run: func() error {
			if restore, err = s.requeen(ctx, dir, nil, "apply", "-auto-approve", "-verbose", "-approve=RQ135", "-restore=latest", "-only=database.data_postgres"); err != nil {
				return err
			}
			return counted("postgres")
		}},
		{what: "restore by hand", run: func() error {
			if err := s.script(ctx, dir, "on m1 '"+inPostgres+" /sql \"create database again\"' </dev/null\nzstd -dc dump.zst | on m1 '"+inPostgres+" /tool pg_restore -d again'"); err != nil {
				return err
			}
			return counted("again")
		}},
	}
	if err := s.inTurn(ctx, ways); err != nil {
		return err
	}
	notes := []string{fmt.Sprintf("The database had %s in %d rows.", size, rows)}
	section := s.section(sectionDatabase, s.engine, notes, []Row{
		{What: "backup", Ours: Series{"requeen", "s", ways[0].times}, Other: Series{"pg_dump and zstd", "s", ways[1].times}, Aim: &Bound{Max: 1}},
		{What: "restore", Ours: Series{"requeen", "s", ways[2].times}, Other: Series{"pg_restore", "s", ways[3].times}},
		{What: "peak resident memory of a backup", Ours: Series{"requeen", "bytes", memory}, Other: Series{"what it may take for any size", "bytes", limit}, Bound: &Bound{Max: 1}},
	})
	section.Details = []string{backup.profile("backup"), restore.profile("restore")}
	return keep(section)
}

var stepDone = regexp.MustCompile(`(?m)^\[\d+/\d+\] (\S+) .*done after ([\d.]+ s)`)

// profile says where the time of a run has gone.
func (e ended) profile(what string) string {
	var steps []string
	for _, step := range stepDone.FindAllStringSubmatch(e.said, -1) {
		steps = append(steps, step[1]+" "+step[2])
	}
	return fmt.Sprintf("The last %s took %.1f s, with the steps %s. requeen and its ssh used %.1f s of processor time.", what, e.took.Seconds(), strings.Join(steps, ", "), e.cpu.Seconds())
}

// inTurn runs both backups and then both restores in each round, in changing order.
func (s *swarm) inTurn(ctx context.Context, ways []*databaseWay) error {
	const tidy = inPostgres + " /sql 'drop database if exists again' </dev/null && rm -rf /var/lib/docker/volumes/data_postgres/_data.requeen-* && sync"
	rounds := s.rounds(3)
	for round := range rounds {
		for turn := range ways {
			way := ways[turn^round%2]
			if _, err := s.lab.Run(ctx, "m1", tidy); err != nil {
				return err
			}
			begin := time.Now()
			if err := way.run(); err != nil {
				return fmt.Errorf("database, round %d, %s: %w", round+1, way.what, err)
			}
			way.times = append(way.times, rounded(time.Since(begin).Seconds()))
			s.say("database, round %d of %d, %s: %.1f s", round+1, rounds, way.what, time.Since(begin).Seconds())
		}
	}
	return nil
}

// fillPostgres leaves PostgreSQL alone of the lab's databases, gives it rows, and returns its size in words.
func (s *swarm) fillPostgres(ctx context.Context, rows int) (string, error) {
	if _, err := s.lab.DeployDatabases(ctx, func(line string) { s.say("  %s", line) }); err != nil {
		return "", err
	}
	if _, err := s.lab.Run(ctx, "m1", "docker service rm data_mariadb data_redis data_queue data_sqlite"); err != nil {
		return "", err
	}
	if err := s.eventually(ctx, bootedIn, "PostgreSQL", func() bool { _, err := s.lab.Run(ctx, "m1", inPostgres+" /check"); return err == nil }); err != nil {
		return "", err
	}
	s.say("writing %d rows", rows)
	size, err := s.lab.Run(ctx, "m1", inPostgres+fmt.Sprintf(` /tool psql -qAt -c "create table orders as
select id, md5(id::text) as customer, repeat('item ' || id || ' ', 10) as items from generate_series(1, %d) id" -c 'alter table orders add primary key (id)' \
-c 'vacuum freeze analyze orders' -c checkpoint -c "select pg_database_size('postgres') / 1000000"`, rows))
	return strings.TrimSpace(size) + " MB", err
}
