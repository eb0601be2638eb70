package state

import (
	"slices"
	"time"
)

// Damage lists the sources of a backup that one repository can't return in full. The rest of the backup is unaffected,
// and a restore still reads as much as it can.
type Damage struct {
	At    time.Time `json:"at"`              // when the check found the damage, UTC
	Cause string    `json:"cause,omitempty"` // the error that the check reported
	// Sources are the IDs of the damaged sources. The list is empty if a later check found everything intact again.
	Sources []string `json:"sources,omitempty"`
}

// DamagedSources returns the IDs of the sources that are marked as damaged in this repository's copy of the backup.
func (b *Backup) DamagedSources() []string {
	if b.Checked == nil || b.Checked.Damage == nil {
		return nil
	}
	return b.Checked.Damage.Sources
}

// IsDamaged reports whether the source with the given ID is marked as damaged in this copy of the backup.
func (b *Backup) IsDamaged(source string) bool { return slices.Contains(b.DamagedSources(), source) }

// AddDamage adds the sources of d to the backup's damaged sources, and reports whether any of them is new. If none is,
// the backup is unchanged.
func (b *Backup) AddDamage(d Damage) bool {
	d.Sources = slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.DamagedSources(), d.Sources))))
	if len(d.Sources) == len(b.DamagedSources()) {
		return false
	}
	var c Checks
	if b.Checked != nil {
		c = *b.Checked
	}
	c.Damage = &d
	b.Checked = &c
	return true
}
