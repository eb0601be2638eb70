package state

import (
	"slices"
	"strings"
	"time"
)

// Drilled records the result of a drill (a test restore) of this backup, or of its copy in another repository, and
// updates the reasons why the backup is suspect. A drill that did not recheck an earlier drill's failures does not
// replace that result.
func (b *Backup) Drilled(d Drill) {
	c := Checks{}
	if b.Checked != nil {
		c = *b.Checked
	}
	if d.Whole() {
		c.Boot = laterTime(c.Boot, d.At)
	}
	if c.Drill == nil || d.Prevails(c.Drill) {
		c.Drill = &d
	}
	b.Checked = &c
	b.updateSuspectFromDrill()
}

func laterTime(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// updateSuspectFromDrill replaces the drill-related reasons in b.Suspect with the problem, if any, of the backup's
// current drill result. A drill that could not be run changes nothing.
func (b *Backup) updateSuspectFromDrill() {
	d := b.Checked.Drill
	if d.Untried != "" {
		return
	}
	b.Suspect = slices.DeleteFunc(slices.Clone(b.Suspect), func(why string) bool {
		return strings.HasPrefix(why, drillSuspicionPrefix) || strings.HasPrefix(why, checkSuspicionPrefix)
	})
	if d.Problem != "" {
		b.Suspect = append(b.Suspect, d.Doubt())
	}
}

// Prevails reports whether the result of drill d takes precedence over drill o of the same backup. The later drill
// wins, unless it did not recheck everything that failed in the earlier one.
func (d *Drill) Prevails(o *Drill) bool {
	switch {
	case d.At.After(o.At):
		return d.Settles(o)
	case o.At.After(d.At):
		return !o.Settles(d)
	}
	return false
}

// Settles reports whether drill d may replace the result of an earlier drill of the same backup, because it rechecked
// everything that failed then, or found a problem itself.
func (d *Drill) Settles(earlier *Drill) bool {
	if d.Untried != "" {
		return earlier.Untried != ""
	}
	if d.Problem != "" {
		return true
	}
	// A check that found a damaged object does not name its source, so only a drill that read every source covers it.
	isUnread := func(s DrillData) bool { return s.Files == 0 }
	if earlier.Damaged && len(earlier.Data) == 0 && slices.ContainsFunc(d.Data, isUnread) {
		return false
	}
	for _, failed := range earlier.Data {
		at := slices.IndexFunc(d.Data, func(s DrillData) bool { return s.Source == failed.Source })
		switch {
		case failed.Problem == "":
		case at < 0:
			return false
		case d.Data[at].Untried != "" && (failed.Unpacked || isUnread(d.Data[at])):
			// If the earlier drill unpacked the source, its drill command may have found the problem.
			return false
		}
	}
	return true
}

// StoredDamaged reports whether a drill or check found a damaged object in this repository's copy of the backup. A
// successful drill of the copy in another repository does not clear that.
func (b *Backup) StoredDamaged() bool {
	return b.Checked != nil && b.Checked.Drill != nil && b.Checked.Drill.Damaged
}

// PropagateDrillResults applies each backup's drill result to the backup's copies in the other repositories. It modifies the
// backups in place, and skips copies that are unreadable or have a damaged object.
func PropagateDrillResults(repositories []Repository) {
	drills := map[string][]Backup{} // by the backup's ID
	for _, r := range repositories {
		for _, b := range r.Backups {
			if b.isIntactForSharingDrillResults() && b.Checked != nil && b.Checked.Drill != nil {
				drills[b.ID] = append(drills[b.ID], b)
			}
		}
	}
	for _, r := range repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			for _, drilled := range drills[b.ID] {
				if b.isIntactForSharingDrillResults() && b.SameAs(&drilled) {
					b.Drilled(*drilled.Checked.Drill)
				}
			}
		}
	}
}

// isIntactForSharingDrillResults reports whether this copy of a backup is intact, so that the drill results of other copies apply
// to it, and its own to them.
func (b *Backup) isIntactForSharingDrillResults() bool { return b.Problem == nil && !b.StoredDamaged() }

// SameAs reports whether b and o are copies of the same backup, such as in two repositories.
func (b *Backup) SameAs(o *Backup) bool {
	return b.ID == o.ID &&
		b.SwarmID == o.SwarmID &&
		b.Backup == o.Backup &&
		b.Kind == o.Kind &&
		b.TakenAt.Equal(o.TakenAt)
}
