package health

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

const (
	// MaxCrashWatchDuration is the longest time for which a caller should keep feeding observations to a CrashWatch.
	MaxCrashWatchDuration = 90 * time.Second
	// stableUptimeMargin is how much longer than its longest failed start a program must run to count as up.
	stableUptimeMargin = 10 * time.Second
	// maxFailedStartUptime is the uptime from which a crash no longer counts as a failed start.
	maxFailedStartUptime = 30 * time.Minute
	// failedStartsForCrashLoop is the number of failed starts in a row that make a crash loop.
	failedStartsForCrashLoop = 2
)

// CrashVerdict is the result of a CrashWatch.
type CrashVerdict int

// These are the possible results of a CrashWatch.
const (
	CrashUndecided CrashVerdict = iota // the observations so far are inconclusive
	StaysUp                            // the program keeps running
	StaysDown                          // the program has failed once, and was not restarted in time
	CrashLoop                          // the program has failed to start repeatedly
)

// CrashWatch decides from a series of observations whether a replica or a container is in a crash loop. A single
// observation is not enough, because it may catch the program between a start and the next crash. The zero value is
// ready for use.
type CrashWatch struct {
	latestStartHistory state.StartHistory
	// endedUptimes holds the last known uptime of each attempt that ended during the watch. A failure before the watch
	// whose uptime is unknown counts as MaxCrashWatchDuration.
	endedUptimes []time.Duration
	hasBegun     bool
}

// Observe records an observation, and returns the verdict so far.
func (w *CrashWatch) Observe(s state.StartHistory) CrashVerdict {
	switch {
	case !w.hasBegun && s.HasFailureOfUnknownLifetime && len(s.FailedAttemptLifetimes) == 0:
		w.endedUptimes = append(w.endedUptimes, MaxCrashWatchDuration)
	case w.hasBegun && w.latestStartHistory.CurrentAttemptID != s.CurrentAttemptID:
		w.endedUptimes = append(w.endedUptimes, w.latestStartHistory.Uptime)
	}
	w.latestStartHistory, w.hasBegun = s, true
	failed := w.failedStartUptimes()
	switch {
	case s.IsRunning && s.Uptime >= stableUptimeMargin+slices.Max(append(failed, 0)):
		return StaysUp
	case !s.IsRunning && len(failed) >= failedStartsForCrashLoop:
		return CrashLoop
	case s.CurrentAttemptID == "":
		return StaysDown
	}
	return CrashUndecided
}

// VerdictAtTimeout returns the verdict of a watch that is still undecided after MaxCrashWatchDuration.
func (w *CrashWatch) VerdictAtTimeout() CrashVerdict {
	switch {
	case len(w.failedStartUptimes()) >= failedStartsForCrashLoop:
		return CrashLoop
	case w.latestStartHistory.IsRunning:
		return StaysUp
	case len(w.latestStartHistory.FailedAttemptLifetimes) > 0, w.latestStartHistory.HasFailureOfUnknownLifetime:
		return StaysDown
	}
	return CrashUndecided
}

// failedStartUptimes returns the uptimes of the attempts that ended soon after they started. The uptimes come from
// Docker's task history, unless the watch has seen more failures than Docker remembers.
func (w *CrashWatch) failedStartUptimes() []time.Duration {
	isShort := func(lifetime time.Duration) bool { return lifetime < maxFailedStartUptime }
	remembered := lists.Filter(w.latestStartHistory.FailedAttemptLifetimes, isShort)
	if len(w.endedUptimes) > len(remembered) {
		return slices.Clone(w.endedUptimes)
	}
	return remembered
}
