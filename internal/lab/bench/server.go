package main

import (
	"context"
	_ "embed" // the script
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

//go:embed server.sh
var serverScript string

const (
	theScript  = "the script"
	configFile = "cluster.rq.hcl"
)

// server is the lab's ordinary server, with a bucket for requeen and for the script.
type server struct {
	*swarm
	bucket bucket
	shape  lab.Server
	config string // directory
	others int    // volumes besides those of the shape

	nights    int       // that have changed the data
	first     *night    // nil before the first one
	stale     bool      // the data have changed since the last night of both sides
	recovered []float64 // seconds of requeen's recoveries
}

// cost is what a backup took.
type cost struct{ seconds, requests float64 }

// night is a backup by each side.
type night struct{ ours, script cost }

// upServer deploys the server in a new lab. The caller takes it down, also after an error.
func (b *bench) upServer(ctx context.Context, name string, shape lab.Server) (*server, error) {
	s := &server{shape: shape}
	var err error
	if s.swarm, err = b.upAlone(ctx, name); err != nil {
		return s, err
	}
	if err := s.openBucket(ctx, &s.bucket); err != nil {
		return s, err
	}
	if err := s.deploy(ctx); err != nil {
		return s, err
	}
	s.env = bucketEnv
	s.config, err = s.initialize(ctx, "s3://"+bucketName+"/requeen?endpoint=http://"+s.bucket.address)
	return s, err
}

func (s *server) deploy(ctx context.Context) error {
	return s.lab.DeployServer(ctx, s.shape, func(line string) { s.say("  %s", line) })
}

func (s *server) down() {
	s.bucket.close()
	if s.swarm != nil {
		s.swarm.down()
	}
}

// upAlone makes a lab of one manager without services. It first removes the lab that a killed run has left.
func (b *bench) upAlone(ctx context.Context, name string) (*swarm, error) {
	if !b.keep {
		if _, err := lab.Down(ctx, name, nil); err != nil {
			return nil, err
		}
	}
	b.machine = thisMachine()
	s, err := b.upWith(ctx, lab.Options{Name: name, Managers: 1})
	if err == nil {
		_, err = s.lab.Run(ctx, "m1", "docker service ls -q --filter label=made-by=requeen-lab | xargs -r docker service rm")
	}
	return s, err
}

// initialize runs requeen init, and returns the directory of the configuration.
func (s *swarm) initialize(ctx context.Context, repository string, flags ...string) (string, error) {
	dir := filepath.Join(s.dir, "config")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	return dir, s.logged("init", func() error {
		_, err := s.requeen(ctx, dir, nil, append([]string{"init", "-name", "swarm", "-from", "ssh://root@" + s.address("m1"), "-repository", repository, "-new-identity", filepath.Join(s.dir, "identity.txt")}, flags...)...)
		return err
	})
}

// seconds returns how long a step takes, from a disk that has nothing left to write.
func (s *swarm) seconds(name string, step func() error) (float64, error) {
	syscall.Sync()
	begin := time.Now()
	if err := s.logged(name, step); err != nil {
		return 0, err
	}
	took := rounded(time.Since(begin).Seconds())
	s.say("%s: %.2f s", name, took)
	return took, nil
}

func (s *server) costOf(name string, step func() error) (cost, error) {
	s.bucket.requests.Store(0)
	seconds, err := s.seconds(name, step)
	requests := s.bucket.requests.Load()
	s.say("  %d requests", requests)
	return cost{seconds, float64(requests)}, err
}

// byScript runs functions of server.sh on the host.
func (s *server) byScript(ctx context.Context, functions string) error {
	var databases []string
	for _, a := range s.shape.Applications() {
		if a.Database != "" {
			databases = append(databases, a.Name+"_db:"+a.Database)
		}
	}
	return s.script(ctx, s.dir, fmt.Sprintf("on m1 sh <<'SCRIPT'\nexport %s RESTIC_REPOSITORY=s3:http://%s/%s/script DATABASES='%s'\n%s%s\nSCRIPT",
		strings.Join(bucketEnv, " "), s.bucket.address, bucketName, strings.Join(databases, " "), serverScript, functions))
}

// backUp makes a backup with requeen, and fails unless it holds good copies of all volumes and directories.
func (s *server) backUp(ctx context.Context, name string) (cost, error) {
	want := s.others
	for _, a := range s.shape.Applications() {
		want += len(a.Sources)
		if a.Database != "" {
			want++
		}
	}
	return s.backUpSources(ctx, name, want)
}

func (s *server) backUpSources(ctx context.Context, name string, want int) (cost, error) {
	c, err := s.costOf(name+" by requeen", func() error {
		_, err := s.requeen(ctx, s.config, nil, "apply", "-auto-approve", "-backup")
		return err
	})
	if err != nil {
		return c, err
	}
	m, err := newestManifest(filepath.Join(s.bucket.dir, "requeen"))
	if err != nil {
		return c, err
	}
	have, images := 0, 0
	for _, d := range m.Data {
		switch {
		case d.Missing || d.IsDoubtful():
			return c, fmt.Errorf("%s: the backup has no good copy of %s.%s", name, d.Kind, d.Name)
		case d.Kind == state.DataImage:
			images++
		default:
			have++
		}
	}
	if applications := len(s.shape.Applications()); have != want || images != applications {
		return c, fmt.Errorf("%s: the backup holds %d of %d volumes and directories, and %d of %d images", name, have, want, images, applications)
	}
	return c, nil
}

// night backs up by both sides.
func (s *server) night(ctx context.Context, name, functions string) (n night, err error) {
	if n.ours, err = s.backUp(ctx, name); err != nil {
		return n, err
	}
	n.script, err = s.costOf(name+" by the script", func() error { return s.byScript(ctx, functions) })
	s.stale = err != nil
	return n, err
}

// firstNight returns the first night, and makes it if there was none.
func (s *server) firstNight(ctx context.Context) (night, error) {
	if s.first != nil {
		return *s.first, nil
	}
	if err := s.calm(ctx, calmIn); err != nil {
		return night{}, err
	}
	n, err := s.night(ctx, "first night", "restic init; night")
	if err == nil {
		s.first = &n
	}
	return n, err
}

// serverSections measures the sections that share one server. After a failure the next section gets a new one.
func (b *bench) serverSections(ctx context.Context, keep func(Section) error) error {
	var s *server
	var errs []error
	for _, part := range []struct {
		name    string
		measure func(*server, context.Context, *report) error
	}{
		{sectionServerNights, (*server).measureNights},
		{sectionServerRows, (*server).measureCounting},
		{sectionServerRecovery, (*server).measureRecovery},
		{sectionServerMedia, (*server).measureMedia}, // the last, since it interrupts a run
	} {
		if !b.wants(part.name) || ctx.Err() != nil {
			continue
		}
		var err error
		if s == nil {
			s, err = b.upServer(ctx, labServer, b.serverShape())
		}
		if err == nil {
			err = s.report(part.name, keep, func(r *report) error { return part.measure(s, ctx, r) })
		}
		if err != nil {
			errs = append(errs, b.failed(part.name, err))
			s.down()
			s = nil
		}
	}
	if s != nil {
		s.down()
	}
	return errors.Join(errs...)
}

// serverShape returns the server of the size that the flags ask for.
func (b *bench) serverShape() lab.Server {
	const bytesPerRow = 8000 // of the files, for each row in a database
	return lab.Server{Sources: b.amounts.sources, Bytes: b.amounts.server, Rows: int(max(100, b.amounts.server/bytesPerRow))}
}

// describe returns the server's size as a sentence.
func (s *server) describe() string {
	return fmt.Sprintf("The server had %d volumes and directories with %d MB, and %d rows in each database.", s.shape.Sources, s.shape.Bytes/1e6, s.shape.Rows)
}

// report collects the rows of a section, and prints each as it comes.
type report struct {
	notes []string
	rows  []Row
}

func (r *report) add(rows ...Row) {
	r.rows = append(r.rows, rows...)
	(&Section{Rows: rows}).writeRows(os.Stdout)
}

// report keeps the rows that measure adds, also those from before a failure.
func (s *swarm) report(section string, keep func(Section) error, measure func(*report) error) error {
	var r report
	err := measure(&r)
	if len(r.rows) == 0 {
		return err
	}
	if err != nil {
		r.notes = append(r.notes, "**The run failed before its end, so rows are missing.**")
	}
	return errors.Join(err, keep(s.section(section, s.engine, r.notes, r.rows)))
}

// compared returns a row of requeen's values and those of another way.
func compared(what, unit string, ours []float64, other string, others []float64, aim *Bound) Row {
	return Row{What: what, Ours: Series{"requeen", unit, ours}, Other: Series{other, unit, others}, Aim: aim}
}
