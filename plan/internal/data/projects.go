package data

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// projectHazards name the files of Compose projects whose paths are not known, unless a backup has the project's directory.
func (p *Planner) projectHazards() {
	for _, n := range p.cluster.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		var gaps []string
		for _, c := range n.Host.Storage.Containers {
			if len(c.ProjectGaps) > 0 && p.isStored(n, c) && !p.storesDirectory(n, c.ProjectDirectory) {
				gaps = lists.AppendNew(gaps, c.ProjectGaps...)
			}
		}
		if len(gaps) > 0 {
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DataUnprotected, Node: n.Declared.Name,
				Text:   "Compose on " + n.Declared.Name + " may need files that no backup holds: " + strings.Join(gaps, "; ") + ".",
				Remedy: "The containers come back without them. Write such a path without a variable or ~, or give the project's directory a directory block."})
		}
	}
}

func (p *Planner) isStored(n *cluster.Node, c state.LocalContainer) bool {
	return c.IsStandalone() && !c.Excluded && slices.ContainsFunc(p.cluster.Declared.Backups, func(b schema.Backup) bool {
		return b.Applications != nil && state.Includes(b.Included(), c.Application()) && applications.TakesContainer(b.Applications, c.Name, n.Declared.Name)
	})
}

func (p *Planner) storesDirectory(n *cluster.Node, dir string) bool {
	return slices.ContainsFunc(p.cluster.Sources, func(s *cluster.Source) bool {
		return s.Kind == state.DataDirectory && s.Node == n.Declared.Name && state.Within(dir, s.Path)
	})
}
