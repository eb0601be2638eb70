//go:build lab

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestThreeManagers backs up and recovers one swarm in the ways that matter most. The rarer cases, and the other
// kill points, are in torture_swarm_test.go and torture_recovery_test.go.
func TestThreeManagers(t *testing.T) {
	r := newStories(t, lab.Options{Name: "three", Suite: "sid", Managers: 3, Workers: 1})
	r.tell("a backup", func(s *swarm) { s.opensByHand(s.backsUp()) })
	r.tell("a backup is killed and continued", func(s *swarm) { s.killedAfter(6) })
	r.tell("a backup is booted", (*swarm).drills)
	r.tell("the quorum is lost", (*swarm).twoReplaced)
	r.tell("auto-lock", (*swarm).lockedRotates)
	r.tell("a reviewed plan", (*swarm).reviewedPlan)
	if torture() {
		r.tell("every engine is stopped", (*swarm).allStopped)
		r.tell("every disk is new", (*swarm).refusesOnEmptyDisks)
	}
	r.tell("a recovery is killed and continued", func(s *swarm) {
		s.recoveryKilledAfter(func(recoveryPlan) int { return 11 }, true, []string{"m2", "m3"})
	})
	r.tell("two repositories, and data of stopped services", func(s *swarm) {
		s.altered = true // it leaves services behind
		k := s.fresh(s.t).keptTwice()
		k.copies()
		if torture() {
			k.differs()
		}
		k.data()
		if torture() {
			k.cutWhileRead()
			k.schedules()
			k.lost()
		}
	})
}
