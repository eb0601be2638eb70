package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/lab/distance"
	"github.com/requeen/requeen/internal/state"
)

const (
	currentRestic = "github.com/restic/restic/cmd/restic@v0.18.1"
	// restartMargin is how many seconds more than a restart a small rollback may cost.
	restartMargin = 2
	// rollbackRoundTrip is the distance of the host in the distant rollbacks.
	rollbackRoundTrip = 100 * time.Millisecond
	awaitStopped      = `; while [ -n "$(docker ps -q)" ]; do sleep 0.1; done`
)

// rollback is the server of the move, with the backup to which it returns.
type rollback struct {
	*mover
	backup state.Backup
	sums   string // at the time of the backup

	differing, fetched, room []float64 // bytes in each rollback
}

// measureRollback measures the downtime of a rollback, of restic in place, and of a restart.
func (s *server) measureRollback(ctx context.Context, r *report) error {
	err := s.deployMover(ctx)
	if err != nil {
		return err
	}
	m := &rollback{mover: s.mover}
	r.notes = append(r.notes, m.describe())
	if m.backup, err = newestManifest(m.repository()); err != nil {
		return err
	}
	if m.sums, err = m.checksums(ctx); err != nil {
		return err
	}
	ours, distant, restarts := make([]float64, s.rounds()), make([]float64, s.rounds()), make([]float64, s.rounds())
	for round := range ours {
		if ours[round], err = m.byRollback(ctx); err != nil {
			return err
		}
		if distant[round], err = m.byDistantRollback(ctx); err != nil {
			return err
		}
		down, err := m.downtime(ctx, "restart", func() error {
			return m.onHost(ctx, "echo "+movedServices+" | xargs -n 1 -P 2 docker service update -q --force --no-resolve-image")
		})
		if err != nil {
			return err
		}
		restarts[round] = rounded(down + restartMargin)
	}
	inPlace, err := m.byRestic(ctx, r)
	if err != nil {
		return err
	}
	bytes := s.amounts.rollback
	what := "downtime in a rollback of " + gigabytes(bytes) + " and a database"
	distantWhat := fmt.Sprintf("downtime in a distant rollback of %s and a database, %d ms away",
		gigabytes(bytes), rollbackRoundTrip.Milliseconds())
	restart, likeRestart := fmt.Sprintf("a restart plus %d s", restartMargin), aimAt(bytes, smallApplication, Bound{Max: 1})
	r.add(compared(what, "s", ours, "stop, restic in place, start", inPlace, aimAt(bytes, largeApplication, Bound{Max: 0.2})),
		compared(what, "s", ours, restart, restarts, likeRestart),
		compared(distantWhat, "s", distant, restart, restarts, likeRestart),
		compared("bytes fetched", "bytes", m.fetched, "the files that differ", m.differing, aimAt(bytes, largeApplication, Bound{Max: 1.5})),
		compared("room needed on the host", "bytes", m.room, "the files that differ", m.differing, aimAt(bytes, largeApplication, Bound{Max: 1.5})))
	return nil
}

func (m *rollback) repository() string { return filepath.Join(m.dir, "repository") }

