package data

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// Former relates a restore to the unfinished ones that have its sources or services. Such a restore ends with this
// one if nothing is left of it, and otherwise keeps its other applications stopped. Former refuses to start an
// application without data that it waits for, unless those are excluded by name.
func (p *Planner) Former(goal cluster.Goal, r *Restore) *cluster.Unmet {
	isBrought := func(source string) bool { return brings(r.List, source) }
	isStopped := func(service string) bool {
		return slices.ContainsFunc(r.List, func(d Restored) bool { return slices.Contains(d.Place.Quiesce, service) })
	}
	var own []string
	for _, d := range r.List {
		own = append(own, p.applicationsNeeding(r.From.Backup, d.Held)...)
		own = append(own, lists.Map(d.Place.Quiesce, p.cluster.ApplicationOf)...)
	}
	for _, former := range p.cluster.PendingRestores() {
		if !slices.ContainsFunc(slices.Concat(former.Waiting, former.Again), isStopped) && !slices.ContainsFunc(former.Sources, isBrought) {
			continue
		}
		if former.Rollback != nil && !former.Ending && !p.in.RollsBack {
			return UnfinishedRollback(goal, former)
		}
		left := lists.Filter(former.Sources, func(source string) bool {
			return isData(source) && !isBrought(source) && !state.NamedBy(p.in.Exclude, source)
		})
		if former.Ending || len(left) == 0 {
			r.InPlaceOf, r.Withheld = append(r.InPlaceOf, former.ID), append(r.Withheld, former.Waiting...)
			continue
		}
		parts := p.partsOfApplications(former, own)
		if needed := lists.Filter(left, func(source string) bool { return slices.Contains(parts, source) }); len(needed) > 0 {
			return &cluster.Unmet{Code: diag.DataUnfit, About: goal,
				Reason: fmt.Sprintf("An interrupted restore was also to bring back %s from backup %s. This one would start %s without it.", needed[0], former.Backup, cmp.Or(Who(former), "its services")),
				Remedy: fmt.Sprintf("Finish that restore first (requeen plan without -restore), or restore %[1]s too (-only=%[1]s), or go on without it (-exclude=%[1]s).", needed[0])}
		}
		if r.TakesOver == nil {
			r.TakesOver = map[string][]string{}
		}
		r.TakesOver[former.ID] = lists.AppendNew([]string{}, slices.Concat(parts, lists.Filter(former.Sources, isBrought))...)
		r.Withheld = append(r.Withheld, lists.Filter(former.Waiting, func(service string) bool { return slices.Contains(own, p.cluster.ApplicationOf(service)) })...)
	}
	return nil
}

func isData(source string) bool {
	return !state.NamedBy([]string{state.DataImage + ".*", state.ContainerPart + ".*", "service.*"}, source)
}

// partsOfApplications returns the data and containers of an unfinished restore that belong to some applications.
// It returns all sources of a restore that can't be divided.
func (p *Planner) partsOfApplications(former *cluster.PendingRestore, applications []string) []string {
	hasRecord := slices.ContainsFunc(p.cluster.Observed.Swarm.Restores, func(o state.RestoreRecord) bool { return o.ID == former.ID })
	if !hasRecord || former.Rollback != nil {
		return former.Sources
	}
	isOwn := func(application string) bool { return slices.Contains(applications, application) }
	parts := lists.Filter(former.Sources, func(source string) bool {
		switch b := p.backupListing(source, former.Backup); {
		case b == nil: // any application may need unknown data
			return isData(source)
		case b.Container(source) != nil:
			return isOwn(b.Container(source).Application)
		default:
			return isData(source) && slices.ContainsFunc(p.applicationsNeeding(b, *b.Source(source)), isOwn)
		}
	})
	return append(parts, lists.Filter(former.Stopped, func(id string) bool {
		name, _ := state.SplitContainerID(id)
		return isOwn(p.cluster.ApplicationOf(name))
	})...)
}

// backupListing returns a backup that lists a source or container, the preferred one if that does, or nil.
func (p *Planner) backupListing(part, preferred string) (found *state.Backup) {
	for _, repository := range p.cluster.Observed.Repositories {
		for i := range repository.Backups {
			b := &repository.Backups[i]
			isListed := b.Source(part) != nil || b.Container(part) != nil
			if isListed && (found == nil || b.ID == preferred) {
				found = b
			}
		}
	}
	return found
}

// applicationsNeeding returns the applications that use a source now, or did when the backup was made.
func (p *Planner) applicationsNeeding(b *state.Backup, held state.BackupData) []string {
	place, _ := p.cluster.PlaceOf(b, held)
	services := p.cluster.Observed.Swarm.Applications
	users := slices.Concat(place.Quiesce, held.Containers)
	if place.Dump != nil {
		users = slices.Concat(users, clientsOf(place.Dump, services), []string{place.Dump.Service})
	}
	for _, a := range services {
		if Uses(&a, place) {
			users = append(users, a.Name)
		}
	}
	names := append(lists.Map(users, p.cluster.ApplicationOf), held.Application)
	for _, c := range b.Containers {
		if slices.Contains(held.Containers, c.Name) || mounts(c.Mounts, place) {
			names = append(names, c.Application)
		}
	}
	return lists.Filter(names, func(name string) bool { return name != "" })
}

// takesOverStopped reports whether a restore has to start a container that a former one has stopped.
func (p *Planner) takesOverStopped(r Restore, container string) bool {
	return len(r.TakesOver) > 0 && slices.ContainsFunc(p.cluster.PendingRestores(), func(former *cluster.PendingRestore) bool {
		return slices.Contains(r.TakesOver[former.ID], container) && slices.Contains(former.Stopped, container)
	})
}
