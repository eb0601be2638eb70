package plan

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// completed returns a backup as a restore sees it. A found source that it was made without, as while a node was
// down, comes from the newest earlier backup of its branch in the same repository that holds it.
func (p *planner) completed(c *lineage.Candidate) *lineage.Candidate {
	isLacking := func(d state.BackupData) bool { return d.Found && d.Missing }
	repository := p.cluster.Observed.Repository(c.Repository)
	if repository == nil || !slices.ContainsFunc(c.Backup.Data, isLacking) {
		return c
	}
	b := *c.Backup
	b.Data, b.Stored = slices.Clone(b.Data), slices.Clone(b.Stored)
	for i, d := range b.Data {
		if !isLacking(d) {
			continue
		}
		earlier := p.newestBefore(&b, func(o *state.Backup) bool { return o.Holds(d.ID()) && p.copyIn(repository, o) != nil })
		if earlier == nil {
			continue
		}
		b.Data[i] = *earlier.Backup.Source(d.ID())
		b.Data[i].Earlier, b.Data[i].TakenAt = earlier.Backup.ID, earlier.Backup.TakenAt
		for _, object := range earlier.Backup.Stored {
			if object.Name == b.Data[i].Object {
				b.Stored = append(b.Stored, object)
			}
		}
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}
}

// newestBefore returns the newest regular backup that has something, of those before b in its block and on its branch.
func (p *planner) newestBefore(b *state.Backup, has lineage.Want) *lineage.Candidate {
	return p.selector.In(b.Epoch, b.ParentEpoch).Likeliest(func(o *state.Backup) bool {
		isEarlier := o.Backup == b.Backup && o.TakenAt.Before(b.TakenAt)
		return isEarlier && o.Kind == state.KindRegular && has(o)
	})
}

// holderOf returns the backup that holds a source of a completed one: its ID and its time.
func holderOf(b *state.Backup, held state.BackupData) *state.Backup {
	if held.Earlier == "" {
		return b
	}
	return &state.Backup{ID: held.Earlier, TakenAt: held.TakenAt}
}

// earlierHazard names the data of a restore that are older than its backup.
func (p *planner) earlierHazard(r dataRestore) {
	earlier := slices.DeleteFunc(slices.Clone(r.list), func(d restoredData) bool { return d.held.Earlier == "" })
	for _, group := range words.Alike(earlier, func(d restoredData) string { return d.held.Earlier }) {
		var ids []string
		for _, d := range group {
			ids = append(ids, d.held.ID())
		}
		held := group[0].held
		p.hazard(diag.OlderHoldsData, 0, "", "Backup %s was made without %s. Uses backup %s (%s old) for %s", r.from.Backup.ID, words.Few(ids, 8),
			held.Earlier, words.Span(p.in.Now.Sub(held.TakenAt)), words.Plural(len(ids), "it", "them"))
	}
}

// waitedForNode reports whether a service had no task at the backup's time because its data or image were away.
func (r dataRestore) waitedForNode(a *state.Application) bool {
	usesEarlier := slices.ContainsFunc(r.list, func(d restoredData) bool { return d.held.Earlier != "" && uses(a, d.cfg) }) ||
		slices.ContainsFunc(r.images, func(l imageLoad) bool { return l.held.Earlier != "" && l.held.Image.Reference == a.Image })
	return usesEarlier && a.Mode == state.ModeReplicated && a.Replicas > 0
}

// deletedEarlier warns of data that an older backup holds, and that were gone before this one was made.
func (p *planner) deletedEarlier(b *state.Backup) {
	var ids []string
	lists := func(d state.BackupData) bool {
		return slices.ContainsFunc(b.Data, func(o state.BackupData) bool { return state.SourceSubject(o.Name) == state.SourceSubject(d.Name) })
	}
	deleted := func(o *state.Backup) []state.BackupData {
		return slices.DeleteFunc(slices.Clone(o.Data), func(d state.BackupData) bool {
			isData := d.Found && !d.Missing && d.Kind != state.DataImage
			return !isData || lists(d) || p.cluster.Presence(o, d) != state.Absent
		})
	}
	older := p.newestBefore(b, func(o *state.Backup) bool { return len(deleted(o)) > 0 })
	if older == nil {
		return
	}
	for _, d := range deleted(older.Backup) {
		ids = append(ids, d.ID())
	}
	p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.OlderHoldsData,
		Text:   fmt.Sprintf("%s %s gone before backup %s was made, and %s not restored.", words.Few(ids, 8), words.Plural(len(ids), "was", "were"), b.ID, words.Plural(len(ids), "is", "are")),
		Remedy: "If that is what you miss: requeen plan -restore=" + older.Backup.ID + " -only=missing"})
}
