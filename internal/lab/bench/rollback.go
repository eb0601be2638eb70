package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/state"
)

const (
	currentRestic = "github.com/restic/restic/cmd/restic@v0.18.1"
	// restartMargin is how many seconds more than a restart a small rollback may cost.
	restartMargin = 4
	awaitStopped  = `; while [ -n "$(docker ps -q)" ]; do sleep 0.1; done`
)

// rollback is the server of the move, with the backup to which it returns.
type rollback struct {
	*mover
	backup state.Backup
	sums   string // at the time of the backup
}

// rollbacks measures a large rollback against restic in place, and a small one against a restart.
func (b *bench) rollbacks(ctx context.Context, keep func(Section) error) error {
	return errors.Join(b.rollbackOf(ctx, sectionRollbackSmall, b.amounts.rollback/10, keep), b.rollbackOf(ctx, sectionRollback, b.amounts.rollback, keep))
}

func (b *bench) rollbackOf(ctx context.Context, section string, bytes int64, keep func(Section) error) error {
	if !b.wants(section) || ctx.Err() != nil {
		return nil
	}
	s, err := b.upAlone(ctx, labRollback)
	if s != nil {
		defer s.down()
	}
	if err == nil {
		m := &rollback{mover: &mover{swarm: s, files: int(bytes / movedFileSize), rows: int(bytes / 100 / indexedRow)}}
		err = s.report(section, keep, func(r *report) error { return m.measure(ctx, r, section, bytes) })
	}
	return b.failed(section, err)
}

func (m *rollback) measure(ctx context.Context, r *report, section string, bytes int64) error {
	if err := needRoom(m.dir, bytes*5/2); err != nil {
		return err
	}
	size, err := m.deploy(ctx)
	if err != nil {
		return err
	}
	r.notes = append(r.notes, fmt.Sprintf("The database had %s in %d rows.", size, m.rows))
	if m.backup, err = newestManifest(m.repository()); err != nil {
		return err
	}
	if m.sums, err = m.checksums(ctx); err != nil {
		return err
	}
	ours, costs, err := m.byRollback(ctx)
	if err != nil {
		return err
	}
	what := fmt.Sprintf("applications down, %s in %d files and a database", gigabytes(bytes), m.files)
	if section == sectionRollback {
		other, err := m.byRestic(ctx, r)
		if err == nil {
			r.add(compared(what, "s", []float64{ours}, "stop, restic in place, start", []float64{other}, &Bound{Max: 0.2}))
		}
		r.add(costs...)
		return err
	}
	restart, err := m.downtime(ctx, "restart", func() error {
		return m.onHost(ctx, "echo "+movedServices+" | xargs -n 1 -P 2 docker service update -q --force --no-resolve-image")
	})
	if err == nil {
		r.add(compared(what, "s", []float64{ours}, "a restart", []float64{restart}, nil),
			compared(what, "s", []float64{ours}, fmt.Sprintf("a restart plus %d s", restartMargin), []float64{rounded(restart + restartMargin)}, &Bound{Max: 1}))
	}
	return err
}

func (m *rollback) repository() string { return filepath.Join(m.dir, "repository") }

func (m *rollback) onHost(ctx context.Context, script string) error {
	_, err := m.lab.Run(ctx, "m1", script)
	return err
}

// sumOf adds up the numbers that a script prints on the host.
func (m *rollback) sumOf(ctx context.Context, script string) (sum float64, err error) {
	out, err := m.lab.Run(ctx, "m1", script)
	for word := range strings.FieldsSeq(out) {
		n, wrong := strconv.ParseFloat(word, 64)
		sum, err = sum+n, errors.Join(err, wrong)
	}
	return sum, err
}

// checksums covers the rows, and the files that change.
func (m *rollback) checksums(ctx context.Context) (string, error) {
	return m.lab.Run(ctx, "m1", "cat /var/lib/docker/volumes/uploads/_data/*/01 | cksum && "+inPostgres+" /sql 'select sum(hashtext(customer)) from orders' </dev/null")
}

// downtime returns the seconds for which a way takes the applications down. It fails unless they then have the backup's data.
func (m *rollback) downtime(ctx context.Context, name string, way func() error) (float64, error) {
	c, err := m.writeDuring(ctx, "m1", way)
	if err != nil {
		return 0, err
	}
	m.say("%s: down for %.1f s", name, c.longestGap.Seconds())
	sums, err := m.checksums(ctx)
	if err == nil && sums != m.sums {
		err = fmt.Errorf("%s: the checksums are %q, and were %q", name, sums, m.sums)
	}
	return rounded(c.longestGap.Seconds()), err
}

