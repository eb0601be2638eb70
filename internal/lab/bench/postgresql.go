package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

const (
	databaseBytes    = 3_000_000_000
	changedRows      = 20_000
	pgBackRestMargin = 3 // seconds that a next backup may take longer
	byPgBackRest     = "pgBackRest"
)

// postgresRun is a database of one size, with its repository.
type postgresRun struct {
	*swarm
	size    int64
	rows    int
	config  string // directory
	hasPeer bool   // pgBackRest backs up a copy of the database
}

// postgresFigures have one value for each backup.
type postgresFigures struct {
	ours, peer            []float64 // seconds
	hostMemory, ownMemory []float64 // bytes
	changed               []float64 // bytes of the files that were written since the backup before
}

// measurePostgreSQL compares backups and a restore with pgBackRest's, and with those of a tenth of the rows.
func (s *server) measurePostgreSQL(ctx context.Context, r *report) error {
	size := s.amounts.database
	err := lab.Install(ctx, map[string]string{"pgbackrest": "pgbackrest"}, func(line string) { s.say("  %s", line) })
	if err := errors.Join(err, needRoom(s.lab.Dir(), size*4)); err != nil {
		return err
	}
	if err := s.deployPostgres(ctx); err != nil {
		return err
	}
	small, large := &postgresRun{swarm: s.swarm, size: size / 10}, &postgresRun{swarm: s.swarm, size: size}
	var ordinary, smallFirst, smallAppends, first, appends postgresFigures
	if err := inOrder(
		func() error { return small.fillAndStop(ctx, r) },
		func() error { return small.backUpAsOrdinaryVolume(ctx, &ordinary) },
		func() error { return small.firstBackup(ctx, &smallFirst) },
		func() error { return small.backUpAppends(ctx, &smallAppends) },
		func() error { return large.fillAndStop(ctx, r) },
		func() error { return large.measureFirstBackup(ctx, r, &first) },
		func() error { return large.backUpAppends(ctx, &appends) },
	); err != nil {
		return err
	}
	large.reportAppends(r, appends, smallAppends)
	volume := "an ordinary volume of " + gigabytes(small.size)
	r.add(small.memoryRows(smallFirst, volume, ordinary, large.aim(1.2))...)
	r.add(large.memoryRows(first, volume, ordinary, nil)...)
	if err := large.measureUpdates(ctx, r); err != nil {
		return err
	}
	return large.measureRestore(ctx, r)
}

// inOrder runs steps until one fails.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (p *postgresRun) aim(ratio float64) *Bound {
	return aimAt(p.size, databaseBytes, Bound{Max: ratio})
}

// fillAndStop writes the rows without crash safety, which is faster. The server's next start has the defaults again.
func (p *postgresRun) fillAndStop(ctx context.Context, r *report) error {
	p.rows = int(p.size / indexedRow)
	queries := []string{"alter system set fsync = off", "alter system set full_page_writes = off",
		"alter system set maintenance_work_mem = '1GB'", "alter system set autovacuum = off", "select pg_reload_conf()"}
	if err := p.onHost(ctx, strings.Join(lists.Map(queries, serviceSQL), " && ")); err != nil {
		return err
	}
	size, err := p.fillOrders(ctx, p.rows)
	if err != nil {
		return err
	}
	r.notes = append(r.notes, fmt.Sprintf("The database of %s had %s in %d rows.", gigabytes(p.size), size, p.rows))
	return p.onHost(ctx, "set -e; "+serviceSQL("alter system reset all")+"; "+stopService)
}

// newRepository leaves nothing of earlier backups for the next one to use.
func (p *postgresRun) newRepository(ctx context.Context, name string) (err error) {
	p.config, err = p.configure(name, withIncremental)
	return errors.Join(err, p.onHost(ctx, "rm -rf /var/lib/requeen ~/.cache"))
}

// backUpAsOrdinaryVolume backs up the files of the stopped server.
func (p *postgresRun) backUpAsOrdinaryVolume(ctx context.Context, f *postgresFigures) error {
	if err := p.newRepository(ctx, "ordinary"); err != nil {
		return err
	}
	return p.backUpByRequeen(ctx, "backup of the stopped database", nil, f)
}

