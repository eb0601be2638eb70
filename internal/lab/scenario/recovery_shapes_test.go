//go:build lab

package scenario

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

func ofShape(t *testing.T, o lab.Options) *swarm {
	t.Helper()
	s := newSwarm(t, o)
	s.allBack()
	s.append(`
recovery {
  allow = ["start", "unlock", "force_new_cluster", "restore"]
}
`)
	return s
}

// threeOfFive has three of five managers come back with new disks: the two others
// keep their node IDs.
func (s *swarm) threeOfFive() {
	before := s.holdings("m1")
	s.loses("m3", "m4", "m5")
	s.leaderless("m1", "m2")
	p := s.recovers("force_new_cluster", "")
	if !slices.Contains([]string{"m1", "m2"}, p.Recovery.Node) {
		s.t.Errorf("the cluster was forced out of %s", p.Recovery.Node)
	}
	s.recovered(before, "m1", "m2")
	s.asideOf(p, p.Recovery.Node)
	s.safetyCopy()
	s.nextPlanBacksUp()
}

// onlyReplaced has the only manager come back with a new disk, after a backup.
func (s *swarm) onlyReplaced() {
	worker := s.backsUpContainersOf("w1")
	before := s.holdings("m1")
	s.loses("m1")
	s.recovers("restore", "m1")
	s.recovered(before, "m1", "w1")
	s.stillRun("w1", worker)
	s.nextPlanBacksUp()
}

// oneOfTwo has one of two managers come back with a new disk. Two can spare none
// for a backup, so the first one is made while both run.
func (s *swarm) oneOfTwo() {
	before, worker := s.holdings("m1"), s.containers("w1")
	s.loses("m2")
	s.leaderless("m1")
	p := s.recovers("force_new_cluster", "m1")
	s.recovered(before, "m1", "w1")
	s.stillRun("w1", worker)
	s.asideOf(p, "m1")
	s.safetyCopy()
	next := s.planFile("next.plan")
	if next.Recovery != nil || len(next.Steps) > 0 {
		s.t.Errorf("after the recovery there is more to do: %+v", next)
	}
	if len(next.Unmet) > 0 {
		s.t.Errorf("want the first backup to be made, have %+v", next.Unmet)
	}
}
