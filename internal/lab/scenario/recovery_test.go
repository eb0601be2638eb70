//go:build lab

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// more are the stories that only make torture tells.
func (r *stories) more() {
	r.inTurn("auto-locked: every engine is stopped", (*swarm).lockedAllStopped)
	r.inTurn("auto-locked: every disk is new", (*swarm).lockedAllReplaced)
	r.inTurn("auto-locked: every manager is fenced with its disk", (*swarm).lockedFencedReturn)
	r.inTurn("auto-locked: killed when the new key is to be delivered", (*swarm).lockedCutAtDelivery)
	r.inTurn("two managers are fenced with their disks", (*swarm).fencedReturn)
	r.inTurn("an old majority returns", (*swarm).oldMajority)
	r.inTurn("a backup's source returns", (*swarm).sourceReturns)
	r.moreExpired()
	r.inTurn("nodes that joined after the backup return", (*swarm).laterJoined)
	r.inTurn("nodes with a newer root CA return", (*swarm).newerRoot)
	r.inTurn("a majority with a newer root CA returns", (*swarm).newerRootMajority)
	r.inTurn("taken back to before the root CA was rotated", (*swarm).newerRootAsked)
	r.inTurn("with sudo, out of a link", (*swarm).forcedFromLink)
	r.inTurn("with sudo, into a mount, a link and another file system", (*swarm).restoredElsewhere)
}

// stories are losses of one swarm, each of which ends with a whole one. Where
// one does not, the swarm is put back for the next.
type stories struct {
	t       *testing.T
	s       *swarm
	spoiled bool
	writes  map[string]int // by rung, of a whole recovery's journal
	steps   map[string][]intent
}

func newStories(t *testing.T, o lab.Options) *stories {
	s := newSwarm(t, o)
	s.on("m1", `docker node update --label-add zone=a m2 >/dev/null
		docker node update --label-add zone=b m3 >/dev/null
		docker node update --label-add disk=fast w1 >/dev/null`)
	must(t, s.lab.Snapshot(s.ctx, lab.DefaultSnapshot))
	s.allBack()
	return &stories{t: t, s: s, writes: map[string]int{}, steps: map[string][]intent{}}
}

// tell tells a story; a torture that goes on does not tell again what passed.
func (r *stories) tell(name string, story func(*swarm)) {
	reported(r.t, name, func(t *testing.T) { r.begin(t, story) })
}

func (r *stories) begin(t *testing.T, story func(*swarm)) {
	if r.spoiled {
		must(t, r.s.lab.Reset(r.s.ctx, lab.DefaultSnapshot))
	}
	r.spoiled = true
	s := r.s.fresh(t)
	s.altered = false
	s.allBack()
	must(t, s.lab.WaitServices(s.ctx, "m1"))
	s.append(`
recovery {
  allow = ["start", "unlock", "force_new_cluster", "restore"]
}
`)
	story(s)
	r.spoiled = t.Failed() || s.altered
}
