package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

const (
	linkBits     = 16_000_000 // a second, each way
	bytesPerNode = 40_000_000
	nodesMemory  = 300_000_000 // bytes that requeen is to take at most
	largestSwarm = 100         // nodes for which requeen is made
	allLinks     = "all links carry the bytes"
	nodeVolume   = "/var/lib/docker/volumes/local/_data"
)

// fleet is a swarm with a global service, which has a volume on each node.
type fleet struct {
	*server
	nodes             []string
	memory, processor []float64 // of each backup on requeen's machine: the peak, and the seconds
}

// deployFleet deploys the service, writes its configuration with init, and makes a first backup.
func (s *server) deployFleet(ctx context.Context) (*fleet, error) {
	nodes, err := s.lab.Nodes()
	if err != nil {
		return nil, err
	}
	f := &fleet{server: s, nodes: lists.Map(nodes, func(n lab.Node) string { return n.Name })}
	if err := errors.Join(s.lab.DeployBox(ctx, func(string) {}), s.openBucket(ctx, &s.bucket)); err != nil {
		return nil, err
	}
	err = s.onHost(ctx, "docker service create -q --name local --mode global --network host --stop-signal KILL --no-resolve-image --mount src=local,dst=/data "+
		lab.BoxImage+" sh -c 'hostname >>/data/starts; exec sleep 9999999'")
	if s.env = bucketEnv; err == nil {
		s.config, err = s.initialize(ctx, s.url("requeen"))
	}
	if err == nil {
		_, err = f.backUp(ctx, "first backup")
	}
	f.memory, f.processor = nil, nil
	return f, err
}

// onAll runs a command on all nodes at once, through ssh. NODE in the command is the node's name.
func (f *fleet) onAll(ctx context.Context, command string) error {
	return errors.Join(parallel.Map(f.nodes, parallel.Unlimited, func(node string) error {
		return f.script(ctx, f.dir, "on "+node+" "+strings.ReplaceAll(command, "NODE", node))
	})...)
}

// backUp returns the seconds of a backup, which has to hold the volume of each node.
func (f *fleet) backUp(ctx context.Context, name string) (float64, error) {
	var peak int64
	seconds, err := f.seconds(name, func() error {
		run, err := f.requeen(ctx, f.config, withRestic(&peak), "apply", "-auto-approve", "-backup")
		f.processor = append(f.processor, run.processor.Seconds())
		return err
	})
	if f.memory = append(f.memory, float64(peak)); err != nil {
		return 0, err
	}
	m, err := newestManifest(filepath.Join(f.bucket.dir, "requeen"))
	if err != nil {
		return 0, err
	}
	for _, node := range f.nodes {
		if !slices.ContainsFunc(m.Data, func(d state.BackupData) bool {
			return d.Node == node && d.Kind == state.DataVolume && !d.Missing && !d.IsDoubtful()
		}) {
			return 0, fmt.Errorf("%s: the backup has no good copy of the volume on %s", name, node)
		}
	}
	return seconds, nil
}

func (f *fleet) memoryRow(of string) Row {
	return compared("memory of "+of, "bytes", f.memory, "the aim", slices.Repeat([]float64{nodesMemory}, len(f.memory)), &Bound{Max: 1})
}

// measureManyNodes measures backups in which nothing has changed.
func (s *server) measureManyNodes(ctx context.Context, r *report) error {
	f, err := s.deployFleet(ctx)
	if err != nil {
		return err
	}
	restic := fmt.Sprintf("%s RESTIC_PASSWORD=bench restic -q -r s3:http://%s/%s/by-hand/NODE ", strings.Join(bucketEnv, " "), s.bucket.address, bucketName)
	byHand := func() error { return f.onAll(ctx, restic+"backup "+nodeVolume) }
	for _, node := range f.nodes { // one at a time: on a busy processor restic would choose a key that opens faster
		if err := f.script(ctx, f.dir, "on "+node+" "+strings.ReplaceAll(restic, "NODE", node)+"init"); err != nil {
			return err
		}
	}
	if err := byHand(); err != nil {
		return err
	}
	ours, other := make([]float64, s.rounds()), make([]float64, s.rounds())
	for round := range ours {
		if ours[round], err = f.backUp(ctx, "unchanged nodes by requeen"); err != nil {
			return err
		}
		if other[round], err = f.seconds("unchanged nodes by restic", byHand); err != nil {
			return err
		}
	}
	r.add(compared(fmt.Sprintf("backup of %d nodes, nothing changed", len(f.nodes)), "s", ours, "restic on all of them at once", other, &Bound{Max: 0.5}),
		f.memoryRow("that backup"))
	perNode := spreadOf(f.processor).Median / float64(len(f.nodes))
	r.notes = append(r.notes, fmt.Sprintf("requeen, with its ssh and restic, took %.2f s of processor time for each node. For %d nodes that would be %.0f s.", perNode, largestSwarm, perNode*largestSwarm))
	return nil
}

