//go:build lab

package scenario

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/seed"
)

// event is something that happens in a month. The rules are checked after it, and it may check them on its way.
// It ends with all nodes active and all applications deployed as at first.
type event struct {
	name string
	run  func(*editedSwarm)
}

// monthLength is how many events a month takes from each list.
type monthLength struct{ livingEdits, deadEdits, data, others int }

var (
	shortMonth = monthLength{1, 1, 2, 2}
	longMonth  = monthLength{len(editsOfLivingNodes), len(editsOfDeadNodes), len(dataEvents), len(otherEvents)}
)

// drawn returns a month's events in a random order. Successive seeds take successive parts of each list, so
// that a few short months have all events.
func (l monthLength) drawn() []event {
	some := func(list []event, n int) (events []event) {
		for i := range n {
			events = append(events, list[(seed.Value()*n+i)%len(list)])
		}
		return events
	}
	events := slices.Concat(some(editsOfLivingNodes, l.livingEdits), some(editsOfDeadNodes, l.deadEdits),
		some(dataEvents, l.data), some(otherEvents, l.others))
	rand.New(rand.NewPCG(uint64(seed.Value()), 0)).Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
	return events
}

// month runs the drawn events as subtests, up to the first that does not end green. The swarm has three managers and the worker w1.
func (s *swarm) month(length monthLength) { s.monthAfter((*editedSwarm).initialises, length) }

// monthAfter is a month whose configuration comes from begin.
func (s *swarm) monthAfter(begin func(*editedSwarm), length monthLength) {
	e := &editedSwarm{shop: &shop{swarm: s}, clones: s.t.TempDir(), removed: map[string]string{}, expected: newExpectations(), writer: newAcknowledger()}
	s.altered = true
	worker, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "worker", Join: true})
	must(s.t, err)
	e.deploys(worker.Name)
	ctx, stop := context.WithCancel(s.ctx)
	var writing sync.WaitGroup
	writing.Go(func() { e.writer.run(ctx) })
	defer writing.Wait()
	defer stop()
	e.awaitsAnswers()
	e.backedUp = e.writer.sofar()
	begin(e)
	e.checksTies()
	isGreen := true
	parent := s.t
	defer func() { s.t = parent }()
	for i, event := range length.drawn() {
		if !isGreen {
			return
		}
		parent.Run(event.name, func(t *testing.T) {
			s.t, e.random = t, rand.New(rand.NewPCG(uint64(seed.Value()), uint64(1+i))) // -run changes no draw
			isGreen = false
			event.run(e)
			isGreen = e.checksRules()
		})
	}
}

// initialises takes the configuration that init writes, and lets it remove nodes.
func (e *editedSwarm) initialises() {
	e.does("init", "-name", e.lab.Name(), "-out", "written", "-from", "ssh://root@"+e.address("m1"), "-repository", "file://"+e.repository(), "-identity", e.identity())
	e.adopts("written/cluster.rq.hcl")
	e.enables("prune_nodes")
}
