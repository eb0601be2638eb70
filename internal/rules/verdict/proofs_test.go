package verdict_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func (s *server) withProofs(proofs []state.Proof) (verdict.Report, *cluster.Cluster) {
	st := s.observe()
	st.Repositories[0].Proofs = proofs
	c := cluster.Join(s.cfg, st)
	return verdict.Judge(verdict.Input{Cluster: c, Needs: c.DueBackups.Needs(s.now, nil), Now: s.now}), c
}

func TestWhichDrillsAreAlarms(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	block := &s.cfg.Backups[0]
	results := map[rune]string{'p': state.ProofPassed, 'f': state.ProofFailed, 'F': state.ProofFailed, 'n': state.ProofInconclusive}
	after := func(days string) verdict.Report { // F is a certain failure
		var proofs []state.Proof
		for i, c := range days {
			proofs = append(proofs, state.Proof{Application: "shop", At: s.now.AddDate(0, 0, i-len(days)-1), Result: results[c], Certain: c == 'F', Checked: "2 tables", Took: 14 * time.Second})
		}
		r, _ := s.withProofs(proofs)
		return r
	}
	for days, want := range map[string]int{"p": 0, "nnn": 0, "fff": 0, "pf": 0, "pfn": 0, "pfpf": 0, "Fp": 0, "pffp": 0, "F": 1, "Fn": 1, "pff": 1, "pfnf": 1, "pffn": 1} {
		if got := after(days).AlarmingFlaws(block.Name); len(got) != want {
			t.Errorf("%s: %+v", days, got)
		}
	}
	if got := after("pn").Applications[1].Drills.Text(verdict.RelativeTimeFormatter(s.now)); got != "proved 3 days ago: 2 tables, back in 14 s; not judged 2 days ago" {
		t.Error(got)
	}
	if block.DrillExclude = []string{"shop"}; len(after("F").AlarmingFlaws(block.Name)) > 0 {
		t.Error("exclude ends no alarm")
	}
}

func TestALackOfOneBackupIsNoLastingAlarm(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	lack := state.Proof{Application: "shop", Backup: "a", At: s.now.Add(-time.Hour), Result: state.ProofFailed, Certain: true, Incomplete: true, Reason: "volume.db is missing"}
	for backup, want := range map[string]int{"a": 1, "b": 0} {
		r, _ := s.withProofs([]state.Proof{lack, {Application: "shop", Backup: backup, At: s.now, Result: state.ProofInconclusive}})
		if got := r.AlarmingFlaws(s.cfg.Backups[0].Name); len(got) != want {
			t.Errorf("%s: %+v", backup, got)
		}
	}
}

func TestWhenAnApplicationIsDrilledAgain(t *testing.T) {
	s, _, _ := shopAndBlog(t)
	block := &s.cfg.Backups[0]
	block.DrillExclude = []string{"blog"}
	results := map[rune]string{'p': state.ProofPassed, 'f': state.ProofFailed, 'n': state.ProofInconclusive}
	for _, c := range []struct {
		history    string
		hasChanged bool
		repeat     time.Duration
		days       int
	}{
		{"p", false, 0, 7}, {"p", true, 0, 1}, {"p", false, 24 * time.Hour, 1}, {"p", false, 30 * 24 * time.Hour, 30},
		{"pf", false, 0, 1}, {"pff", false, 0, 1}, {"pn", false, 0, 1}, {"f", false, 0, 1}, {"ff", false, 0, 7}, {"nn", false, 0, 7}, {"nn", true, 0, 1},
	} {
		block.DrillBudget = &schema.DrillBudget{Time: 5 * time.Minute, Gigabytes: 10, RepeatAfter: c.repeat}
		for _, age := range []int{c.days - 1, c.days} {
			var proofs []state.Proof
			for i, result := range c.history {
				proofs = append(proofs, state.Proof{Application: "shop", At: s.now.AddDate(0, 0, i+1-len(c.history)-age), Result: results[result], Bytes: 1, Fingerprint: "a"})
			}
			r, joined := s.withProofs(proofs)
			turn, found := r.NextDrill(joined.Declared, joined.Observed, block.Name, s.now, s.now.Add(time.Hour), func(state.Proof) bool { return c.hasChanged })
			if found != (age == c.days) || (turn.PassedFingerprint == "a") != (found && c.history == "p") {
				t.Errorf("%+v after %d days: %+v, %v", c, age, turn, found)
			}
		}
	}
}

func playDrill(turn verdict.ScheduledDrill, now time.Time) state.Proof {
	p := state.Proof{Application: turn.Application, At: now, Result: state.ProofPassed, Spent: 45 * time.Second, Bytes: turn.Bytes}
	switch {
	case p.Application == "large" && turn.Timeout > 8*time.Minute:
		p.Spent = 8 * time.Minute
	case p.Application == "slow" || p.Application == "large" || p.Spent > turn.Timeout:
		p.Result, p.Reason, p.Spent, p.Postponed = state.ProofInconclusive, turn.TimeoutReason, turn.Timeout, turn.PostponesOnTimeout
	case p.Application == "privileged":
		p.Result = state.ProofInconclusive
	case p.Application == "broken":
		p.Result, p.Certain = state.ProofFailed, true
	}
	return p
}
