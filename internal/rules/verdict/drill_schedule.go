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

// minRemainingTimeForDrill is the minimum time that must be left for a drill to be started.
const minRemainingTimeForDrill = 15 * time.Second

// maxBudgetDaysPerDrill is how many days' worth of the drill budget a single drill may use.
const maxBudgetDaysPerDrill = 7

// ScheduledDrill describes the application that a schedule should drill next, and the limits of that drill.
type ScheduledDrill struct {
	Application        string
	Bytes              int64
	MaxBytes           int64 // a larger application is not drilled, and its result is "not judged"
	Timeout            time.Duration
	TimeoutReason      string // the reason to record if the drill exceeds Limit
	PassedFingerprint  string // the fingerprint from the application's last drill, if that drill passed
	PostponesOnTimeout bool   // if the drill exceeds Limit, it is postponed and the application stays next in line
}

// NextDrill returns the application that a block's schedule should drill now. found is false if no drill is due or
// today's budget is used up. A drill that exceeds the daily budget is charged to the following days. Each application
// is drilled at most once a day, whatever the result. hasChanged reports whether an application differs from the
// fingerprint of its last drill.
func (r Report) NextDrill(
	cfg *schema.Config, st *state.State, block string, now, end time.Time, hasChanged func(last state.Proof) bool,
) (_ ScheduledDrill, found bool) {
	all, budget := allDrillResults(st, now), cfg.Backup(block).DrillBudget
	midnight := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	dayBytes := budget.Gigabytes * 1e9
	timeLeft, bytesLeft, isFirst := budget.Time, dayBytes, true
	for day := -4 * maxBudgetDaysPerDrill; day <= 0; day++ {
		timeLeft, bytesLeft, isFirst = min(timeLeft, 0)+budget.Time, min(bytesLeft, 0)+dayBytes, true
		for _, p := range all {
			isOfDay := !p.At.Before(midnight.AddDate(0, 0, day)) && p.At.Before(midnight.AddDate(0, 0, day+1))
			if p.Spent > 0 && isOfDay {
				timeLeft, bytesLeft, isFirst = timeLeft-p.Spent, bytesLeft-p.Bytes, false
			}
		}
	}
	waiting := lists.Filter(r.Applications, func(a Application) bool {
		hasBackup := a.State == Protected || a.State == AtRisk
		isInBackup := a.isDeployed && slices.Contains(r.applicationsByBlock[block], a.Name) && hasBackup
		record := drillHistoryOf(all, a.Name)
		isSettled := record.last.Result == state.ProofPassed || record.hasRepeatedResult && record.alarmReason() == ""
		isDue := !isSettled || record.last.At.Add(budget.Interval()).Before(midnight.Add(oneDay)) || hasChanged(record.last)
		isEligible := isInBackup && !isDrillExcluded(cfg, a.Name)
		return isEligible && a.Drills.At.Before(midnight) && isDue
	})
	limit := min(maxBudgetDaysPerDrill*budget.Time, end.Sub(now))
	if len(waiting) == 0 || min(timeLeft, limit) < minRemainingTimeForDrill {
		return ScheduledDrill{}, false
	}
	a := slices.MinFunc(waiting, func(a, b Application) int {
		byWait := drillHistoryOf(all, a.Name).queuedSince().Compare(drillHistoryOf(all, b.Name).queuedSince())
		return cmp.Or(byWait, cmp.Compare(a.Bytes, b.Bytes))
	})
	t := ScheduledDrill{
		Application: a.Name, Bytes: a.Bytes, MaxBytes: maxBudgetDaysPerDrill * dayBytes, Timeout: limit,
		PostponesOnTimeout: !isFirst && limit < maxBudgetDaysPerDrill*budget.Time,
		TimeoutReason: "it needs more than " + words.Span(limit) +
			" (a drill may use a week's time_per_day, and must end before the next backup)",
	}
	if last := drillHistoryOf(all, a.Name).last; last.Result == state.ProofPassed {
		t.PassedFingerprint = last.Fingerprint
	}
	// An application that exceeds the rest of today's budget goes first on another day.
	return t, a.Bytes > t.MaxBytes || min(a.Bytes, dayBytes) <= bytesLeft
}

// queuedSince returns the time by which applications are queued for drills, normally that of the last drill. A first
// failure that is or may become an alarm gets the earliest time, so that its drill is repeated before all others.
func (r drillHistory) queuedSince() time.Time {
	isFirstFailure := len(r.failuresSinceLastPass) == 1 && r.last.Result == state.ProofFailed
	if isFirstFailure && (r.last.Certain || r.lastPassed.Result != "") {
		return time.Time{}.Add(-1)
	}
	return r.last.At
}