// byRollback returns requeen's downtime, and the rows on the bytes that it needs.
func (m *rollback) byRollback(ctx context.Context) (float64, []Row, error) {
	if err := errors.Join(m.onHost(ctx, "touch /run/unchanged"), m.change(ctx, 1), m.onHost(ctx, inPostgres+" /sql checkpoint </dev/null")); err != nil {
		return 0, nil, err
	}
	syscall.Sync()
	received := "cat /sys/class/net/$(ip -o addr show to " + m.address("m1") + " | cut -d' ' -f2)/statistics/rx_bytes"
	differing, errDiffering := m.sumOf(ctx, `cd /var/lib/docker/volumes && find `+movedServices+` -name pg_wal -prune -o -type f -newer /run/unchanged -printf '%s\n'`)
	receivedBefore, errReceived := m.sumOf(ctx, received)
	storedBefore, errStored := contentOf(m.repository())
	if err := errors.Join(errDiffering, errReceived, errStored); err != nil {
		return 0, nil, err
	}
	var growth int64
	down, err := m.downtime(ctx, "rollback", func() (err error) {
		growth, err = peakGrowth(m.lab.Disk("m1"), func() error {
			return m.timed(ctx, "rollback", "apply", "-restore="+m.backup.ID, "-only=application.data,application.uploads", "-auto-approve", "-approve=RQ135,RQ138,RQ176")
		})
		return err
	})
	receivedAfter, errReceived := m.sumOf(ctx, received)
	storedAfter, errStored := contentOf(m.repository())
	if isSameDisk(m.repository(), m.lab.Disk("m1")) {
		growth -= storedAfter - storedBefore
	}
	row := func(what string, bytes float64) Row {
		return compared(what, "bytes", []float64{bytes}, "the files that differ", []float64{differing}, &Bound{Max: 1.5})
	}
	return down, []Row{row("bytes fetched", receivedAfter-receivedBefore), row("room needed on the host", float64(growth))}, errors.Join(err, errReceived, errStored)
}

// peakGrowth returns by how many bytes the use of a directory's file system was highest above its start while f ran.
func peakGrowth(dir string, f func() error) (peak int64, err error) {
	var before, now syscall.Statfs_t
	if err := syscall.Statfs(dir, &before); err != nil {
		return 0, err
	}
	done := make(chan error)
	go func() { done <- f() }()
	for tick := time.Tick(100 * time.Millisecond); ; {
		select {
		case err := <-done:
			return peak, err
		case <-tick:
			if syscall.Statfs(dir, &now) == nil {
				peak = max(peak, (int64(before.Bfree)-int64(now.Bfree))*now.Bsize)
			}
		}
	}
}

func isSameDisk(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(a, &first) == nil && syscall.Stat(b, &second) == nil && first.Dev == second.Dev
}

// byRestic returns the downtime of a restore in place. The files come from the snapshot in requeen's backup. That holds
// the database as a stream, so restic first makes its own copy of the stopped one.
func (m *rollback) byRestic(ctx context.Context, r *report) (_ float64, err error) {
	program := m.restic
	if program == "" {
		if program, err = m.tool(ctx, currentRestic); err != nil {
			return 0, err
		}
	}
	version, err := exec.CommandContext(ctx, program, "version").Output()
	held := m.backup.Source("volume.uploads")
	if err != nil || held == nil {
		return 0, errors.Join(err, errors.New("restic does not run, or the backup lacks volume.uploads"))
	}
	name, _, _ := strings.Cut(string(version), " compiled")
	r.notes = append(r.notes, "The other way used "+name+".")
	s := m.backup.SnapshotOf(*held)
	prelude := fmt.Sprintf("export RESTIC_PASSWORD_FILE=$PWD/password RESTIC_CACHE_DIR=$PWD/cache; restic=%q volumes=%q\n", program, m.lab.Disk("m1", "volumes"))
	whileStopped := func(script string) error {
		return errors.Join(m.onHost(ctx, scaleMoved(0)+awaitStopped), m.script(ctx, m.dir, prelude+script), m.onHost(ctx, scaleMoved(1)))
	}
	if _, err := m.writeDuring(ctx, "m1", func() error {
		return whileStopped(`on m1 'cat /var/lib/requeen/restic/node-*' >password
"$restic" -r database init; "$restic" -r database backup "$volumes/data_postgres/_data"`)
	}); err != nil {
		return 0, err
	}
	if err := m.change(ctx, 1); err != nil {
		return 0, err
	}
	syscall.Sync()
	return m.downtime(ctx, "restic in place", func() error {
		return whileStopped(fmt.Sprintf(`restore() { "$restic" -r "$1" restore --no-lock --overwrite always --delete "$2" --target "$volumes/$3/_data"; }
restore repository/*.restic/%s %s:/%s/_data uploads
restore database "latest:$volumes/data_postgres/_data" data_postgres`, s.Repository, s.ID, s.Folder))
	})
}
