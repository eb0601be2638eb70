package plan

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/data"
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

// refusesPartial reports whether everything is asked of a backup that holds only some applications, and says so.
func (p *planner) refusesPartial(goal cluster.Goal, b *state.Backup) bool {
	if !b.IsPartial() || len(p.in.Only) > 0 {
		return false
	}
	p.unmet(Unmet{Code: diag.BackupPartial, About: goal,
		Reason: fmt.Sprintf("Backup %s holds the data of %s only. All other applications would come back without theirs.", b.ID, words.List(b.Only)),
		Remedy: "To restore the whole swarm: requeen plan -restore=latest. To restore what this backup holds: requeen plan -restore=" + b.ID + data.Flags("only", b.Only)})
	return true
}

// newerPartialHazards names the backups that hold newer data of some applications than the one that a swarm is restored
// from. They are not mixed in: those data may belong to a later release than the restored services.
func (p *planner) newerPartialHazards(restored *state.Backup) {
	var named []string
	isUnnamed := func(part string) bool { return !slices.Contains(named, part) }
	for {
		c := p.newestUsable(func(b *state.Backup) bool {
			return b.Epoch == restored.Epoch && b.TakenAt.After(restored.TakenAt) && slices.ContainsFunc(b.Only, isUnnamed)
		})
		if isLatest := p.in.Restore == "" || p.in.Restore == "latest"; c == nil || !isLatest {
			return
		}
		only := lists.Filter(c.Backup.Only, isUnnamed)
		named = append(named, only...)
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.OlderHoldsData,
			Text:   fmt.Sprintf("Backup %s (%s old) holds newer data of %s. This plan does not restore them.", c.Backup.ID, words.Span(p.in.Now.Sub(c.Backup.TakenAt)), words.List(only)),
			Remedy: "Once the swarm is back: requeen apply -restore=" + c.Backup.ID + data.Flags("only", only)})
	}
}