// sumOf adds up the numbers that a script prints on the host.
func (s *swarm) sumOf(ctx context.Context, script string) (sum float64, err error) {
	out, err := s.lab.Run(ctx, "m1", script)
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

// prepare removes the data that earlier rollbacks have set aside, and makes the changes that the next one takes back.
func (m *rollback) prepare(ctx context.Context) error {
	defer syscall.Sync()
	return errors.Join(m.onHost(ctx, "rm -rf /var/lib/docker/volumes/*/_data.requeen-*; touch /run/unchanged"),
		m.change(ctx, 1), m.onHost(ctx, inPostgres+" /sql checkpoint </dev/null"))
}

func (m *rollback) rollBack(ctx context.Context, name string) error {
	return m.timed(ctx, name, "apply", "-restore="+m.backup.ID, "-only=application.data,application.uploads",
		"-auto-approve", "-approve=RQ135,RQ138,RQ176")
}

// byDistantRollback returns requeen's downtime when it reaches the host through a delayed link.
func (m *rollback) byDistantRollback(ctx context.Context) (float64, error) {
	var network distance.Network
	defer func() { _ = network.Close() }()
	network.SetRoundTrip(rollbackRoundTrip)
	config, err := network.LinkHosts(m.lab.SSHConfig(), m.address("m1"))
	file := filepath.Join(m.dir, "rollback_ssh_config")
	if err := errors.Join(err, os.WriteFile(file, []byte(config), 0o600), m.prepare(ctx)); err != nil {
		return 0, err
	}
	nearEnv := m.env
	defer func() { m.env = nearEnv }()
	m.env = append(slices.Clone(nearEnv), "RQ_SSH_CONFIG="+file)
	return m.downtime(ctx, "distant rollback", func() error { return m.rollBack(ctx, "distant rollback") })
}

// byRollback returns requeen's downtime, and records the bytes that it needs.
func (m *rollback) byRollback(ctx context.Context) (float64, error) {
	if err := m.prepare(ctx); err != nil {
		return 0, err
	}
	received := "cat /sys/class/net/$(ip -o addr show to " + m.address("m1") + " | cut -d' ' -f2)/statistics/rx_bytes"
	differing, errDiffering := m.sumOf(ctx, `cd /var/lib/docker/volumes && find `+movedServices+` -name pg_wal -prune -o -type f -newer /run/unchanged -printf '%s\n'`)
	receivedBefore, errReceived := m.sumOf(ctx, received)
	storedBefore, errStored := contentOf(m.repository())
	if err := errors.Join(errDiffering, errReceived, errStored); err != nil {
		return 0, err
	}
	var growth int64
	down, err := m.downtime(ctx, "rollback", func() (err error) {
		growth, err = peakGrowth(m.lab.Disk("m1"), func() error { return m.rollBack(ctx, "rollback") })
		return err
	})
	receivedAfter, errReceived := m.sumOf(ctx, received)
	storedAfter, errStored := contentOf(m.repository())
	if isSameDisk(m.repository(), m.lab.Disk("m1")) {
		growth -= storedAfter - storedBefore
	}
	m.differing, m.fetched, m.room = append(m.differing, differing), append(m.fetched, receivedAfter-receivedBefore), append(m.room, float64(growth))
	return down, errors.Join(err, errReceived, errStored)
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

// byRestic returns the downtimes of restores in place. The files come from the snapshot in requeen's backup. For the
// database, restic first makes its own copy of the stopped one.
func (m *rollback) byRestic(ctx context.Context, r *report) (downtimes []float64, err error) {
	program := m.restic
	if program == "" {
		if program, err = m.tool(ctx, currentRestic); err != nil {
			return nil, err
		}
	}
	version, err := exec.CommandContext(ctx, program, "version").Output()
	held := m.backup.Source("volume.uploads")
	if err != nil || held == nil {
		return nil, errors.Join(err, errors.New("restic does not run, or the backup lacks volume.uploads"))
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
		return nil, err
	}
	for range m.rounds() {
		if err := m.change(ctx, 1); err != nil {
			return nil, err
		}
		syscall.Sync()
		down, err := m.downtime(ctx, "restic in place", func() error {
			return whileStopped(fmt.Sprintf(`restore() { "$restic" -r "$1" restore --no-lock --overwrite always --delete "$2" --target "$volumes/$3/_data"; }
restore repository/*.restic/%s %s:/%s/_data uploads
restore database "latest:$volumes/data_postgres/_data" data_postgres`, s.Repository, s.ID, s.Folder))
		})
		if err != nil {
			return nil, err
		}
		downtimes = append(downtimes, down)
	}
	return downtimes, nil
}
