//go:build lab

package scenario

import (
	"os"
	"slices"
)

func rungOf(lost []string) string {
	if len(lost) == len(managerNames) {
		return "restore"
	}
	return "force_new_cluster"
}

func (s *swarm) lostAfterBackup(lost []string) holdings {
	s.t.Helper()
	if len(lost) == len(managerNames) {
		s.does("apply", "-auto-approve")
		s.allBack()
		must(s.t, os.RemoveAll(s.journal))
	}
	before := s.holdings("m1")
	s.loses(lost...)
	return before
}

// recoveryKilledAfter kills apply after a journal write that is chosen for its plan. The recovery is continued from
// the journal, or without it by a new plan, as on another machine.
func (s *swarm) recoveryKilledAfter(write func(recoveryPlan) int, journal bool, lost []string) {
	before := s.lostAfterBackup(lost)
	p := s.plans(rungOf(lost), "")
	s.isKilledAfter(write(p), p)
	s.plaintextGoes()
	if journal {
		s.does("apply", "-digest", p.Digest, "recovery.plan")
	} else {
		must(s.t, os.RemoveAll(s.journal))
		s.plansToTheEnd()
	}
	s.recovered(before, sameNodes(lost)...)
	s.nextPlanBacksUp()
}

// plansToTheEnd plans and applies until no plan has a step any more. Goals with the codes of
// unmet may stay so.
func (s *swarm) plansToTheEnd(unmet ...string) {
	s.t.Helper()
	for range 4 {
		p := s.planFile("again.plan")
		if len(p.Steps) == 0 {
			if slices.ContainsFunc(p.Unmet, func(u hazard) bool { return !slices.Contains(unmet, u.Code) }) {
				s.t.Fatalf("nothing is planned, and unmet is %+v", p.Unmet)
			}
			return
		}
		s.does("apply", "-digest", p.Digest, "again.plan")
	}
	if p := s.planFile("again.plan"); len(p.Steps) > 0 {
		s.t.Fatalf("after four plans a fifth has %+v", p.Steps)
	}
}
