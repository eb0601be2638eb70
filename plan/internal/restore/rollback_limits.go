package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// This file refuses rollbacks that would affect other applications or be incomplete, and warns about what a rollback or
// the restore of a stack leaves unchanged.

// refuseChangesToSharedParts refuses a rollback that would replace data or move an image tag that other applications
// use, unless -only names that part explicitly.
func (b *rollback) refuseChangesToSharedParts(r data.Restore) {
	refuse := func(id string, users []string) {
		others := lists.SortedUnique(slices.DeleteFunc(users, b.FlagsSelectApplication))
		if len(others) > 0 && !state.AnyPatternMatchesID(b.unexpandedOnlySelectors, id) {
			forAll := "add " + cmdline.Only(id)
			if !b.In.Config.Capabilities().RestoresParts {
				forAll = "select them in the copy_of block, and run: " + cmdline.ApplyRestore(cmdline.Latest).String()
			}
			b.refuseRollback(diag.SharedPart, fmt.Sprintf("To leave it as it is, add %s. "+
				"To roll it back for all applications that use it, %s", cmdline.Exclude(id), forAll),
				"%s also %s %s, and would be changed by the rollback", words.Some(others),
				words.Plural(len(others), "uses", "use"), id)
		}
	}
	for _, d := range r.Sources {
		if !d.OnlyIfMissing {
			refuse(d.BackupRecord.ID(), b.applicationsUsingDestination(d))
		}
	}
	for _, load := range r.Images {
		if load.ReplacesTaggedImage() {
			refuse(load.Source.ID(), b.applicationsUsingImageTag(load))
		}
	}
}

// applicationsUsingDestination returns the applications that currently use the location to which a source is restored.
// It includes applications that no longer run, but had files in the directory.
func (b *rollback) applicationsUsingDestination(d data.RestoredSource) (names []string) {
	if d.BackupRecord.Inside != nil {
		names = append([]string{d.BackupRecord.Application}, d.BackupRecord.OtherApplications...)
	} else if d.BackupRecord.Kind == state.DataDirectory {
		live := b.Cluster.Sources.ApplicationNames()
		names = slices.DeleteFunc(append([]string{d.BackupRecord.Application}, d.BackupRecord.OtherApplications...),
			func(name string) bool { return name == "" || slices.Contains(live, name) })
	}
	services := d.Destination.Quiesce
	if d.IsDump() {
		services = d.Destination.Dump.Clients
	}
	for _, name := range services {
		if a := b.Cluster.Workloads.ServiceByName(name); a != nil && !d.IsOnlyVisibleViaSystemMount(a) {
			names = append(names, b.Cluster.Workloads.ApplicationOf(name))
		}
	}
	for _, c := range selection.LiveStandaloneContainers(b.Cluster.Membership) {
		canReachData := c.Node == d.Node || d.BackupRecord.Shared
		if canReachData && data.ServiceMountsAsData(&state.Application{Mounts: c.Mounts}, &d.Destination) {
			names = append(names, c.Application())
		}
	}
	return names
}

// applicationsUsingImageTag returns the applications whose next task or container would run the loaded image, because they
// use its tag.
func (b *rollback) applicationsUsingImageTag(load data.ImageLoad) (names []string) {
	tag := state.TagForRestoredImage(load.Source.Image.Reference)
	for _, a := range b.Cluster.Observed.Swarm.Applications {
		if state.TagForRestoredImage(a.Image) == tag {
			names = append(names, cmp.Or(a.Stack, a.Name))
		}
	}
	for _, c := range selection.LiveStandaloneContainers(b.Cluster.Membership) {
		if slices.Contains(load.Nodes, c.Node) && state.TagForRestoredImage(c.Image) == tag {
			names = append(names, c.Application())
		}
	}
	return names
}

