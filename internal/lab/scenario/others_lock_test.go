//go:build lab && torture

package scenario

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// secondBlock is a backup of its own in a repository of its own.
const secondBlock = `
repository "nas" {
  url       = "file://%s"
  plaintext = true
}

backup "weekly" {
  repository = "nas"
  max_age    = "24h"

  swarm {
    from = "follower"
  }
}
`

// twoBlocksAtOnce has a run killed where nobody can tell that it is dead, and then two
// schedules come due at one moment, each with a journal and a repository of its own:
// nothing but the swarm's lock keeps their runs apart. One takes it over from the dead run,
// and the other waits for it.
func (s *swarm) twoBlocksAtOnce() {
	nas := filepath.Join(s.dir, "nas")
	s.append(fmt.Sprintf(secondBlock, nas))
	began := s.on("m1", "date +%s")
	journal := func(block string) string { return "-journal=" + filepath.Join(s.dir, block) }
	killed := s.inOwnNamespace("RQ_TESTONLY_KILL_AFTER_JOURNAL_WRITE=2", "backup", "run", "state", journal("state"))
	at := time.Now()
	if !strings.Contains(killed, "testonly: killed") {
		s.t.Fatalf("the run was not killed:\n%s", killed)
	}
	if lock := s.clusterLock(); !strings.Contains(lock, `"owner"`) {
		s.t.Fatalf("the killed run left no lock in the swarm: %s", lock)
	}
	if r := s.run("plan", journal("weekly")); !strings.Contains(strings.Join(strings.Fields(r.stdout), " "), "has locked the cluster since") {
		s.t.Errorf("a plan does not tell of the run that may be at work:\n%s", r.both())
	}

	var runs sync.WaitGroup
	runs.Go(func() { s.ends(at, "backup", "run", "weekly", journal("weekly")) })
	runs.Go(func() { s.ends(at, "backup", "run", "state", "-fresh=10m", journal("state")) }) // which finishes the one that was cut
	runs.Wait()
	s.allBack()
	s.oneDownAtATime(began, 2)
	s.holds(s.repository(), 1)
	s.holds(nas, 1)
	s.noClusterLock()
	s.nothingLeft()
	s.nothingToDo()
}

// ends has a run succeed that is to take a lock over from one killed at a time.
func (s *swarm) ends(killed time.Time, args ...string) {
	s.t.Helper()
	if r := s.run(args...); r.stepsStatus() != 0 {
		s.t.Errorf("exit %d:\n%s", r.status, r.both())
	}
	if waited := time.Since(killed); waited < 60*time.Second {
		s.t.Errorf("the lock was taken over within %s: its holder could have been alive", waited)
	}
}

// clusterLock is the label that keeps the cluster's lock.
func (s *swarm) clusterLock() string {
	s.t.Helper()
	return s.on("m1", `docker info --format '{{index .Swarm.Cluster.Spec.Labels "io.requeen.lock"}}'`)
}

func (s *swarm) noClusterLock() {
	s.t.Helper()
	if lock := s.clusterLock(); strings.Contains(lock, `"owner"`) || !strings.Contains(lock, `"number"`) {
		s.t.Errorf("the cluster's lock is %s: it was to be given back, with its number", lock)
	}
}

// holds says how many backups are in a repository.
func (s *swarm) holds(repository string, want int) {
	s.t.Helper()
	manifests, err := filepath.Glob(filepath.Join(repository, "*", "*", "manifest.json"))
	must(s.t, err)
	if len(manifests) != want {
		s.t.Errorf("%s holds %d backups, want %d", repository, len(manifests), want)
	}
}

// oneDownAtATime goes by what systemd noted of the managers' engines since a time: so
// many stops, of which no two overlap.
func (s *swarm) oneDownAtATime(since string, stops int) {
	s.t.Helper()
	type change struct {
		at   float64
		node string
		up   bool
	}
	var changes []change
	for _, node := range s.members {
		out := s.on(node, "journalctl -u docker.service -o short-unix --since=@"+since+" | grep -E 'systemd\\[1\\]: (Stopping|Started) docker.service' || true")
		for line := range strings.Lines(out) {
			at, _, _ := strings.Cut(line, " ")
			seconds, err := strconv.ParseFloat(at, 64)
			must(s.t, err)
			changes = append(changes, change{seconds, node, strings.Contains(line, "Started")})
		}
	}
	slices.SortFunc(changes, func(a, b change) int { return int(1e6 * (a.at - b.at)) })
	down, seen := "", 0
	for _, c := range changes {
		switch {
		case c.up && c.node == down:
			down = ""
		case !c.up && down != "" && down != c.node:
			s.t.Errorf("%s is stopped while %s is down: %v", c.node, down, changes)
		case !c.up:
			down, seen = c.node, seen+1
		}
	}
	if seen != stops {
		s.t.Errorf("%d stops were noted, want %d: %v", seen, stops, changes)
	}
}

// inOwnNamespace runs requeen where no other process can tell whether it lives, as on
// another machine, and gives what it wrote.
func (s *swarm) inOwnNamespace(env string, args ...string) string {
	s.t.Helper()
	inside := s.command([]string{env}, args...)
	cmd := exec.CommandContext(s.ctx, "unshare", append([]string{"--pid", "--fork", "sh", "-c", `"$@"; true`, "sh", program}, args...)...)
	cmd.Dir, cmd.Env = inside.Dir, inside.Env
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	must(s.t, cmd.Run())
	return out.String()
}
