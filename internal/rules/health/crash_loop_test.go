package health_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
)

func TestCrashWatch(t *testing.T) {
	const second, day = time.Second, 24 * time.Hour
	running := func(attempt string, uptime time.Duration, failures ...time.Duration) state.StartHistory {
		return state.StartHistory{CurrentAttemptID: attempt, IsRunning: true, Uptime: uptime, FailedAttemptLifetimes: failures}
	}
	waiting := func(attempt string, failures ...time.Duration) state.StartHistory {
		return state.StartHistory{CurrentAttemptID: attempt, FailedAttemptLifetimes: failures}
	}
	for name, c := range map[string]struct {
		observed     []state.StartHistory // only the last one may decide
		reachesLimit bool
		want         health.CrashVerdict
	}{
		"refuses the login": {observed: []state.StartHistory{running("a", day)}, want: health.StaysUp},
		"is deployed": {
			observed: []state.StartHistory{running("a", second), waiting("b"), running("b", second), running("b", 12*second)},
			want:     health.StaysUp,
		},
		"was killed once": {
			observed: []state.StartHistory{waiting("a", day), running("a", second, day), running("a", 10*second, day)},
			want:     health.StaysUp,
		},
		"failed twice after a reboot, and then came up": {
			observed: []state.StartHistory{running("a", 12*second, 6*second, 6*second), running("a", 16*second, 6*second, 6*second)},
			want:     health.StaysUp,
		},
		"is met in its first start": {
			observed: []state.StartHistory{running("a", second), waiting("b", second), running("b", 0, second), waiting("c", second, second)},
			want:     health.CrashLoop,
		},
		"has no task history": {
			observed: []state.StartHistory{running("a", second), waiting("b"), running("b", second), waiting("c")},
			want:     health.CrashLoop,
		},
		"is not restarted": {observed: []state.StartHistory{waiting("", day)}, want: health.StaysDown},
		"has failed before, and lives for a minute": {
			observed: []state.StartHistory{
				{CurrentAttemptID: "a", IsRunning: true, Uptime: 15 * second, HasFailureOfUnknownLifetime: true}, running("a", 60*second), waiting("b"),
			},
			want: health.CrashLoop,
		},
		"has failed before, long ago": {
			observed: []state.StartHistory{{CurrentAttemptID: "a", IsRunning: true, Uptime: day, HasFailureOfUnknownLifetime: true}}, want: health.StaysUp,
		},
		"fails after minutes, again and again": {
			observed:     []state.StartHistory{running("a", 100*second, 300*second, 300*second)},
			reachesLimit: true, want: health.CrashLoop,
		},
		"failed after minutes, once": {
			observed:     []state.StartHistory{running("a", 100*second, 300*second)},
			reachesLimit: true, want: health.StaysUp,
		},
		"waits out a long restart delay": {observed: []state.StartHistory{waiting("a", day)}, reachesLimit: true, want: health.StaysDown},
		"pulls its image":                {observed: []state.StartHistory{waiting("a")}, reachesLimit: true, want: health.CrashUndecided},
	} {
		t.Run(name, func(t *testing.T) {
			var watch health.CrashWatch
			got := health.CrashUndecided
			for i, starts := range c.observed {
				if got != health.CrashUndecided {
					t.Fatalf("observation %d has decided too early: %d", i, got)
				}
				got = watch.Observe(starts)
			}
			if c.reachesLimit && got == health.CrashUndecided {
				got = watch.VerdictAtTimeout()
			}
			if got != c.want {
				t.Errorf("the verdict is %d, want %d", got, c.want)
			}
		})
	}
}
