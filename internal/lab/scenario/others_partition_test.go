//go:build lab && torture

package scenario

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// majorityOutOfSight has a manager cut off from the two others, which go on as a quorum
// where the operator can't see them either. He takes them for dead; a worker hears them,
// and so nothing is forced and no engine stopped.
func (s *swarm) majorityOutOfSight() {
	s.lead("m2")
	away := []string{"m2", "m3"}
	must(s.t, s.lab.Cut(s.ctx, "m1", away...))
	s.atOnce(away, func(n string) error { return s.lab.Cut(s.ctx, n, lab.CutOperator) })
	s.leaderless("m1")
	before := s.enginesOf("m1")
	env := slices.Clone(s.env)
	s.env = append(s.env, "RQ_TESTONLY_LOOKED_BEFORE=150s")
	s.append("\nrecovery {\n  allow       = [\"force_new_cluster\"]\n  assume_dead = [\"m2\", \"m3\"]\n}\n")
	p := s.plans("force_new_cluster", "m1")
	begin := time.Now()
	s.refuses([]string{"RQ410", "m2 (", "from w1 and w2"}, "apply", "-digest", p.Digest, "recovery.plan")
	s.t.Logf("refused after %.1f s", time.Since(begin).Seconds())
	if now := s.enginesOf("m1"); now != before {
		s.t.Errorf("m1 was touched:\nbefore %s\nafter  %s", before, now)
	}
	s.env = env
	s.atOnce(managerNames, func(n string) error { return s.lab.Heal(s.ctx, n) })
	s.allBack()
	s.oneSwarm()
}
