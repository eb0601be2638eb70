//go:build lab

package scenario

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"testing"
)

// killed kills apply once in a recovery, after a journal write that is drawn by the seed;
// make torture takes every eighth one. It is gone on with from the journal, or without it by a
// new plan, as on another machine; in make torture these take turns.
func (r *stories) killed(name string, lost ...string) {
	if r.writes[rungOf(lost)] == 0 {
		r.t.Run(name+": count the journal's writes", func(t *testing.T) {
			r.begin(t, func(s *swarm) {
				before := s.lostAfterBackup(lost)
				s.recovers(rungOf(lost), "")
				s.recovered(before, "w1")
				r.writes[rungOf(lost)] = s.journalled()
			})
		})
	}
	type point struct {
		write   int
		journal string
	}
	var points []point
	journals := []string{"with the journal", "without it"}
	for _, journal := range journals {
		for n := range r.writes[rungOf(lost)] {
			points = append(points, point{n + 1, journal})
		}
	}
	if torture() {
		points = slices.DeleteFunc(points, func(p point) bool {
			return p.write%8 != turn()%8 || (p.write/8+turn()/8)%2 == 0 == (p.journal == journals[0])
		})
	} else if len(points) > 0 {
		points = []point{points[seeded().IntN(len(points))]}
	}
	for _, p := range points {
		r.tell(fmt.Sprintf("%s, write %d, %s", name, p.write, p.journal), func(s *swarm) {
			s.recoveryKilledAfter(p.write, p.journal == "with the journal", lost)
		})
	}
}

func rungOf(lost []string) string {
	if len(lost) == len(managerNames) {
		return "restore"
	}
	return "force_new_cluster"
}

// journalled is how many writes the longest journal holds, which is the
// recovery's.
func (s *swarm) journalled() int {
	s.t.Helper()
	most := bytes.Count(s.longestJournal(), []byte("\n"))
	if most < 20 {
		s.t.Fatalf("the longest journal has %d writes", most)
	}
	return most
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

func (s *swarm) recoveryKilledAfter(n int, journal bool, lost []string) {
	before := s.lostAfterBackup(lost)
	p := s.plans(rungOf(lost), "")
	r := s.runWith([]string{fmt.Sprintf("%s=%d", killVariable, n)}, "apply", "-digest", p.Digest, "recovery.plan")
	if r.status != -1 {
		s.t.Fatalf("apply was not killed: exit %d", r.status)
	}
	s.plaintextGoes()
	if journal {
		s.does("apply", "-digest", p.Digest, "recovery.plan")
	} else {
		must(s.t, os.RemoveAll(s.journal))
		s.plansToTheEnd()
	}
	s.recovered(before, sameNodes(lost)...)
	s.nextPlanAfterPoint(n)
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
