package state

import (
	"slices"
	"strings"
)

// FailedSourceMessages returns "SOURCE: PROBLEM" for each source that failed the drill, in the form that Drill.Problem uses.
func (d *Drill) FailedSourceMessages() (list []string) {
	for _, source := range d.Data {
		if source.Problem != "" {
			list = append(list, source.Source+": "+source.Problem)
		}
	}
	return list
}

// HasSourceFailedDrill reports whether the backup's last drill found a problem in the copy of the source with the given ID.
func (b *Backup) HasSourceFailedDrill(source string) bool {
	if b.Checked == nil || b.Checked.Drill == nil {
		return false
	}
	return slices.ContainsFunc(b.Checked.Drill.Data, func(d DrillData) bool {
		return d.Source == source && d.Problem != ""
	})
}

// IsSuspectOnlyForSources reports whether the backup is suspect only because some sources failed a drill in which the
// swarm itself was restored. Backup.Grade already accounts for the failures of those sources.
func (b *Backup) IsSuspectOnlyForSources() bool {
	if b.Checked == nil || b.Checked.Drill == nil || b.StoredDamaged() {
		return false
	}
	d := b.Checked.Drill
	return slices.Equal(b.Suspect, []string{d.Doubt()}) && d.Problem == strings.Join(d.FailedSourceMessages(), "; ")
}
