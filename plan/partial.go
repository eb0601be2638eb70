package plan

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// limitToApplications turns the backups that are asked for into quick ones, and reports patterns that match no application.
func (p *planner) limitToApplications(needs []*cluster.Need) {
	for _, n := range p.wanted(needs) {
		if n.Asked && len(p.in.Quick) > 0 {
			p.makeQuick(n)
		} else if unmatched := p.cluster.UnmatchedPatterns(n.Block.Included(), nil); len(unmatched) > 0 {
			p.hazard(diag.IncludeUnmatched, 0, "", "Backup %q includes %s, but there is no such application", n.Block.Name, words.List(unmatched))
		}
	}
}

func (p *planner) makeQuick(n *cluster.Need) {
	n.MakeQuick(p.in.Quick)
	if unmatched := p.cluster.UnmatchedPatterns(n.Quick, n.Block.Included()); len(unmatched) > 0 {
		names := lists.Filter(p.cluster.ApplicationNames(), func(name string) bool { return state.Includes(n.Block.Included(), name) })
		p.unmetNeed(n, Unmet{Code: diag.BackupPartial, About: n.Goal(), Reason: fmt.Sprintf("Backup %q takes no %s.", n.Block.Name, words.List(unmatched)),
			Remedy: "Name one of its applications: " + words.Few(names, 20) + "."})
	}
}

func includedContainers(list []state.BackupContainer, only []string) []state.BackupContainer {
	return slices.DeleteFunc(list, func(c state.BackupContainer) bool { return !state.Includes(only, c.Application) })
}

func (p *planner) includedHomeless(only []string) []state.Database {
	return lists.Filter(p.cluster.Homeless(), func(db state.Database) bool { return state.Includes(only, p.cluster.ApplicationOf(db.Name)) })
}