// refuseIncompleteRollback refuses a rollback that would restore an application only in part, because a container can't
// be restored or the backup lacks data that the application mounts.
func (b *rollback) refuseIncompleteRollback() {
	if len(b.lacks) > 0 {
		b.refuseRollback(diag.DataUnfit, "To continue without the container, leave it out: -exclude=container.NAME",
			"%s", strings.Join(state.UniqueFaultTexts(b.lacks), " "))
	}
	var ids []string
	users := b.workloadsToRollBack()
	for _, d := range b.Cluster.Sources.All {
		isMounted := slices.ContainsFunc(d.Applications, b.FlagsSelectApplication) &&
			slices.ContainsFunc(users, func(a *state.Application) bool { return data.ServiceMountsAsData(a, d) })
		isListed := slices.ContainsFunc(b.from.Backup.Data, func(held state.BackupData) bool {
			now := state.BackupData{Name: d.Name, Layout: d.Layout}
			if now.IsNestedIn(held) && !held.Omits(now) && b.FlagsSelectPart(held.ID()) {
				return true
			}
			return held.Kind == d.Kind &&
				slices.Contains([]string{state.UnescapeSourceNameWithoutNode(d.Name), d.Volume, d.Path},
					state.UnescapeSourceNameWithoutNode(held.Name))
		})
		if isMounted && !isListed && !d.Durability.IsDisposable() && !state.AnyPatternMatchesID(b.In.Exclude, d.ID()) {
			ids = lists.AppendIfAbsent(ids, d.ID())
		}
	}
	if len(ids) > 0 {
		b.refuseRollback(diag.DataUnfit,
			"Name another backup (requeen backup list). Or keep the current data: add "+cmdline.Exclude(ids...),
			"Backup %s does not hold %s, so the old release would run on the current data",
			b.parts.Backup, words.Few(ids, 8))
	}
}

// unrestoredDataIDs returns the IDs of the volumes and directories that a restore leaves unchanged, for the
// applications that satisfy the predicate. Copies of restored data on other nodes are omitted, because the applications
// do not use them afterwards.
func (b *objectsBack) unrestoredDataIDs(r data.Restore, isSelected func(application string) bool) (ids []string) {
	for _, s := range b.Cluster.Sources.Inventory().Sources {
		isBrought := slices.ContainsFunc(r.Sources, func(d data.RestoredSource) bool {
			isInside := d.Destination.Path != "" && state.IsPathWithin(s.VolumePathOrImageReference, d.Destination.Path) &&
				b.from.Backup.Source(s.ID()) == nil
			isDivided := d.BackupRecord.Inside != nil && s.Kind == state.DataVolume && d.BackupRecord.Inside.OuterID() == s.ID()
			isWhereUsed := d.Destination.Node == s.ReadFromNodeName ||
				s.IsOnNetworkShare && d.BackupRecord.Shared || s.IsOutdatedCopyOnOtherNode ||
				d.Node == b.Cluster.Homes.OnlyMisplacedNode(s.ID())
			return isWhereUsed && (isInside || isDivided || d.BackupRecord.ID() == s.ID() ||
				slices.Contains([]string{d.Destination.Volume, d.Destination.Path}, s.VolumePathOrImageReference))
		})
		held := b.from.Backup.Source(s.ID())
		// Without a restore step, or with -skip-backup, no backup saves the files that were written there since.
		startsEmpty := held != nil && b.places.IsEmptyAnonymousVolume(*held) &&
			r.HasSourcesImagesOrContainers() && !b.In.SkipBackup
		if s.Kind == state.DataImage || isBrought || startsEmpty {
			continue
		}
		if slices.ContainsFunc(b.Cluster.Workloads.ApplicationsOf(s), isSelected) {
			ids = append(ids, s.ID())
		}
	}
	return ids
}

// warnOfPartsNotRolledBack warns about the applications' data and images that are not rolled back.
func (b *rollback) warnOfPartsNotRolledBack(r data.Restore) {
	kept := slices.DeleteFunc(b.unrestoredDataIDs(r, b.FlagsSelectApplication), func(id string) bool {
		return slices.Contains(b.fileIDsWithChangedSymlinks, id)
	})
	excluded, unknown := b.imagesNotRolledBack()
	for _, image := range excluded {
		kept = append(kept, "the image "+image)
	}
	if len(kept) > 0 {
		b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
			Code:   diag.LeftAsItIs,
			Text:   "Not rolled back (excluded, or not in the backup): " + words.Few(kept, 8) + ".",
			Remedy: "Check that the rest of the application can work with that.",
		})
	}
	if len(unknown) > 0 {
		b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
			Code:   diag.LeftAsItIs,
			Remedy: b.unrestorableImageRemedy(),
			Text: b.unknownImagesMessage(unknown) + " The application gets the image that the tag points to now. " +
				"If the bad release has the same tag, it runs again, even on the restored data.",
		}.AsTask(document.TaskRequired))
	}
}

