package backup

import (
	"testing"
	"testing/synctest"

	"github.com/requeen/requeen/apply/ports"
)

// TestAMemberWaitsOnlyForNodesThatMayHaveOne has a third node of the application, and a fourth of another one that never begins.
func TestAMemberWaitsOnlyForNodesThatMayHaveOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &nodeBarrier{changed: make(chan struct{})}
		first, second, third := r.addParticipant([]string{"kv/"}), r.addParticipant([]string{"kv/"}), r.addParticipant([]string{"kv/"})
		r.addParticipant([]string{"shop/"})
		met := make(chan ports.Meeting, 2)
		for _, p := range []*barrierNode{first, second} {
			p.releaseConcurrencySlot = func() {}
			p.Announce([]string{"kv/etcd"})
			go func() { met <- p.Meet(t.Context(), "kv/etcd", true) }()
		}
		if synctest.Wait(); len(met) > 0 {
			t.Fatal("they have met before the third node has said what it has")
		}
		third.Announce(nil)
		for range 2 {
			if m := <-met; m.Nodes != 2 || !m.AllAgree {
				t.Errorf("the meeting is %+v", m)
			}
		}
		go second.leave()
		if m := first.Meet(t.Context(), "kv/etcd", true); m.AllAgree {
			t.Error("a node that has given up agrees")
		}
	})
}