// measureSlowLinks measures backups of new data on every node, and then the recovery of all nodes.
func (s *server) measureSlowLinks(ctx context.Context, r *report) error {
	f, err := s.deployFleet(ctx)
	if err == nil {
		err = f.limitLinks(ctx)
	}
	if err != nil {
		return err
	}
	backups, recoveries, links := make([]float64, s.rounds()), make([]float64, s.rounds()), make([]float64, s.rounds())
	for round := range links {
		if err := f.onAll(ctx, fmt.Sprintf("'head -c %d /dev/urandom >%s/new && sha256sum <%[2]s/new' >NODE.sum", bytesPerNode, nodeVolume)); err != nil {
			return err
		}
		if backups[round], err = f.backUp(ctx, "backup over slow links"); err != nil {
			return err
		}
		if links[round], err = f.seconds(allLinks, func() error { return f.onAll(ctx, "cat "+nodeVolume+"/new >/dev/null") }); err != nil {
			return err
		}
	}
	r.add(compared(fmt.Sprintf("backup of %d nodes with slow links", len(f.nodes)), "s", backups, allLinks, links, &Bound{Max: 1.3}), f.memoryRow("that backup"))
	r.notes = append(r.notes, f.operatorLimit())
	for round := range recoveries {
		if recoveries[round], err = f.recovery(ctx); err != nil {
			return err
		}
	}
	r.add(compared("their recovery until the services run", "s", recoveries, allLinks, links, &Bound{Max: 1.3}))
	return nil
}

// operatorLimit calculates from the backups how many bytes a second requeen's machine can pass on for the largest swarm.
func (f *fleet) operatorLimit() string {
	secondsPerGB := spreadOf(f.processor).Median / (float64(len(f.nodes)) * bytesPerNode / 1e9)
	perHour := 3600 / secondsPerGB
	return fmt.Sprintf("requeen, with its ssh and restic, took %.0f s of processor time for each GB. So each core of its machine passes on about %.0f GB an hour,\n"+
		"which is %.1f GB for each of %d nodes.", secondsPerGB, perHour, perHour/largestSwarm, largestSwarm)
}

func (f *fleet) limitLinks(ctx context.Context) error {
	return errors.Join(lists.Map(f.nodes, func(node string) error { return f.lab.LimitLink(ctx, node, linkBits) })...)
}

// recovery replaces all hosts, and returns after how many seconds the service runs on each. Its data must be back.
func (f *fleet) recovery(ctx context.Context) (float64, error) {
	if err := f.moveToNewHosts(ctx, f.nodes...); err != nil {
		return 0, err
	}
	if err := errors.Join(f.limitLinks(ctx), f.script(ctx, f.config, "rm -rf state cache; sync"), f.calm(ctx, calmIn)); err != nil {
		return 0, err
	}
	waiting := f.nodes
	allRun := func(ctx context.Context) bool {
		for ; len(waiting) > 0; waiting = waiting[1:] {
			var running []struct{ ID string }
			if f.call(ctx, waiting[0], "GET", runningTasksPath, nil, &running) != nil || len(running) == 0 {
				return false
			}
		}
		return true
	}
	var took time.Duration
	err := f.logged("recovery over slow links", func() (err error) {
		took, err = f.timeUntil(ctx, "the service to run on all nodes", func(ctx context.Context) error { return f.byRequeen(ctx, &loss{dir: f.config}) }, allRun)
		return err
	})
	if err != nil {
		return 0, err
	}
	f.say("recovery over slow links: %.2f s", took.Seconds())
	return rounded(took.Seconds()), f.onAll(ctx, "'sha256sum <"+nodeVolume+"/new' | cmp - NODE.sum")
}

// moveToNewHosts replaces hosts by empty ones at new addresses, and writes these into the configuration.
func (s *server) moveToNewHosts(ctx context.Context, nodes ...string) error {
	before := lists.Map(nodes, s.address)
	if err := s.lab.Replace(ctx, nodes...); err != nil {
		return err
	}
	var pairs []string
	for i, node := range nodes {
		pairs = append(pairs, before[i]+`"`, s.address(node)+`"`)
	}
	file := filepath.Join(s.config, configFile)
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(strings.NewReplacer(pairs...).Replace(string(text))), 0o600)
}
