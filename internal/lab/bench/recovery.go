package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	resetFailed = "systemctl reset-failed docker.service docker.socket; " // three starts a minute are allowed
	stopEngine  = "systemctl stop docker.socket docker.service; "
	startEngine = "systemctl start docker.socket docker.service"
	archive     = "tar czf /root/swarm.tgz -C /var/lib/docker swarm; "
)

// loss is one round.
type loss struct {
	target string   // the survivor, or the manager that a backup is restored onto
	others []string // the other managers
	dir    string   // of the configuration
}

// measureQuorum recovers from the loss of two of three managers, by requeen and by hand in turn.
func (s *server) measureQuorum(ctx context.Context, r *report) error {
	var ours, other []float64
	for round := range s.rounds() {
		for turn := range 2 {
			name, list, way := "by requeen", &ours, s.byRequeen
			if (round+turn)%2 == 1 {
				name, list, way = "by hand", &other, s.forceByHand
			}
			took, err := s.quorumAfter(ctx, way)
			if err != nil {
				return fmt.Errorf("round %d, %s: %w", round+1, name, err)
			}
			*list = append(*list, rounded(took.Seconds()))
			s.say("lost quorum %s: three managers after %.1f s", name, took.Seconds())
		}
	}
	r.add(Row{What: "recovery from the loss of two of three managers", Ours: Series{"requeen", "s", ours},
		Other: Series{"the documented procedure", "s", other}, Bound: &Bound{Max: 0.75}})
	return nil
}

// quorumAfter loses two managers, and returns after what time of a way the survivor sees three reachable ones.
func (s *swarm) quorumAfter(ctx context.Context, way func(context.Context, *loss) error) (time.Duration, error) {
	l, err := s.beforeLoss(ctx)
	if err != nil {
		return 0, err
	}
	if err := s.loseOthers(ctx, l); err != nil {
		return 0, err
	}
	return s.timeUntil(ctx, l.target+" to see three managers", func(ctx context.Context) error { return way(ctx, l) },
		func(ctx context.Context) bool { return s.reachable(ctx, l.target) == 3 })
}

// timeUntil runs a way to its end, and returns how long after its start a condition first held.
func (s *swarm) timeUntil(ctx context.Context, what string, way func(context.Context) error, holds func(context.Context) bool) (time.Duration, error) {
	begin, ended := time.Now(), make(chan error, 1)
	go func() { ended <- way(ctx) }()
	seen := make(chan time.Duration, 1)
	watch, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		if s.eventually(watch, time.Hour, what, func() bool { return holds(watch) }) == nil {
			seen <- time.Since(begin)
		}
	}()
	if err := <-ended; err != nil {
		return 0, err
	}
	select {
	case took := <-seen:
		return took, nil
	case <-time.After(3 * time.Minute):
		return 0, fmt.Errorf("gave up waiting for %s", what)
	}
}

const allowRecovery = "\nrecovery {\n  allow = [\"start\", \"unlock\", \"force_new_cluster\", \"restore\"]\n}\n"

// beforeLoss waits for a calm swarm, chooses a follower to survive, and writes a configuration of the round's own.
func (s *swarm) beforeLoss(ctx context.Context) (*loss, error) {
	leader, err := s.leader(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.calm(ctx, calmIn); err != nil {
		return nil, err
	}
	l := &loss{target: s.managers[slices.IndexFunc(s.managers, func(m string) bool { return m != leader })]}
	l.others = slices.DeleteFunc(slices.Clone(s.managers), func(m string) bool { return m == l.target })
	l.dir, err = s.configure("recovery", func(text string) string { return text + allowRecovery })
	return l, err
}

// reachable is how many managers a node's engine sees.
func (s *swarm) reachable(ctx context.Context, node string) int {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	var list []struct {
		ManagerStatus *struct{ Reachability string }
	}
	if s.call(ctx, node, http.MethodGet, "/nodes", nil, &list) != nil {
		return 0
	}
	n := 0
	for _, node := range list {
		if node.ManagerStatus != nil && node.ManagerStatus.Reachability == "reachable" {
			n++
		}
	}
	return n
}

func (s *swarm) eventually(ctx context.Context, limit time.Duration, what string, holds func() bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("gave up waiting for %s", what))
	defer cancel()
	for !holds() {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(100 * time.Millisecond):
		}
	}
	return nil
}

