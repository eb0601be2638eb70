package plan

import (
	"slices"
)

// reads tells whether the plan reads a source of data for a backup.
func (p *planner) reads(backup, id string) bool {
	return slices.ContainsFunc(p.plan.Steps, func(s Step) bool {
		return s.Kind == ArchiveData && s.Backup == backup && slices.ContainsFunc(s.Data.Sources, func(d DataSource) bool { return d.ID() == id && d.LeftOut == "" })
	})
}
