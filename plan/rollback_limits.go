package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/data"
)

// This file says what a rollback must not touch, and what it or the restore of a stack leaves as it is.

// refuseShared refuses to replace data or to move a tag that other applications use, unless -only names that part.
func (b *rollback) refuseShared(r data.Restore) {
	refuse := func(id string, users []string) {
		others := lists.Set(slices.DeleteFunc(users, b.wantsApplication))
		if len(others) > 0 && !NamedBy(b.only, id) {
			b.refuseRollback(diag.SharedPart, fmt.Sprintf("To leave it as it is, add -exclude=%[1]s. To take it back for all who use it, add -only=%[1]s", words.Argument(id)),
				"%s also %s %s, and would be changed by the rollback", words.Some(others), words.Plural(len(others), "uses", "use"), id)
		}
	}
	for _, d := range r.List {
		if !d.Fills {
			refuse(d.Held.ID(), b.usersOfSource(d))
		}
	}
	for _, load := range r.Images {
		if load.MovesTag() {
			refuse(load.Held.ID(), b.usersOfTag(load))
		}
	}
}

// usersOfSource returns the applications that use the place of a source now.
func (b *rollback) usersOfSource(d data.Restored) (names []string) {
	services := d.Place.Quiesce
	if d.IsDump() {
		services = d.Place.Dump.Clients
	}
	for _, name := range services {
		if b.cluster.Application(name) != nil {
			names = append(names, b.cluster.ApplicationOf(name))
		}
	}
	for _, c := range b.liveContainers() {
		if (c.node == d.Node || d.Held.Shared) && data.Uses(&state.Application{Mounts: c.Mounts}, &d.Place) {
			names = append(names, c.Application())
		}
	}
	return names
}

// usersOfTag returns the applications whose next task or container would get the image that is loaded.
func (b *rollback) usersOfTag(load data.ImageLoad) (names []string) {
	tag := state.LocalTag(load.Held.Image.Reference)
	for _, a := range b.cluster.Observed.Swarm.Applications {
		if state.LocalTag(a.Image) == tag {
			names = append(names, cmp.Or(a.Stack, a.Name))
		}
	}
	for _, c := range b.liveContainers() {
		if slices.Contains(load.Nodes, c.node) && state.LocalTag(c.Image) == tag {
			names = append(names, c.Application())
		}
	}
	return names
}

// refuseLacking refuses a backup with which an application would be only half of what it was.
func (b *rollback) refuseLacking() {
	if len(b.lacks) > 0 {
		b.refuseRollback(diag.DataUnfit, "Fix that, or leave the container out: -exclude=container.NAME", "%s", strings.Join(b.lacks, " "))
	}
	var ids []string
	users := b.heldUsers()
	for _, d := range b.cluster.Sources {
		isMounted := slices.ContainsFunc(d.Applications, b.wantsApplication) && slices.ContainsFunc(users, func(a *state.Application) bool { return data.Uses(a, d) })
		isListed := slices.ContainsFunc(b.from.Backup.Data, func(held state.BackupData) bool {
			return held.Kind == d.Kind && slices.Contains([]string{state.SourceSubject(d.Name), d.Volume, d.Path}, state.SourceSubject(held.Name))
		})
		if isMounted && !isListed && !NamedBy(b.in.Exclude, d.ID()) {
			ids = lists.AppendNew(ids, d.ID())
		}
	}
	if len(ids) > 0 {
		b.refuseRollback(diag.DataUnfit, "Name another backup (requeen backup list). Or keep the current data: add"+data.Flags("exclude", ids),
			"Backup %s does not hold %s, so the old release would run on the current data", b.parts.Backup, words.Few(ids, 8))
	}
}

// keptData returns the IDs of the volumes and directories of some applications that a restore does not bring.
func (b *objectsBack) keptData(r data.Restore, isOf func(application string) bool) (ids []string) {
	for _, s := range b.cluster.Inventory().Sources {
		isBrought := slices.ContainsFunc(r.List, func(d data.Restored) bool {
			return d.Place.Node == s.Node && slices.Contains([]string{d.Place.Volume, d.Place.Path}, s.Subject)
		})
		if s.Kind != state.DataImage && !isBrought && slices.ContainsFunc(b.cluster.ApplicationsOf(s), isOf) {
			ids = append(ids, s.ID())
		}
	}
	return ids
}

// warnOfKept names the data and images that do not go back with the applications.
func (b *rollback) warnOfKept(r data.Restore) {
	kept := b.keptData(r, b.wantsApplication)
	for _, s := range b.asked {
		image := s.Fields["image"].Value
		isBrought := slices.ContainsFunc(b.from.Backup.Data, func(d state.BackupData) bool {
			return d.Image != nil && d.Image.Reference == image && b.wantsPart(d.ID())
		})
		if isService(s) && !state.IsPinned(image) && !isBrought {
			kept = lists.AppendNew(kept, "the image "+image)
		}
	}
	if len(kept) > 0 {
		b.plan.Hazards = append(b.plan.Hazards, Hazard{Code: diag.LeftAsItIs, Text: "Not rolled back, since it is excluded or not in the backup: " + words.Few(kept, 8) + ".",
			Remedy: "Check that the rest of the application can work with that."})
	}
}

// warnOfStacks says what -only=stack.NAME leaves as it is.
func (b *objectsBack) warnOfStacks(r data.Restore) {
	for _, name := range b.heldApplications() {
		isStack := slices.ContainsFunc(b.asked, func(s state.Spec) bool { return s.Stack() == name })
		if !isStack || !NamedBy(b.in.Only, "stack."+name) {
			continue
		}
		isOf := func(application string) bool { return application == name }
		var kept []string
		for _, held := range b.from.Backup.Data {
			if held.Image != nil && len(b.nodesOnOtherImage(held.Image.Reference, isOf)) > 0 {
				kept = lists.AppendNew(kept, "the image "+held.Image.Reference+", which is not the one in the backup")
			}
		}
		if ids := b.keptData(r, isOf); len(ids) > 0 {
			kept = append(kept, "the data in "+words.Some(ids))
		}
		if added := b.addedServices(isOf); len(added) > 0 {
			kept = append(kept, words.Some(added)+", added since the backup")
		}
		if len(kept) > 0 {
			b.plan.Hazards = append(b.plan.Hazards, Hazard{Code: diag.LeftAsItIs, Text: fmt.Sprintf("stack.%s restores specs and what is missing. It leaves as they are: %s.", name, strings.Join(kept, "; ")),
				Remedy: fmt.Sprintf("To take all of it back: requeen apply -restore=%s -only=%s%s", b.parts.Backup, applicationPrefix, name)})
		}
	}
}