func (p *postgresRun) firstBackup(ctx context.Context, f *postgresFigures) error {
	err := errors.Join(p.newRepository(ctx, fmt.Sprint("rows-", p.rows)), p.startPostgres(ctx, startService, serviceSQL))
	if err != nil {
		return err
	}
	return p.backUp(ctx, "first backup", "full", f)
}

func (p *postgresRun) measureFirstBackup(ctx context.Context, r *report, f *postgresFigures) error {
	peerVersion, err := p.startPgBackRest(ctx)
	if err != nil {
		return err
	}
	p.hasPeer = true
	resticVersion, err := p.initResticByHand(ctx)
	if err != nil {
		return err
	}
	r.notes = append(r.notes, "The host had "+peerVersion+" and "+resticVersion+".")
	plain, err := p.seconds("first backup by restic", func() error {
		return p.onHost(ctx, resticByHand+"backup --exclude pg_wal "+postgresData)
	})
	if err != nil {
		return err
	}
	if err := p.firstBackup(ctx, f); err != nil {
		return err
	}
	what := "first backup of " + gigabytes(p.size) + " of PostgreSQL"
	r.add(compared(what, "s", f.ours, byPgBackRest, f.peer, p.aim(1.5)),
		compared(what, "s", f.ours, "restic on the same files", []float64{plain}, p.aim(1.2)))
	return nil
}

func (p *postgresRun) backUpAppends(ctx context.Context, f *postgresFigures) error {
	for range p.rounds() {
		insert := "insert into orders " + selectOrders(p.rows+1, p.rows+changedRows)
		p.rows += changedRows
		if err := p.backUpChange(ctx, "backup after appends", insert, f); err != nil {
			return err
		}
	}
	return nil
}

func (p *postgresRun) reportAppends(r *report, f, tenth postgresFigures) {
	const what, withTenth = "its next backup, 20,000 rows appended", "with a tenth of the old rows"
	withMargin := lists.Map(f.peer, func(seconds float64) float64 { return rounded(seconds + pgBackRestMargin) })
	r.add(compared(what, "s", f.ours, byPgBackRest, f.peer, nil),
		compared(what, "s", f.ours, fmt.Sprintf("%s and %d s", byPgBackRest, pgBackRestMargin), withMargin, p.aim(1)),
		compared("that backup, by the size of the database", "s", f.ours, withTenth, tenth.ours, p.aim(1.5)),
		compared("files that those rows change", "bytes", f.changed, withTenth, tenth.changed, nil))
}

func (p *postgresRun) memoryRows(f postgresFigures, label string, other postgresFigures, aim *Bound) []Row {
	what := "memory of the first backup of " + gigabytes(p.size)
	return []Row{
		compared(what+", on the host", "bytes", f.hostMemory, label, other.hostMemory, aim),
		compared(what+", on requeen's machine", "bytes", f.ownMemory, label, other.ownMemory, aim),
	}
}

// measureUpdates chooses the rows by a hash, so both servers update the same ones.
func (p *postgresRun) measureUpdates(ctx context.Context, r *report) error {
	update := fmt.Sprintf("update orders set customer = md5(customer) where id = any (array("+
		"select 1 + abs(hashint4(n) %% %d) from generate_series(1, %d) n))", p.rows, changedRows)
	first, wal, err := p.measureWAL(ctx, update)
	if err != nil {
		return err
	}
	var f postgresFigures
	if err := p.backUp(ctx, "backup after updates", "incr", &f); err != nil {
		return err
	}
	r.add(compared("its next backup, 20,000 random updates", "s", f.ours, byPgBackRest, f.peer, nil),
		compared("storing the WAL of those updates", "s", []float64{wal.seconds}, "pgBackRest's incremental backup", f.peer, p.aim(0.25)),
		compared("size of that WAL", "bytes", []float64{wal.bytes}, "pgBackRest's archive", []float64{wal.peerBytes}, p.aim(1.2)),
		compared("memory to store that WAL", "bytes", []float64{wal.memory}, "one segment", []float64{first.memory}, p.aim(1.2)))
	return nil
}

