package data

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// protectionHazards name what the applications use and no block takes, and the nodes of which that
// is not known.
func (p *Planner) ProtectionHazards(needs []*cluster.Need) {
	wasAsked := slices.ContainsFunc(p.cluster.Nodes, func(n *cluster.Node) bool { return n.Host.Storage != nil })
	if !wasAsked || p.in.Restore != "" || p.in.Prune {
		return
	}
	var names []string
	for _, s := range p.cluster.Protections(needs) {
		if s.IsUnprotected() && s.Unreadable == "" {
			p.plan.Unprotected = append(p.plan.Unprotected, document.UnprotectedSource{Source: s.ID(), Node: s.Node, Bytes: s.Bytes, Services: s.Services, Containers: s.Containers})
			names = append(names, s.Words())
		}
	}
	if len(names) > 0 {
		p.hazard(diag.DataUnprotected, 0, "", "No backup holds %s", words.Few(names, 8))
	}
	if ids := p.cluster.Inventory().Uncovered(); len(ids) > 0 {
		text, remedy := applications.UncoveredWords(ids)
		p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DataUnprotected, Text: text, Remedy: remedy})
	}
	p.homelessHazard()
	p.projectHazards()
	if isFirst := len(applications.NewestBackups(p.cluster.Declared.Cluster.Name, p.cluster.Observed.Repositories)) == 0; isFirst {
		for _, w := range p.cluster.StartFirstWarnings() {
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: w.Code, Text: w.Text, Remedy: w.Remedy})
		}
	}
	if nodes := p.cluster.Inventory().Unchecked; len(nodes) > 0 {
		p.plan.NotChecked = slices.Clone(nodes)
		p.hazard(diag.NodeNotChecked, 0, "", "The volumes, files and images of %s were not checked", words.Few(nodes, 8))
	}
}

// foundWords counts found sources by their kinds.
func foundWords(list []document.DataSource) string {
	counts := map[string]int{}
	for _, s := range list {
		if s.File {
			counts["file"]++
		} else {
			counts[s.Kind]++
		}
	}
	var parts []string
	for _, kind := range []string{state.DataVolume, state.DataDirectory, "file", state.DataImage} {
		if n := counts[kind]; n > 0 {
			parts = append(parts, words.Count(n, kind, strings.Replace(kind, "directory", "directorie", 1)+"s"))
		}
	}
	return words.List(parts)
}
