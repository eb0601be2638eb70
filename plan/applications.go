package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// describeFound adds to a source what was found of it.
func describeFound(d *DataSource, s applications.Source) {
	d.Found, d.File, d.Shared, d.Bytes = true, s.File, s.Shared, s.Bytes
	if s.Kind == state.DataImage {
		d.Image = &state.BackupImage{Reference: s.Subject, ID: s.ImageID}
	}
}

// protectionHazards name what the applications use and no block takes, and the nodes of which that
// is not known.
func (p *planner) protectionHazards(needs []*cluster.Need) {
	wasAsked := slices.ContainsFunc(p.cluster.Nodes, func(n *cluster.Node) bool { return n.Host.Storage != nil })
	if !wasAsked || p.in.Restore != "" || p.in.Prune {
		return
	}
	var names []string
	for _, s := range p.cluster.Protections(needs) {
		if s.IsUnprotected() && s.Unreadable == "" {
			p.plan.Unprotected = append(p.plan.Unprotected, UnprotectedSource{Source: s.ID(), Node: s.Node, Bytes: s.Bytes, Services: s.Services, Containers: s.Containers})
			names = append(names, s.Words())
		}
	}
	if len(names) > 0 {
		p.hazard(diag.DataUnprotected, 0, "", "No backup holds %s", words.Few(names, 8))
	}
	p.homelessHazard()
	if nodes := p.cluster.Inventory().Unchecked; len(nodes) > 0 {
		p.plan.NotChecked = slices.Clone(nodes)
		p.hazard(diag.NodeNotChecked, 0, "", "The volumes, files and images of %s were not checked", words.Few(nodes, 8))
	}
}

// foundRetention is how long the last copy of a found source stays once no application uses it, whatever
// the keep rules say: a stack may have been removed by mistake.
const foundRetention = 30 * 24 * time.Hour

// retired returns the found sources in a repository whose last copy need not stay: images that no service
// uses any more, and data that have been gone for foundRetention.
func (p *planner) retired(n *cluster.Need, r *state.Repository) (ids []string) {
	stays := map[string]bool{}
	for _, d := range n.Block.Data {
		stays[d.ID()] = true
	}
	for _, b := range r.Backups {
		for _, d := range b.Data {
			if b.Backup == n.Block.Name {
				isRecent := d.Kind != state.DataImage && p.in.Now.Sub(b.TakenAt) < foundRetention
				stays[d.ID()] = stays[d.ID()] || !d.Found || isRecent
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(stays)) {
		if !stays[id] {
			ids = append(ids, id)
		}
	}
	return ids
}

// lateFoundRemedy says what to do about a found source that can't be read.
func lateFoundRemedy(s cluster.Source) string {
	id := words.Argument(s.Cfg.ID())
	remedy := fmt.Sprintf("Fix that, and the next plan backs it up. To do without it, add %q to exclude in the applications block.", s.Cfg.ID())
	if s.Newest != nil {
		remedy += " To restore it: requeen plan -restore=latest -only=" + id
	}
	return remedy
}

// foundWords counts found sources by their kinds.
func foundWords(list []DataSource) string {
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
