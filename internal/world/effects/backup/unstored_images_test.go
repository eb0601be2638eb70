package backup

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestConfirmationsOfUnstoredImages(t *testing.T) {
	const day, never = 24 * time.Hour, time.Duration(-1)
	now := time.Date(2026, 1, 9, 3, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		isScheduled bool
		before      time.Duration // the age of the earlier confirmation
		answer      state.Presence
		want        time.Duration
	}{
		"the registry has it":                 {false, 2 * day, state.Present, 0},
		"the registry has removed it":         {false, time.Hour, state.Absent, never},
		"a short outage":                      {true, day, state.Unknown, day},
		"a long outage":                       {true, 4 * day, state.Unknown, never},
		"an hourly schedule does not ask":     {true, time.Hour, state.Present, time.Hour},
		"a daily schedule notices the remove": {true, day, state.Absent, never},
	} {
		image := state.UnstoredImage{ID: "sha256:a", Reference: "localhost:5000/app@sha256:a"}
		confirmed := image
		confirmed.ConfirmedAt = now.Add(-c.before)
		got := imageConfirmer{
			now: now, isScheduled: c.isScheduled,
			earlier: []state.Backup{{TakenAt: now.Add(-time.Hour), UnstoredImages: []state.UnstoredImage{confirmed}}},
			ask:     func(state.UnstoredImage) state.Presence { return c.answer },
		}.confirm(image).ConfirmedAt
		if c.want == never && !got.IsZero() || c.want != never && !got.Equal(now.Add(-c.want)) {
			t.Errorf("%s: it is confirmed at %v", name, got)
		}
	}
}
