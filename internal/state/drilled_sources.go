package state

import (
	"slices"
	"strings"
)

// Failures returns the problems of a drill's sources, as they appear in its Problem.
func (d *Drill) Failures() (list []string) {
	for _, source := range d.Data {
		if source.Problem != "" {
			list = append(list, source.Source+": "+source.Problem)
		}
	}
	return list
}

// HasFailedDrill reports whether the last drill has found a problem in the copy of a source.
func (b *Backup) HasFailedDrill(source string) bool {
	if b.Checked == nil || b.Checked.Drill == nil {
		return false
	}
	return slices.ContainsFunc(b.Checked.Drill.Data, func(d DrillData) bool { return d.Source == source && d.Problem != "" })
}

// IsSuspectOnlyForSources reports whether the only doubt about a backup is a drill that has restored its swarm, and
// failed for some sources. Their grades then carry that doubt.
func (b *Backup) IsSuspectOnlyForSources() bool {
	if b.Checked == nil || b.Checked.Drill == nil || b.StoredDamaged() {
		return false
	}
	d := b.Checked.Drill
	return slices.Equal(b.Suspect, []string{d.Doubt()}) && d.Problem == strings.Join(d.Failures(), "; ")
}
