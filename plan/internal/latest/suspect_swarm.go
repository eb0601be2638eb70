package latest

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// This file takes good copies of sources from backups whose swarm state is suspect (safety rule 16).

// NewestUsableForSources returns the newest regular or quick backup that satisfies has, or nil. Unlike NewestUsable, it
// accepts a backup whose swarm state is suspect, because the copies of single sources in such a backup may be good.
func (p *Finder) NewestUsableForSources(has lineage.BackupPredicate) *lineage.Candidate {
	return p.sourceSelector.NewestOnLikeliestBranch(func(b *state.Backup) bool { return isRegularOrQuick(b) && has(b) })
}

// isRegularOrQuick reports whether b is a regular or quick backup, as opposed to a safety copy or another special kind.
func isRegularOrQuick(b *state.Backup) bool {
	return b.Kind == state.KindRegular || b.Kind == state.KindQuick
}

// isSuspectInAllRepositories reports whether a backup is suspect in every repository that has it.
func (p *Finder) isSuspectInAllRepositories(id string) bool {
	isListed := false
	for _, r := range p.Cluster.Observed.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			if b.ID == id && (len(b.Suspect) == 0 || lineage.ReasonUnusableAsLatest(b, p.In.Now) == "") {
				return false
			}
			isListed = isListed || b.ID == id
		}
	}
	return isListed
}

// mayLendLaterCopy reports whether the source d of b may come from a newer backup, which was skipped only because its swarm
// state is suspect.
func (p *Finder) mayLendLaterCopy(later, b *state.Backup, d state.BackupData) bool {
	isLater := later.Epoch == b.Epoch && later.TakenAt.After(b.TakenAt) && p.IsBeforeTimeLimit(later)
	if !isLater || !later.Holds(d.ID()) || !p.isSuspectInAllRepositories(later.ID) {
		return false
	}
	restoresServices := p.FlagsSelectPart(selection.PartSwarm) || slices.ContainsFunc(p.In.Only, selection.SelectsSwarmObjects)
	return !restoresServices || ranSameImages(b, later, d)
}

// ranSameImages reports whether the services that may use a source ran the same images in two backups. An older release
// may not start on data that a newer release has migrated.
func ranSameImages(older, newer *state.Backup, d state.BackupData) bool {
	mayUse := func(service string) bool {
		isOf := func(application string) bool {
			return service == application || strings.HasPrefix(service, application+"_")
		}
		return d.Application == "" || isOf(d.Application) || slices.ContainsFunc(d.OtherApplications, isOf)
	}
	if was, _ := newer.ImageChange(*newer.Source(d.ID()), older.ImageOf); was != "" {
		return false
	}
	return !slices.ContainsFunc(newer.TaskImages, func(image state.TaskImage) bool {
		was := older.ImageOf(image.Service)
		return mayUse(image.Service) && was != "" && was != image.Reference
	})
}

// inheritUsers copies the applications and databases that use a source from an earlier copy to a later one, if their
// services no longer existed when the later copy was read.
func inheritUsers(later *state.BackupData, earlier state.BackupData) {
	if later.Application == "" || later.Unused {
		later.Application, later.OtherApplications, later.Unused = earlier.Application,
			earlier.OtherApplications, earlier.Unused
	}
	// Otherwise an older dump would be loaded over these files.
	if len(later.Databases) == 0 && (earlier.Grade().IsGood() || earlier.HasOnlyCorruptPages()) {
		later.Databases = earlier.Databases
	}
}