// unrestorableImageRemedy returns the remedy for an image that the backup can't restore.
func (b *rollback) unrestorableImageRemedy() string {
	const deploy = "Deploy the old image by its digest or by a unique tag"
	block := b.Cluster.Declared.Backup(b.from.Backup.Backup)
	if block != nil && block.Applications != nil && block.Applications.Images == schema.ImagesAll {
		return deploy
	}
	return deploy + `. To include such images in future backups: applications { images = "all" }`
}

// unknownImagesMessage returns a sentence that says that the backup does not record which images some tags referred to.
func (b *rollback) unknownImagesMessage(images []string) string {
	return fmt.Sprintf("Backup %s does not record which image %s pointed to.", b.parts.Backup, words.Few(images, 8))
}

// imagesNotRolledBack returns the services' image tags that are not rolled back: those that -exclude names, and those
// for which the backup records no image. Containers are not considered, because a container either gets the image that
// it ran or is not created.
func (b *rollback) imagesNotRolledBack() (excluded, unknown []string) {
	open := lists.Filter(b.asked, func(s state.Spec) bool {
		return selection.IsService(s) && len(b.Plan.ImageOf(s.Name).IDs) == 0
	})
	images := lists.Map(open, func(s state.Spec) string { return s.Fields["image"].Value })
	for _, image := range slices.DeleteFunc(lists.SortedUnique(images), state.IsImmutableImageReference) {
		held := lists.Filter(b.from.Backup.Data, func(d state.BackupData) bool {
			return d.Image != nil && d.Image.Reference == image
		})
		switch {
		case slices.ContainsFunc(held, func(d state.BackupData) bool { return b.FlagsSelectPart(d.ID()) }):
		case len(held) > 0 || state.AnyPatternMatchesID(b.unexpandedExcludeSelectors, data.ImageSelector(image)):
			excluded = append(excluded, image)
		default:
			unknown = append(unknown, image)
		}
	}
	return excluded, unknown
}

// finishOrRefuseEmptyRollback finishes the plan of a rollback that needs no steps. It refuses the rollback if a tag may refer to
// another image than at the time of the backup, because success can't be claimed then.
func (b *rollback) finishOrRefuseEmptyRollback(r data.Restore) {
	if _, unknown := b.imagesNotRolledBack(); len(unknown) > 0 {
		b.refuseRollback(diag.DataUnfit, b.unrestorableImageRemedy()+". To keep the current image, add "+
			cmdline.Exclude(lists.Map(unknown, data.ImageSelector)...),
			"%s Nothing else needs to be changed", b.unknownImagesMessage(unknown))
		return
	}
	b.warnOfPartsNotRolledBack(r)
	b.writer().warnOfUnrestoredDependencies(r)
	b.NothingToDoSummary = "everything that you asked for already matches backup " + b.parts.Backup
}

// warnOfUnrestoredStackParts warns about the images, data and added services that -only=stack.NAME leaves unchanged,
// unlike a rollback.
func (b objectWriter) warnOfUnrestoredStackParts(r data.Restore) {
	for _, name := range latest.ApplicationsInBackup(b.parts, b.from.Backup) {
		isStack := slices.ContainsFunc(b.asked, func(s state.Spec) bool { return s.Stack() == name })
		if !isStack || !state.AnyPatternMatchesID(b.In.Only, "stack."+name) {
			continue
		}
		isOf := func(application string) bool { return application == name }
		var kept []string
		for _, held := range b.from.Backup.Data {
			if held.Image != nil && len(b.nodesRunningOtherImage(held.Image.Reference, isOf)) > 0 {
				kept = lists.AppendIfAbsent(kept, "the image "+held.Image.Reference+", which is not the one in the backup")
			}
		}
		if ids := b.unrestoredDataIDs(r, isOf); len(ids) > 0 {
			kept = append(kept, "the data in "+words.Some(ids))
		}
		if added := b.activeServicesNotInBackup(isOf); len(added) > 0 {
			kept = append(kept, words.Some(added)+", added since the backup")
		}
		if len(kept) > 0 {
			b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
				Code: diag.LeftAsItIs,
				Text: fmt.Sprintf("stack.%s restores only specs and missing parts. It does not change: %s.",
					name, strings.Join(kept, "; ")),
				Remedy: "To roll back the whole application: " +
					b.Offer(cmdline.ApplyRestore(b.parts.Backup, selection.ApplicationPrefix+name)),
			})
		}
	}
}
