package data

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// GradeIn returns the grade of a source of b, which may be borrowed, in the best of the repositories: a run reads a
// damaged part from another one.
func GradeIn(c *cluster.Cluster, b *state.Backup, held state.BackupData) state.Grade {
	var grades []state.Grade
	for _, r := range c.Observed.Repositories {
		o := lists.Pointer(r.Backups, func(o *state.Backup) bool { return o.ID == cmp.Or(held.Earlier, b.ID) })
		if o != nil && o.Holds(held.ID()) {
			grades = append(grades, o.Grade(held.ID()))
		}
	}
	if len(grades) == 0 {
		return held.Grade()
	}
	return slices.Max(grades)
}