// newDisks has nodes lose their power and their swarm directories, and boot.
func (s *swarm) newDisks(ctx context.Context, nodes []string) error {
	var errs []error
	for _, n := range nodes {
		errs = append(errs, s.lab.Kill(ctx, n))
	}
	for _, n := range nodes {
		found, err := filepath.Glob(s.lab.Disk(n, "swarm*"))
		errs = append(errs, err)
		for _, dir := range found {
			errs = append(errs, os.RemoveAll(dir))
		}
	}
	started := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { started[i] = s.lab.StartNode(ctx, n) })
	}
	wg.Wait()
	return errors.Join(append(errs, started...)...)
}

// address is a node's own, "" where there is no such node.
func (s *swarm) address(node string) string {
	n, err := s.lab.Node(node)
	if err != nil {
		return ""
	}
	return n.Address
}

// loseOthers leaves the target alone, and waits until it says so.
func (s *swarm) loseOthers(ctx context.Context, l *loss) error {
	if err := s.newDisks(ctx, l.others); err != nil {
		return err
	}
	return s.eventually(ctx, 2*time.Minute, l.target+" to have no leader", func() bool {
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		var info struct{ Swarm struct{ Error string } }
		return s.call(ctx, l.target, http.MethodGet, "/info", nil, &info) == nil && strings.Contains(info.Swarm.Error, "does not have a leader")
	})
}

// byRequeen plans, and applies what the digest approves.
func (s *swarm) byRequeen(ctx context.Context, l *loss) error {
	file := filepath.Join(l.dir, "recovery.plan")
	if err := os.Remove(file); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if _, err := s.requeen(ctx, l.dir, nil, "plan", "-out", file); err != nil {
		return err
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var p struct{ Digest string }
	if err := json.Unmarshal(data, &p); err != nil {
		return err
	}
	_, err = s.requeen(ctx, l.dir, nil, "apply", "-digest", p.Digest, file)
	return err
}

// forceByHand is what docker's guide has for a lost quorum.
func (s *swarm) forceByHand(ctx context.Context, l *loss) error {
	if _, err := s.lab.Run(ctx, l.target, "docker swarm init --force-new-cluster --advertise-addr "+s.address(l.target)); err != nil {
		return err
	}
	return s.joinByHand(ctx, l)
}

// restoreByHand is what docker's guide has for a restore: stop, replace, start, init. But the engine starts outside
// its swarm: a cluster that is forced on an active engine may reject all tasks with an overlay network.
func (s *swarm) restoreByHand(ctx context.Context, l *loss) error {
	if _, err := s.lab.Run(ctx, l.target, stopEngine+"rm -rf /var/lib/docker/swarm && tar xzf /root/swarm.tgz -C /var/lib/docker && "+
		"rm /var/lib/docker/swarm/docker-state.json && "+startEngine); err != nil {
		return err
	}
	if _, err := s.lab.Run(ctx, l.target, "docker swarm init --force-new-cluster --advertise-addr "+s.address(l.target)); err != nil {
		return err
	}
	return s.joinByHand(ctx, l)
}

// joinByHand is its rest, for each host: clean, start, join, remove the old entry.
func (s *swarm) joinByHand(ctx context.Context, l *loss) error {
	if err := s.eventually(ctx, 2*time.Minute, l.target+" to lead", func() bool { return s.reachable(ctx, l.target) >= 1 }); err != nil {
		return err
	}
	token, err := s.lab.Run(ctx, l.target, "docker swarm join-token -q manager")
	if err != nil {
		return err
	}
	for i, n := range l.others {
		old, err := s.lab.Run(ctx, l.target, "docker node ls --format '{{.ID}} {{.Hostname}} {{.Status}}' | awk '$2 == \""+n+"\" {print $1}'")
		if err != nil {
			return err
		}
		if _, err := s.lab.Run(ctx, n, resetFailed+stopEngine+"rm -rf /var/lib/docker/swarm; "+startEngine+
			"; docker swarm join --token "+strings.TrimSpace(token)+" --advertise-addr "+s.address(n)+" "+s.address(l.target)+":2377"); err != nil {
			return err
		}
		if err := s.eventually(ctx, time.Minute, n+" to be reachable", func() bool { return s.reachable(ctx, l.target) == i+2 }); err != nil {
			return err
		}
		for _, id := range strings.Fields(old) {
			if _, err := s.lab.Run(ctx, l.target, "docker node demote "+id+" >/dev/null; docker node rm --force "+id+" >/dev/null"); err != nil {
				return err
			}
		}
	}
	return nil
}
