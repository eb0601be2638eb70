package verdict

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// shortestDrill is the time with less of which no drill begins.
const shortestDrill = 15 * time.Second

// budgetDays is the number of days whose budget one drill may take.
const budgetDays = 7

// Turn is the next drill of a schedule.
type Turn struct {
	Application string
	Bytes       int64
	MostBytes   int64 // with more it is not judged
	Limit       time.Duration
	Timeout     string // the reason to record if Limit ends it
	Proved      string // the fingerprint of its last drill, if that was a proof
	Postpones   bool   // the application keeps its turn if Limit ends it
}

// NextTurn returns the application that a block's schedule drills now, if now's calendar day has budget left. The next
// days pay for a drill that takes more. Each is tried once a day at most, and any result ends its turn.
// hasChanged reports whether an application differs from the fingerprint of its last drill.
func (r Report) NextTurn(cfg *schema.Config, st *state.State, block string, now, end time.Time, hasChanged func(last state.Proof) bool) (_ Turn, found bool) {
	all, budget := proofsIn(st, now), cfg.Backup(block).DrillBudget
	midnight := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	dayBytes := budget.Gigabytes * 1e9
	timeLeft, bytesLeft, isFirst := budget.Time, dayBytes, true
	for day := -4 * budgetDays; day <= 0; day++ {
		timeLeft, bytesLeft, isFirst = min(timeLeft, 0)+budget.Time, min(bytesLeft, 0)+dayBytes, true
		for _, p := range all {
			isOfDay := !p.At.Before(midnight.AddDate(0, 0, day)) && p.At.Before(midnight.AddDate(0, 0, day+1))
			if p.Spent > 0 && isOfDay {
				timeLeft, bytesLeft, isFirst = timeLeft-p.Spent, bytesLeft-p.Bytes, false
			}
		}
	}
	waiting := lists.Filter(r.Applications, func(a Application) bool {
		isInBackup := a.isDeployed && slices.Contains(r.byBlock[block], a.Name) && (a.State == Protected || a.State == AtRisk)
		record := recordOf(all, a.Name)
		isSettled := record.last.Result == state.Proved || record.isRepeated && record.alarm() == ""
		isDue := !isSettled || record.last.At.Add(budget.Interval()).Before(midnight.Add(proofDay)) || hasChanged(record.last)
		return isInBackup && !isDrillExcluded(cfg, a.Name) && a.Drills.At.Before(midnight) && isDue
	})
	limit := min(budgetDays*budget.Time, end.Sub(now))
	if len(waiting) == 0 || min(timeLeft, limit) < shortestDrill {
		return Turn{}, false
	}
	a := slices.MinFunc(waiting, func(a, b Application) int {
		return cmp.Or(recordOf(all, a.Name).waitsSince().Compare(recordOf(all, b.Name).waitsSince()), cmp.Compare(a.Bytes, b.Bytes))
	})
	t := Turn{Application: a.Name, Bytes: a.Bytes, MostBytes: budgetDays * dayBytes, Limit: limit, Postpones: !isFirst && limit < budgetDays*budget.Time,
		Timeout: "it needs more than the " + words.Span(limit) + " that a week of time_per_day and the next backup leave"}
	if last := recordOf(all, a.Name).last; last.Result == state.Proved {
		t.Proved = last.Fingerprint
	}
	return t, a.Bytes > t.MostBytes || min(a.Bytes, dayBytes) <= bytesLeft // else it is the first on another day
}

// waitsSince orders the turns. A first failure that is or may become an alarm is repeated before all others.
func (r drillRecord) waitsSince() time.Time {
	isFirstFailure := len(r.failures) == 1 && r.last.Result == state.ProofFailed
	if isFirstFailure && (r.last.Certain || r.proved.Result != "") {
		return time.Time{}.Add(-1)
	}
	return r.last.At
}
