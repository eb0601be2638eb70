package latest

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
)

// This file warns about what the steps of a plan can't show: the swarm states and sources in newer backups that the
// plan skips.

// automaticallyChosenBackup returns the backup that requeen has chosen for a recovery or for -only=missing. It returns
// nil for other plans, and if the user has named the backup by its ID.
func (p *Finder) automaticallyChosenBackup() *state.Backup {
	switch r := p.Plan.Recovery; {
	case !p.ChoosesBackupAutomatically():
		return nil
	case r != nil && r.Backup != "":
		if c, _ := p.BackupByFullID(r.Backup); c != nil {
			return c.Backup
		}
	case slices.Contains(p.In.Only, selection.SelectAllMissingParts) && p.lastChoice.Latest != nil:
		return p.lastChoice.Latest.Backup
	}
	return nil
}

// warnOfSkippedLaterBackups warns about the swarm state and the sources that are not restored because they are only in
// newer backups that can't be trusted.
func (p *Finder) warnOfSkippedLaterBackups() {
	base := p.automaticallyChosenBackup()
	if base == nil {
		return
	}
	later := lists.Filter(p.chooserAmong(p.selector).NewerThan(base), func(b *state.Backup) bool {
		return b.Problem == nil && lineage.ReasonUnusableAsLatest(b, p.In.Now) != "" && !p.isAfterNamedTime(b)
	})
	whole := lists.Find(later, func(b *state.Backup) bool { return !b.IsPartial() })
	if whole != nil && p.Plan.Recovery != nil {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code: diag.OlderHoldsData,
			Text: fmt.Sprintf("The swarm state comes from backup %s (%s). The newer backup %s (%s) is not used: %s",
				base.ID,
				words.Time(base.TakenAt), whole.ID, words.Time(whole.TakenAt),
				words.Sentence(lineage.ReasonUnusableAsLatest(whole, p.In.Now))),
			Remedy: "To restore the newer swarm state instead: " + p.RestoreCommand(whole.ID, p.In.Onto),
		})
	}
	named := &state.Backup{}
	for _, b := range later {
		lost := lists.Filter(b.Data, func(d state.BackupData) bool {
			return base.CopyOf(d) == nil && named.CopyOf(d) == nil && p.isMissingAfterPlan(b, d)
		})
		if len(lost) > 0 {
			named.Data = append(named.Data, lost...)
			p.Plan.Hazards = append(p.Plan.Hazards, p.skippedSourcesHazard(base, b, lost))
		}
	}
}

// isMissingAfterPlan reports whether a source has requested, non-disposable data that will be missing after the plan,
// because no host has the data and no step restores it.
func (p *Finder) isMissingAfterPlan(b *state.Backup, d state.BackupData) bool {
	if d.Kind == state.DataImage || d.IsLeftBehind {
		return false
	}
	if !b.HoldsAny(d.ID()) || p.Cluster.Durability.IsDisposableInBackup(d) {
		return false
	}
	if state.AnyPatternMatchesID(p.In.Exclude, d.ID()) || state.AnyPatternMatchesID(p.In.Exclude, selection.ApplicationPrefix+d.Application) {
		return false
	}
	if slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		return s.RestoresSource() && s.DataRestore.Kind == d.Kind && s.DataRestore.Name == d.Name
	}) {
		return false
	}
	if p.Plan.Recovery == nil {
		return p.Cluster.Locator.PresenceOnHosts(b, d) == state.Absent
	}
	return p.FlagsSelectPart(d.ID()) && p.Cluster.Locator.PresenceOnHosts(b, d) != state.Present
}

// skippedSourcesHazard returns the warning that the sources in lost are not restored from base and are only in the
// skipped backup later, with the command that restores them.
func (p *Finder) skippedSourcesHazard(base, later *state.Backup, lost []state.BackupData) document.Hazard {
	ids := lists.SortedUnique(lists.Map(lost, func(d state.BackupData) string { return d.ID() }))
	them := words.Plural(len(ids), "it", "them")
	h := document.Hazard{
		Code: diag.OlderCopyUsed,
		Text: fmt.Sprintf("%s %s not restored, because backup %s (%s) does not hold %s. "+
			"The newer backup %s (%s) does, but is not used: %s",
			words.Few(ids, selection.MaxNamesInWarning), words.Plural(len(ids), "is", "are"),
			base.ID, words.Time(base.TakenAt), them,
			later.ID, words.Time(later.TakenAt), words.Sentence(lineage.ReasonUnusableAsLatest(later, p.In.Now))),
		Remedy: "To keep " + them + ", pin that backup now (requeen backup pin " +
			later.ID + "), and run this command after the plan",
	}
	if len(p.Plan.Steps) == 0 { // There is nothing to approve.
		h.Code = diag.OlderHoldsData
	}
	return h.AsRestoreTask(document.TaskOptional, p.In.Advisor, later.RestoreOf(ids...))
}