// backUpChange runs a statement on each server, and backs them up.
func (p *postgresRun) backUpChange(ctx context.Context, name, statement string, f *postgresFigures) error {
	err := p.onHost(ctx, "touch /run/unchanged && "+serviceSQL(statement))
	if p.hasPeer {
		err = errors.Join(err, p.onHost(ctx, peerSQL(statement)), p.awaitArchiver(ctx))
	}
	if err != nil {
		return err
	}
	if err := p.backUp(ctx, name, "incr", f); err != nil {
		return err
	}
	changed, err := p.sumOf(ctx, "find "+postgresData+`/base -type f -newer /run/unchanged -printf '%s\n'`)
	f.changed = append(f.changed, changed)
	return err
}

func (p *postgresRun) backUp(ctx context.Context, name, peerType string, f *postgresFigures) error {
	if err := p.backUpByRequeen(ctx, name, []string{database.ByBackupAPI}, f); err != nil || !p.hasPeer {
		return err
	}
	seconds, err := p.seconds(name+" by "+byPgBackRest, func() error {
		return p.runPgBackRest(ctx, "backup --type="+peerType)
	})
	f.peer = append(f.peer, seconds)
	return err
}

// backUpByRequeen fails unless the volume's databases were copied by these methods.
func (p *postgresRun) backUpByRequeen(ctx context.Context, name string, methods []string, f *postgresFigures) error {
	var ownMemory int64
	var hostMemory float64
	seconds, err := p.seconds(name+" by requeen", func() (err error) {
		hostMemory, err = p.peakMemory(func() error {
			_, err := p.requeen(ctx, p.config, withRestic(&ownMemory), "apply", "-auto-approve", "-backup")
			return err
		})
		return err
	})
	if err != nil {
		return err
	}
	f.ours = append(f.ours, seconds)
	f.hostMemory, f.ownMemory = append(f.hostMemory, hostMemory), append(f.ownMemory, float64(ownMemory))
	manifest, err := newestManifest(filepath.Join(p.config, "repository"))
	if err != nil {
		return err
	}
	return checkMethods(manifest, methods)
}

func checkMethods(manifest state.Backup, want []string) error {
	held := manifest.Source(postgresSource)
	if held == nil || held.Missing || held.IsDoubtful() {
		return fmt.Errorf("backup %s has no good copy of %s", manifest.ID, postgresSource)
	}
	if have := lists.Map(held.Databases, func(db state.Database) string { return db.Method }); !slices.Equal(have, want) {
		return fmt.Errorf("backup %s has copied %s by %q, not by %q", manifest.ID, postgresSource, have, want)
	}
	return nil
}

// measureRestore restores each side's last backup into an empty directory, until its server accepts writes.
func (p *postgresRun) measureRestore(ctx context.Context, r *report) error {
	const checksum = "select count(*), sum(hashtext(id || customer || items)) from orders"
	want, err := p.lab.Run(ctx, "m1", serviceSQL(checksum))
	if err != nil || !strings.HasPrefix(want, fmt.Sprint(p.rows, "|")) {
		return errors.Join(err, fmt.Errorf("the count and checksum of %d rows are %q", p.rows, want))
	}
	times := byWay{}
	for _, way := range []struct {
		name, stop, directory, start string
		sql                          func(string) string
		restore                      func() error
	}{
		{"requeen", stopService, postgresVolume, startService, serviceSQL, func() error {
			_, err := p.requeen(ctx, p.config, nil, "apply", "-auto-approve", "-approve=RQ135", "-restore=latest",
				"-only="+postgresSource)
			return err
		}},
		{byPgBackRest, stopPeer, peerRoot + "/data", startPeer, peerSQL, func() error {
			return p.runPgBackRest(ctx, "restore --type=immediate --target-action=promote")
		}},
	} {
		if err := p.onHost(ctx, "set -e; "+way.stop+"; find "+way.directory+" -mindepth 1 -delete"); err != nil {
			return err
		}
		seconds, err := p.seconds("restore by "+way.name, func() error {
			return inOrder(way.restore, func() error { return p.startPostgres(ctx, way.start, way.sql) })
		})
		if err != nil {
			return err
		}
		if have, err := p.lab.Run(ctx, "m1", way.sql(checksum)); err != nil || have != want {
			return errors.Join(err, fmt.Errorf("restore by %s: the count and checksum are %q, not %q", way.name, have, want))
		}
		times[way.name] = []float64{seconds}
	}
	r.add(compared("its restore", "s", times["requeen"], byPgBackRest, times[byPgBackRest], p.aim(1.5)))
	return p.onHost(ctx, stopPeer)
}
