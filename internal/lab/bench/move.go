package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

const (
	// The bytes of files for which aims were set.
	smallApplication = 1_000_000_000
	largeApplication = 10_000_000_000

	movedFileSize = 100_000
	movedServices = "data_postgres uploads"
	inUploads     = "docker exec -i $(docker ps -q --filter label=com.docker.swarm.service.name=uploads)"
)

// mover is a server with a volume of files and a database.
type mover struct {
	*swarm
	config       string // directory
	databaseSize string // in words
	files, rows  int
	written      int // the number of the last write that a client has tried
}

// deployMover deploys the applications that are rolled back and moved, unless they run.
func (s *server) deployMover(ctx context.Context) (err error) {
	if s.mover != nil {
		return nil
	}
	bytes := s.amounts.rollback
	if err := needRoom(s.dir, bytes*4); err != nil {
		return err
	}
	s.mover = &mover{swarm: s.swarm, files: int(bytes / movedFileSize), rows: int(bytes / 100 / indexedRow)}
	s.mover.databaseSize, err = s.mover.deploy(ctx)
	return err
}

func (m *mover) describe() string {
	return fmt.Sprintf("There were %d files, and the database had %s in %d rows.", m.files, m.databaseSize, m.rows)
}

// measureMove measures how long the applications are down in a move, and in a stop, a backup and a recovery.
func (s *server) measureMove(ctx context.Context, r *report) error {
	err := s.deployMover(ctx)
	if err != nil {
		return err
	}
	m := s.mover
	m.rows *= 10
	if m.databaseSize, err = m.fillOrders(ctx, m.rows); err != nil {
		return err
	}
	if err := m.timed(ctx, "backup of the larger database", "apply", "-auto-approve", "-backup"); err != nil {
		return err
	}
	r.notes = append(r.notes, m.describe())
	plain, moved := make([]float64, s.rounds()), make([]float64, s.rounds())
	for round := range plain {
		if plain[round], err = m.byRecovery(ctx, 2+round); err != nil {
			return err
		}
	}
	node, err := m.lab.AddNode(ctx, "manager")
	if err != nil {
		return err
	}
	for round := range moved {
		if round > 0 {
			if err := m.moveBack(ctx, node.Name); err != nil {
				return err
			}
		}
		if moved[round], err = m.byCutOver(ctx, node, 2+len(plain)+round); err != nil {
			return err
		}
	}
	r.add(compared("downtime in a move of "+gigabytes(s.amounts.rollback)+" and a database", "s", moved, "stop, backup and recovery", plain,
		aimAt(s.amounts.rollback, largeApplication, Bound{Max: 0.2})))
	return nil
}

// moveBack returns to the old host, and empties the new one.
func (m *mover) moveBack(ctx context.Context, node string) error {
	if err := m.timed(ctx, "return to the old host", "abandon", "-move", "-auto-approve"); err != nil {
		return err
	}
	return errors.Join(m.lab.Break(ctx, node, lab.Destroy, lab.BreakOptions{}), m.lab.Heal(ctx, node))
}

// deploy starts the applications and makes their first backup. It returns the database's size in words.
func (m *mover) deploy(ctx context.Context) (size string, err error) {
	if err := m.deployPostgres(ctx); err != nil {
		return "", err
	}
	if size, err = m.fillOrders(ctx, m.rows); err != nil {
		return "", err
	}
	if err := m.lab.DeployBox(ctx, func(line string) { m.say("  %s", line) }); err != nil {
		return "", err
	}
	if _, err := m.lab.Run(ctx, "m1", `set -e
`+inPostgres+` /sql 'create table written (n int)' </dev/null
docker service update -q --no-resolve-image --constraint-rm node.hostname==m1 data_postgres
docker service create -q --no-resolve-image --name uploads --mount src=uploads,dst=/data --stop-signal KILL `+lab.BoxImage+` sh -c 'mkdir -p /data/written; sleep 9999999'`); err != nil {
		return "", err
	}
	m.say("writing %d files", m.files)
	repository := filepath.Join(m.dir, "repository")
	if err := errors.Join(m.writeFiles(0, 1), os.Mkdir(repository, 0o700)); err != nil {
		return "", err
	}
	if m.config, err = m.initialize(ctx, "file://"+repository); err != nil {
		return "", err
	}
	return size, m.timed(ctx, "first backup", "apply", "-auto-approve")
}

// writeFiles writes every so many files anew, in directories of a hundred.
func (m *mover) writeFiles(first, step int) error {
	for i := first; i < m.files; i += step {
		name := m.lab.Disk("m1", "volumes", "uploads", "_data", fmt.Sprintf("%04d", i/100), fmt.Sprintf("%02d", i%100))
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.RemoveAll(name)); err != nil {
			return err
		}
		if err := fileOf(name, movedFileSize, seeded(fmt.Sprint("every ", step), i), noise); err != nil {
			return err
		}
	}
	return nil
}

// change rewrites every hundredth file, and a hundredth of the rows. Each part, counted from 1, is another one.
func (m *mover) change(ctx context.Context, part int) error {
	update := fmt.Sprintf("update orders set customer = md5(customer) where id > %d and id <= %d", m.rows/100*(100-part), m.rows/100*(101-part))
	_, err := m.lab.Run(ctx, "m1", serviceSQL(update))
	if err := errors.Join(err, m.writeFiles(part, 100)); err != nil {
		return err
	}
	return m.calm(ctx, calmIn)
}

func (m *mover) timed(ctx context.Context, name string, args ...string) error {
	return m.logged(name, func() error {
		e, err := m.requeen(ctx, m.config, nil, args...)
		m.say("%s: %.1f s", name, e.took.Seconds())
		return err
	})
}

