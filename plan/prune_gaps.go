package plan

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/retention"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/keeping"
)

// retainAcrossGaps keeps the backups that would stay if a recent gap was a jump of the clock. The real time
// across such a jump is between a moment and max_age, so both ends are tried.
func (p *planner) retainAcrossGaps(n *cluster.Need, r *state.Repository, m cluster.Measure, made []keeping.Coming, verdicts []retention.Verdict) {
	gaps, held := state.Gaps(n.Block.Name, n.Block.MaxAge, r.Backups, m.Now), 0
	for i, gap := range gaps {
		for _, interval := range []time.Duration{time.Second, n.Block.MaxAge} {
			correct := func(at time.Time) time.Time { return state.WithoutGaps(at, gaps[i:], interval) }
			for _, other := range judgeCorrected(n, r.Backups, m, made, correct) {
				v := lists.Pointer(verdicts, func(v *retention.Verdict) bool { return v.ID == other.ID && !v.Keep })
				if v != nil && other.Keep && !v.At.After(gap.From) {
					v.Keep, v.Reason = true, retention.Kept+"the clock may have jumped ahead"
					held++
				}
			}
		}
	}
	if held > 0 {
		last := gaps[len(gaps)-1]
		p.hazard(diag.ClockMayBeAhead, 0, "", "No backup was made from %s to %s, or the clock has jumped ahead. So repository %q keeps %s longer, at most until %s",
			words.Time(last.From), words.Time(last.To), r.Name, ofBlock(held, n.Block.Name), last.To.Add(state.ChangeRetention).Format(time.DateOnly))
	}
}

// judgeCorrected judges a block's backups with corrected times.
func judgeCorrected(n *cluster.Need, backups []state.Backup, m cluster.Measure, made []keeping.Coming, correct func(time.Time) time.Time) []retention.Verdict {
	backups, made, m.Now = slices.Clone(backups), slices.Clone(made), correct(m.Now)
	for i := range backups {
		backups[i].TakenAt, backups[i].UploadedAt = correct(backups[i].TakenAt), correct(backups[i].UploadedAt)
	}
	for i := range made {
		made[i].At, made[i].Stored = correct(made[i].At), correct(made[i].Stored)
	}
	verdicts, _ := keeping.Judge(m, keepRules(n, backups, m.Now), backups, made...) // pruneOne has checked the rules
	return verdicts
}
