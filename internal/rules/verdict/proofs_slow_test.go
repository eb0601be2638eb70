//go:build slow

package verdict_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestNoApplicationHoldsUpTheDrillsOfOthers(t *testing.T) {
	for _, runsPerDay := range []int{1, 24} {
		s := newServer(t)
		block := &s.cfg.Backups[0]
		block.DrillBudget = &schema.DrillBudget{Time: 5 * time.Minute, Gigabytes: 1}
		for i := range 20 {
			s.deploy(fmt.Sprintf("app%02d", i), "m1", false, 10, int64(i+1)*10e6)
		}
		s.deploy("archive", "m1", false, 10, 2e9) // in the order of their names, as they are observed
		for _, name := range []string{"broken", "large", "privileged", "slow"} {
			s.deploy(name, "m1", false, 10, 1e6)
		}
		var proofs []state.Proof
		spent, bytes, proved, began := time.Duration(0), int64(0), map[string]bool{}, s.now.AddDate(0, 0, -1)
		for range 21 {
			s.night()
			for run := range runsPerDay {
				for now := s.now.Add(time.Duration(run) * time.Hour); ; now = now.Add(time.Second) {
					r, c := s.withProofs(proofs)
					turn, found := r.NextDrill(c.Declared, c.Observed, block.Name, now, now.Add(time.Hour), func(state.Proof) bool { return false })
					if !found {
						break
					}
					p := playDrill(turn, now)
					if proofs = append(proofs, p); p.Result == state.ProofPassed {
						proved[p.Application] = true
					}
					if days := now.Sub(began) / (24 * time.Hour); spent >= days*5*time.Minute || bytes > int64(days)*1e9 || len(proofs) > 400 {
						t.Fatalf("drill %d begins on day %d, after %v and %d bytes", len(proofs), days, spent, bytes)
					}
					spent, bytes = spent+p.Spent, bytes+p.Bytes
				}
			}
		}
		if len(proved) != 22 || !proved["archive"] || !proved["large"] {
			t.Errorf("three weeks with %d runs a day proved %v", runsPerDay, proved)
		}
	}
}