// byRecovery returns the seconds that the applications are down without a move. It does not count the new host's boot.
func (m *mover) byRecovery(ctx context.Context, part int) (float64, error) {
	if err := m.change(ctx, part); err != nil {
		return 0, err
	}
	var boot time.Duration
	down, err := m.whileWriting(ctx, "m1", func() error {
		if _, err := m.lab.Run(ctx, "m1", scaleMoved(0)+awaitStopped); err != nil {
			return err
		}
		if err := m.timed(ctx, "backup of the stopped applications", "backup", "run", "state"); err != nil {
			return err
		}
		begin := time.Now()
		if err := m.replaceHosts(ctx); err != nil {
			return err
		}
		boot = time.Since(begin)
		return m.recoverAndStart(ctx)
	})
	m.say("stop, backup and recovery: down for %.1f s", (down - boot).Seconds())
	return rounded((down - boot).Seconds()), err
}

func scaleMoved(replicas int) string {
	return fmt.Sprintf("for s in %s; do docker service scale -d $s=%d || exit; done", movedServices, replicas)
}

// recoverAndStart starts the applications as soon as their data are back, while the new cluster's first backup runs.
func (m *mover) recoverAndStart(ctx context.Context) error {
	const isBack = `cd /var/lib/docker/volumes && [ -d uploads/_data/written ] && [ -d data_postgres/_data/15 ] &&
docker image inspect ` + lab.BoxImage + ` localhost/postgres:1 >/dev/null && specs=$(docker service inspect ` + movedServices + `) &&
case $specs in *` + state.ScaleWaitsLabel + `*) false ;; esac`
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	started := make(chan error, 1)
	go func() {
		started <- m.eventually(ctx, time.Hour, "the data", func() bool {
			_, err := m.lab.Run(ctx, "m1", isBack+" && "+scaleMoved(1))
			return err == nil
		})
	}()
	if err := m.logged("recovery", func() error { return m.byRequeen(ctx, &loss{dir: m.config}) }); err != nil {
		return err
	}
	return <-started
}

// byCutOver returns the seconds that the applications are down in a move.
func (m *mover) byCutOver(ctx context.Context, node lab.Node, part int) (float64, error) {
	block := fmt.Sprintf("node \"new\" {\n  address  = %q\n  role     = \"manager\"\n  replaces = [\"m1\"]\n}\n", node.Address)
	if err := os.WriteFile(filepath.Join(m.config, "new.rq.hcl"), []byte(block), 0o600); err != nil {
		return 0, err
	}
	if err := m.timed(ctx, "copy ahead", "apply", "-auto-approve"); err != nil {
		return 0, err
	}
	if err := m.change(ctx, part); err != nil {
		return 0, err
	}
	down, err := m.whileWriting(ctx, node.Name, func() error { return m.timed(ctx, "cut-over", "apply", "-cut-over", "-auto-approve") })
	m.say("cut-over: down for %.1f s", down.Seconds())
	return rounded(down.Seconds()), err
}

// client is what is known of the numbered writes.
type client struct {
	mu           sync.Mutex
	acknowledged []int
	last         time.Time
	longestGap   time.Duration
}

func (c *client) acknowledge(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.last.IsZero() {
		c.longestGap = max(c.longestGap, time.Since(c.last))
	}
	c.acknowledged, c.last = append(c.acknowledged, n), time.Now()
}

func (c *client) hasWrittenSince(at time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last.After(at)
}

// write writes a numbered row and file again and again, on the first of the nodes that takes both.
func (m *mover) write(ctx context.Context, c *client, nodes []string) {
	for tick := time.Tick(250 * time.Millisecond); ctx.Err() == nil; <-tick {
		m.written++
		script := fmt.Sprintf("%s /sql 'insert into written values (%d)' </dev/null && %s touch /data/written/%[2]d </dev/null", inPostgres, m.written, inUploads)
		for _, node := range nodes {
			if _, err := m.lab.Run(ctx, node, "systemctl is-active -q docker.service && "+script); err == nil {
				c.acknowledge(m.written)
				break
			}
		}
	}
}

// whileWriting returns the longest time without an acknowledged write while a way takes the applications from m1 to a
// node. It fails unless that node then has all acknowledged writes.
func (m *mover) whileWriting(ctx context.Context, to string, way func() error) (time.Duration, error) {
	c, err := m.writeDuring(ctx, to, way)
	if err != nil {
		return 0, err
	}
	return c.longestGap, errors.Join(m.holdsAll(ctx, to, inPostgres+" /sql 'select n from written'", c.acknowledged),
		m.holdsAll(ctx, to, inUploads+" ls /data/written", c.acknowledged))
}

// writeDuring lets a client write from before a way until after it.
func (m *mover) writeDuring(ctx context.Context, to string, way func() error) (*client, error) {
	var c client
	var writing sync.WaitGroup
	call, stop := context.WithCancel(ctx)
	writing.Go(func() { m.write(call, &c, slices.Compact([]string{"m1", to})) })
	awaitWrite := func() error {
		now := time.Now()
		return m.eventually(ctx, 5*time.Minute, "an acknowledged write", func() bool { return c.hasWrittenSince(now) })
	}
	err := awaitWrite()
	if err == nil {
		err = way()
	}
	if err == nil {
		err = awaitWrite()
	}
	stop()
	writing.Wait()
	return &c, err
}

// holdsAll fails unless a command lists all numbers.
func (m *mover) holdsAll(ctx context.Context, node, command string, numbers []int) error {
	out, err := m.lab.Run(ctx, node, command+" </dev/null")
	listed := strings.Fields(out)
	for _, n := range numbers {
		if err == nil && !slices.Contains(listed, strconv.Itoa(n)) {
			err = fmt.Errorf("the acknowledged write %d is lost: %s on %s does not list it", n, command, node)
		}
	}
	return err
}
