package repository

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// RecordChecked notes the level that a check has proved, and with it those below;
// opened says that an identity was needed for it (safety rule 24). Times that are not later than
// the recorded ones change nothing. What a check had found damaged is whole then.
func (r *Repository) RecordChecked(ctx context.Context, id, level string, opened bool, at time.Time) error {
	return r.updateManifestCheckResults(ctx, id, func(m *state.Backup) bool { return MarkChecked(m, level, opened, at) })
}

// MarkChecked makes the change of RecordChecked in a manifest, and reports whether there was any.
func MarkChecked(m *state.Backup, level string, opened bool, at time.Time) (changed bool) {
	var c state.Checks
	if m.Checked != nil {
		c = *m.Checked
	}
	levels := []string{state.LevelObjects, state.LevelRaft, state.LevelPlan}
	for i, field := range []*time.Time{&c.Objects, &c.Raft, &c.Plan} {
		if i <= slices.Index(levels, level) && later(field, at) {
			changed = true
		}
	}
	if opened && later(&m.OpenedAt, at) {
		changed = true
	}
	if d := c.Drill; d != nil && d.Damaged && len(d.Data) == 0 && at.After(d.At) { // data are for a drill to read
		c.Drill, changed = nil, true
	}
	if len(m.DamagedSources()) > 0 && at.After(c.Damage.At) {
		c.Damage, changed = &state.Damage{At: at.UTC()}, true
	}
	if c != (state.Checks{}) {
		m.Checked = &c
	}
	return changed
}

// RecordDrill notes the newest drill of a backup. One that succeeded has proved all levels but plan, also where it
// is noted after a later one; where the newest could not judge what an earlier one found bad, that one stays.
func (r *Repository) RecordDrill(ctx context.Context, id string, d state.Drill) error {
	d = d.Public()
	return r.updateManifestCheckResults(ctx, id, func(m *state.Backup) bool {
		var c state.Checks
		if m.Checked != nil {
			c = *m.Checked
		}
		before := c
		if o := c.Drill; o == nil || d.Prevails(o) || o.At.Sub(d.At) >= wrongClock && d.Settles(o) {
			c.Drill = &d
		}
		if d.Whole() {
			later(&c.Raft, d.At)
			later(&c.Boot, d.At)
			if !slices.ContainsFunc(d.Data, func(s state.DrillData) bool { return s.Files == 0 }) { // one that was not read to its end
				later(&c.Objects, d.At)
			}
		}
		m.Checked = &c
		return c != before
	})
}

// wrongClock is how far in the future a recorded time was told by a clock that was wrong:
// it gives way to one of now.
const wrongClock = 24 * time.Hour

func later(field *time.Time, at time.Time) bool {
	if !at.After(*field) && field.Sub(at) < wrongClock {
		return false
	}
	*field = at.UTC().Round(0)
	return true
}

// encodeManifest gives a manifest's bytes.
func encodeManifest(m state.Backup) ([]byte, error) {
	m.KeptUntil, m.RemovalRefusedAt, m.Pinned = time.Time{}, time.Time{}, nil // which a listing tells
	if m.Checked != nil && m.Checked.Drill != nil {
		checked, drill := *m.Checked, m.Checked.Drill.Public()
		checked.Drill, m.Checked = &drill, &checked
	}
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(m); err != nil {
		return nil, err
	}
	if out.Len() > manifestLimit {
		return nil, repoerr.ErrTooLong
	}
	return out.Bytes(), nil
}
