package restore

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// RefusesPartial reports whether a backup of some applications is asked for the swarm, for all that is missing, or for
// a service of another application, and says so. It has their specs, but not their data.
func (p *Planner) RefusesPartial(goal cluster.Goal, b *state.Backup, asked []state.Spec) bool {
	isOfAnother := func(s state.Spec) bool { return isService(s) && !state.Includes(b.Only, ownerOf(s)) }
	asksForMore := p.wantsPart(data.PartSwarm) || slices.Contains(p.in.Only, PartMissing) || slices.ContainsFunc(asked, isOfAnother)
	if !b.IsPartial() || !asksForMore {
		return false
	}
	p.unmet(cluster.Unmet{Code: diag.BackupPartial, About: goal,
		Reason: fmt.Sprintf("Backup %s holds the data of %s only. Other applications would come back without theirs.", b.ID, words.List(b.Only)),
		Remedy: "Name a backup of all applications, such as -restore=latest. Or restore what this one holds: requeen plan -restore=" + b.ID + data.Flags("only", b.Only)})
	return true
}

// partsIn returns what to name in -only to take from a backup what a plan takes from an older one.
type partsIn func(*state.Backup) []string

// goodCopies finds the restored sources in a backup. asApplications names their applications instead, for a plan that
// also restores services: newer data may need a newer release.
func goodCopies(list []data.Restored, asApplications bool) partsIn {
	return func(b *state.Backup) (parts []string) {
		for _, d := range list {
			switch held := b.CopyOf(d.Held); {
			case held == nil || !b.HoldsWhole(held.ID()):
			case asApplications && held.Application != "":
				parts = lists.AppendNew(parts, ApplicationPrefix+held.Application)
			default:
				parts = lists.AppendNew(parts, held.ID())
			}
		}
		return parts
	}
}

// newerPartialHazards names the backups of some applications that latest, or a time, has passed over although their
// data are newer. They are not mixed in: those data may belong to a later release than the restored services.
func (p *Planner) newerPartialHazards(restored *state.Backup, parts partsIn) {
	var named []string
	isUnnamed := func(part string) bool { return !slices.Contains(named, part) }
	for p.meansLatest() {
		c := p.NewestUsable(func(b *state.Backup) bool {
			isNewer := b.Epoch == restored.Epoch && b.TakenAt.After(restored.TakenAt)
			return b.IsPartial() && isNewer && p.timed.admits(b) && slices.ContainsFunc(parts(b), isUnnamed)
		})
		if c == nil {
			return
		}
		id, only := c.Backup.ID, lists.Filter(parts(c.Backup), isUnnamed)
		named = append(named, only...)
		p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
			Text:   fmt.Sprintf("Backup %s (%s old) holds newer data of %s. This plan does not restore them.", id, words.Span(p.in.Now.Sub(c.Backup.TakenAt)), words.List(only)),
			Remedy: fmt.Sprintf("Keep it from being pruned: requeen backup pin %s. After this plan: requeen apply -restore=%[1]s%s", id, data.Flags("only", only))})
	}
}

// withNewerSources returns a backup that also lists the sources which only newer partial backups have.
func (p *Planner) withNewerSources(whole *state.Backup) *state.Backup {
	all := *whole
	isNew := func(d state.BackupData) bool { return all.Source(d.ID()) == nil && all.CopyOf(d) == nil }
	for {
		c := p.NewestUsable(func(b *state.Backup) bool {
			return b.IsPartial() && b.TakenAt.After(whole.TakenAt) && slices.ContainsFunc(b.Data, isNew)
		})
		if c == nil {
			return &all
		}
		all.Data = slices.Concat(all.Data, lists.Filter(c.Backup.Data, isNew))
	}
}
