package health

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

const (
	// CrashWatchLimit is how long a CrashWatch is worth continuing.
	CrashWatchLimit = 90 * time.Second
	// provingTime is how long a program has to run, beyond the lifetime of its failed starts, to count as up.
	provingTime = 10 * time.Second
	// longestFailedStart is the lifetime above which a program had been up before it failed.
	longestFailedStart = 30 * time.Minute
	// loopLength is the number of failed starts in a row that make a crash loop.
	loopLength = 2
)

// CrashVerdict is the result of a CrashWatch.
type CrashVerdict int

// The verdicts of a CrashWatch.
const (
	CrashUndecided CrashVerdict = iota // the starts so far prove nothing
	StaysUp
	StaysDown // it has failed once, and is not started again in time
	CrashLoop
)

// CrashWatch decides whether a replica or a container is in a crash loop. A single observation can't: it may meet
// the program between its start and its next crash. The zero value is ready for use.
type CrashWatch struct {
	latest state.Starts
	// ended are the last known uptimes of the attempts that have ended during the watch. A failure before the watch
	// whose lifetime is unknown counts as CrashWatchLimit.
	ended    []time.Duration
	hasBegun bool
}

// Add records an observation, and returns the verdict so far.
func (w *CrashWatch) Add(s state.Starts) CrashVerdict {
	switch {
	case !w.hasBegun && s.HasFailedBefore && len(s.Failures) == 0:
		w.ended = append(w.ended, CrashWatchLimit)
	case w.hasBegun && w.latest.Attempt != s.Attempt:
		w.ended = append(w.ended, w.latest.Uptime)
	}
	w.latest, w.hasBegun = s, true
	failed := w.failedStarts()
	switch {
	case s.IsRunning && s.Uptime >= provingTime+slices.Max(append(failed, 0)):
		return StaysUp
	case !s.IsRunning && len(failed) >= loopLength:
		return CrashLoop
	case s.Attempt == "":
		return StaysDown
	}
	return CrashUndecided
}

// AtLimit returns the verdict of a watch that is still undecided after CrashWatchLimit.
func (w *CrashWatch) AtLimit() CrashVerdict {
	switch {
	case len(w.failedStarts()) >= loopLength:
		return CrashLoop
	case w.latest.IsRunning:
		return StaysUp
	case len(w.latest.Failures) > 0, w.latest.HasFailedBefore:
		return StaysDown
	}
	return CrashUndecided
}

// failedStarts returns the lifetimes of the attempts that ended soon after their start. They come from the engine's
// history, unless the watch has seen more of them than the engine remembers.
func (w *CrashWatch) failedStarts() []time.Duration {
	isShort := func(lifetime time.Duration) bool { return lifetime < longestFailedStart }
	remembered := lists.Filter(w.latest.Failures, isShort)
	if len(w.ended) > len(remembered) {
		return slices.Clone(w.ended)
	}
	return remembered
}
