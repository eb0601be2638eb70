//go:build lab

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// stories are losses of one swarm, each of which ends with a whole one. Where
// one does not, the swarm is put back for the next.
type stories struct {
	t       *testing.T
	s       *swarm
	spoiled bool
}

func newStories(t *testing.T, o lab.Options) *stories {
	s := newSwarm(t, o)
	s.on("m1", `docker node update --label-add zone=a m2 >/dev/null
		docker node update --label-add zone=b m3 >/dev/null
		docker node update --label-add disk=fast w1 >/dev/null`)
	must(t, s.lab.Snapshot(s.ctx, lab.DefaultSnapshot))
	s.allBack()
	return &stories{t: t, s: s}
}

// tell tells a story; a torture that goes on does not tell again what passed.
func (r *stories) tell(name string, story func(*swarm)) {
	r.t.Run(name, func(t *testing.T) { r.begin(t, story) })
}

func (r *stories) begin(t *testing.T, story func(*swarm)) {
	if r.spoiled {
		must(t, r.s.lab.Reset(r.s.ctx, lab.DefaultSnapshot))
	}
	r.spoiled = true
	t.Cleanup(func() { enginesSay(t, r.s.lab) }) // the reset takes their logs away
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
