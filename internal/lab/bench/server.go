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
)

//go:embed server.sh
var serverScript string

const (
	theScript  = "the script"
	configFile = "cluster.rq.hcl"
)

// server is a lab with what its sections share. They deploy the applications and open the bucket.
type server struct {
	*swarm
	bucket bucket
	shape  lab.Server
	config string // directory

	isDeployed bool
	hasBackups bool   // of the present data, by each way
	mover      *mover // nil until it is deployed
}

// cost is what a backup took.
type cost struct{ seconds, processor, requests float64 }

// upServer makes a lab; a single host is left without services. The caller takes it down, also after an error.
func (b *bench) upServer(ctx context.Context, o lab.Options) (*server, error) {
	s := &server{shape: b.serverShape()}
	err := lab.Install(ctx, map[string]string{"restic": "restic"}, func(line string) { b.say("  %s", line) })
	if err == nil {
		s.swarm, err = b.up(ctx, o)
	}
	if err == nil && o.Managers == 1 {
		err = s.onHost(ctx, "docker service ls -q --filter label=made-by=requeen-lab | xargs -r docker service rm")
	}
	return s, err
}

// deploy starts the ordinary server's applications, unless they run.
func (s *server) deploy(ctx context.Context) error {
	if s.isDeployed {
		return nil
	}
	s.isDeployed = true
	return s.lab.DeployServer(ctx, s.shape, func(line string) { s.say("  %s", line) })
}

// forgetBackups closes the bucket, and deletes all repositories, configurations and caches, here and on the host.
func (s *server) forgetBackups(ctx context.Context) error {
	s.bucket.close()
	s.hasBackups = false
	return errors.Join(os.RemoveAll(s.dir), os.Mkdir(s.dir, 0o700),
		s.onHost(ctx, "rm -rf /var/lib/requeen /var/backups/night ~/.cache ~/.local/state ~/prod ~/identity.txt"))
}

// url returns the URL of a repository in the bucket.
func (s *server) url(repository string) string {
	return "s3://" + bucketName + "/" + repository + "?endpoint=http://" + s.bucket.address
}

// installProgram copies requeen to the host.
func (s *server) installProgram(ctx context.Context) error {
	return s.script(ctx, s.dir, "on m1 'install -D /dev/stdin /usr/local/bin/requeen' <'"+s.program+"'")
}

// typeOnHost runs commands of requeen in one login on the host, as the script runs. It keeps the RQ_LOG of a logged step.
func (s *server) typeOnHost(ctx context.Context, commands string) error {
	login := fmt.Sprintf("on m1 'set -ef; export %s %s; %s' </dev/null", strings.Join(bucketEnv, " "), callLogOnHost, commands)
	return s.keepCallLog(s.script(ctx, s.dir, login))
}

// callLogOnHost is the setting with which requeen on the host writes the log that keepCallLog fetches.
const callLogOnHost = "RQ_LOG=/var/lib/docker/calls.log"

// keepCallLog moves the host's RQ_LOG to that of the logged step, and adds its own errors to err, which is the step's.
func (s *server) keepCallLog(err error) error {
	file := s.lab.Disk("m1", "calls.log")
	if calls, missing := os.ReadFile(file); missing == nil && s.callLog != "" {
		err = errors.Join(err, os.WriteFile(s.callLog, calls, 0o600))
	}
	return errors.Join(err, os.RemoveAll(file))
}

func (s *server) down() {
	s.bucket.close()
	if s.swarm != nil {
		s.swarm.down()
	}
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
	var processor float64
	seconds, err := s.seconds(name, func() error {
		before := processorSeconds()
		err := step()
		processor = rounded(processorSeconds() - before)
		return err
	})
	requests := s.bucket.requests.Load()
	s.say("  %d requests, %.1f s of processor time", requests, processor)
	return cost{seconds, processor, float64(requests)}, err
}

// byScript runs functions of server.sh on the host.
func (s *server) byScript(ctx context.Context, functions string) error {
	var databases []string
	for _, a := range s.shape.Applications() {
		if a.Database != "" {
			databases = append(databases, a.Name+"_db:"+a.Database)
		}
	}
	return s.runScript(ctx, "s3:http://"+s.bucket.address+"/"+bucketName+"/script", databases, functions)
}

// runScript is byScript with any repository of restic's.
func (s *swarm) runScript(ctx context.Context, repository string, databases []string, functions string) error {
	return s.script(ctx, s.dir, fmt.Sprintf("on m1 sh <<'SCRIPT'\nexport %s RESTIC_REPOSITORY=%s DATABASES='%s'\n%s%s\nSCRIPT",
		strings.Join(bucketEnv, " "), repository, strings.Join(databases, " "), serverScript, functions))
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
