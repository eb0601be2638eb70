package latest

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// This file takes good copies from backups whose swarm state is suspect (safety rule 16).

// NewestWithSources is NewestUsable for single sources: the good copies in a backup with a suspect swarm state count.
func (p *Finder) NewestWithSources(has lineage.Want) *lineage.Candidate {
	return p.sources.Likeliest(func(b *state.Backup) bool { return isOfBlock(b) && has(b) })
}

func isOfBlock(b *state.Backup) bool { return b.Kind == state.KindRegular || b.Kind == state.KindQuick }

// isSuspect reports whether a backup is suspect in every repository that has it.
func (p *Finder) isSuspect(id string) bool {
	isListed := false
	for _, r := range p.Cluster.Observed.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			if b.ID == id && (len(b.Suspect) == 0 || lineage.Fault(b, p.In.Now) == "") {
				return false
			}
			isListed = isListed || b.ID == id
		}
	}
	return isListed
}

// withLaterCopies returns a chosen backup with the good copies of the later backups that were passed over for their
// swarm state. A rollback gets none, because it returns an application to one moment.
func (p *Finder) withLaterCopies(c *lineage.Candidate) *lineage.Candidate {
	isSuspect := func(o lineage.Candidate) bool { return len(o.Backup.Suspect) > 0 }
	if p.RollsBack() || !slices.ContainsFunc(p.selector.Later(c.Backup), isSuspect) {
		return c
	}
	b := *c.Backup
	b.Data = slices.Clone(b.Data)
	restoresServices := p.WantsPart(selection.PartSwarm) || slices.ContainsFunc(p.In.Only, selection.IsObject)
	for i, d := range b.Data {
		later := p.sources.Likeliest(func(o *state.Backup) bool {
			if !isOfBlock(o) || !o.Holds(d.ID()) || o.Epoch != b.Epoch || !o.TakenAt.After(b.TakenAt) || !p.Admits(o) {
				return false
			}
			return p.isSuspect(o.ID) && (!restoresServices || ranSameImages(c.Backup, o, d))
		})
		if later != nil && p.Unreadable(later) == "" {
			replaceCopy(&b, &b.Data[i], later.Backup)
		}
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}
}

// ranSameImages reports whether the services that may use a source ran the same release in two backups. The older
// release may not start on data that a newer one has migrated.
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

// inheritUsers gives a later copy the users of an earlier one, if their services were gone when it was read.
func inheritUsers(later *state.BackupData, earlier state.BackupData) {
	if later.Application == "" || later.Unused {
		later.Application, later.OtherApplications, later.Unused = earlier.Application, earlier.OtherApplications, earlier.Unused
	}
	if len(later.Databases) == 0 && earlier.Grade().IsGood() { // or else an older dump would be fed over these files
		later.Databases = earlier.Databases
	}
}
