package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// shortestDrill is the time with less of which no drill begins.
const shortestDrill = 15 * time.Second

// Turn is the next drill of a schedule.
type Turn struct {
	Application string
	Bytes       int64
	Limit       time.Duration
	Refusal     string // why it can't be judged within any day's budget; then nothing is started
	Timeout     string // the reason to record if Limit ends it
	Postpones   bool   // the application keeps its turn if Limit ends it
}

// NextTurn returns the application that a block's schedule drills now, within the budget of now's calendar day and
// before end. Each is tried once a day at most. Any result ends its turn, so none can hold up the others.
func (r Report) NextTurn(c *cluster.Cluster, block string, now, end time.Time) (_ Turn, found bool) {
	all, budget := proofsIn(c.Observed, now), c.Declared.Backup(block).DrillBudget
	midnight := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	timeLeft, bytesLeft := budget.Time, budget.Gigabytes*1e9
	for _, p := range all {
		if p.Spent > 0 && !p.At.Before(midnight) {
			timeLeft, bytesLeft = timeLeft-p.Spent, bytesLeft-p.Bytes
		}
	}
	waiting := lists.Filter(r.Applications, func(a Application) bool {
		isInBackup := a.isDeployed && slices.Contains(r.byBlock[block], a.Name) && (a.State == Protected || a.State == AtRisk)
		return isInBackup && !isDrillExcluded(c, a.Name) && a.Drills.At.Before(midnight)
	})
	limit := min(timeLeft, end.Sub(now))
	if len(waiting) == 0 || limit < shortestDrill {
		return Turn{}, false
	}
	a := slices.MinFunc(waiting, func(a, b Application) int {
		return cmp.Or(recordOf(all, a.Name).waitsSince().Compare(recordOf(all, b.Name).waitsSince()), cmp.Compare(a.Bytes, b.Bytes))
	})
	t := Turn{Application: a.Name, Bytes: a.Bytes, Limit: limit, Timeout: "the day's time for drills was over", Postpones: true}
	switch {
	case a.Bytes > budget.Gigabytes*1e9:
		t.Refusal = fmt.Sprintf("its %s are more than gigabytes_per_day", words.DecimalSize(a.Bytes))
	case timeLeft == budget.Time:
		t.Postpones, t.Timeout = false, "it needs more than the "+words.Span(limit)+" that time_per_day and the next backup leave"
	case a.Bytes > bytesLeft || recordOf(all, a.Name).last.Spent > limit:
		return Turn{}, false // it is the first tomorrow
	}
	return t, true
}

// waitsSince orders the turns. A first failure that is or may become an alarm is repeated before all others.
func (r drillRecord) waitsSince() time.Time {
	isFirstFailure := len(r.failures) == 1 && r.last.Result == state.ProofFailed
	if isFirstFailure && (r.last.Certain || r.proved.Result != "") {
		return time.Time{}.Add(-1)
	}
	return r.last.At
}
