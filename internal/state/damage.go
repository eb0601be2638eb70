package state

import (
	"slices"
	"time"
)

// Damage names the sources of a backup that one repository can't return in full. The rest of the backup is as good as
// before, and a restore still reads all that it can.
type Damage struct {
	At    time.Time `json:"at"`              // when it was found, UTC
	Cause string    `json:"cause,omitempty"` // what the check reported
	// Sources are IDs. There is none after a check that found everything whole again.
	Sources []string `json:"sources,omitempty"`
}

// DamagedSources returns the IDs of the sources that are marked as damaged in this copy of the backup.
func (b *Backup) DamagedSources() []string {
	if b.Checked == nil || b.Checked.Damage == nil {
		return nil
	}
	return b.Checked.Damage.Sources
}

// IsDamaged reports whether a source is marked as damaged.
func (b *Backup) IsDamaged(source string) bool { return slices.Contains(b.DamagedSources(), source) }

// AddDamage marks further sources as damaged, and reports whether any of them is new.
func (b *Backup) AddDamage(d Damage) bool {
	d.Sources = slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.DamagedSources(), d.Sources))))
	if len(d.Sources) == len(b.DamagedSources()) {
		return false
	}
	var c Checks
	if b.Checked != nil {
		c = *b.Checked
	}
	c.Damage, b.Checked = &d, &c
	return true
}
