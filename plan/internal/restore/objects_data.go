package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
)

// serviceFromSpec converts a service's spec to a state.Application with its image, constraints, mounts and tasks.
func serviceFromSpec(s state.Spec) *state.Application {
	a := &state.Application{
		Name:        s.Name,
		Stack:       s.Stack(),
		Mode:        s.Fields["mode"].Value,
		Image:       s.Fields["image"].Value,
		Constraints: s.Constraints,
		Mounts:      slices.Clone(s.Binds),
		Tasks:       s.Tasks,
	}
	for _, name := range s.Volumes {
		a.Mounts = append(a.Mounts,
			state.DataMount{Type: state.MountVolume, Source: name, Shared: slices.Contains(s.Shared, name)})
	}
	return a
}

// createdOrUpdatedServices returns the services that the plan creates or updates.
func (b *objectsBack) createdOrUpdatedServices() (list []*state.Application) {
	for _, o := range slices.Concat(b.made, b.updated) {
		if o.Kind == "service" {
			list = append(list, serviceFromSpec(o.Spec))
		}
	}
	return list
}

// serviceNeedsSource reports whether a service mounts a backed-up source. If the backup has copies from several nodes,
// the service needs only the copies that its tasks used.
func (b *objectsBack) serviceNeedsSource(a *state.Application, held state.BackupData) bool {
	d, _ := b.Cluster.Locator.CurrentLocationOf(b.from.Backup, held)
	if held.Dump != nil || b.Cluster.Homes.IsOldCopyInBackup(b.from.Backup, held) {
		return false
	}
	if len(a.Tasks) > 0 && b.from.Backup.HoldsPerNode(held) {
		return data.ServiceUsedCopyAtBackup(a, d, held)
	}
	return data.ServiceMountsSource(a, d)
}

// nodesWithSource returns the nodes on which a source currently exists for a service. A node other than the source's own
// counts only if the data has moved there, the source is shared, or the service may start there.
func (b *objectsBack) nodesWithSource(a *state.Application, held state.BackupData) []*cluster.Node {
	if homes := nodesSourceMovedTo(b.Cluster, b.from.Backup, held); len(homes) > 0 {
		return homes
	}
	d, _ := b.Cluster.Locator.CurrentLocationOf(b.from.Backup, held)
	return slices.DeleteFunc(b.Cluster.Locator.NodesStillHolding(b.from.Backup, held), func(n *cluster.Node) bool {
		return n.Declared.Name != d.Node && !held.Shared && !b.mayStartOn(a, n)
	})
}

// mayStartOn reports whether the swarm may schedule a task of a service on a node.
func (b *objectsBack) mayStartOn(a *state.Application, n *cluster.Node) bool {
	return slices.ContainsFunc(b.to.EligibleNodes(a), func(o data.TargetNode) bool { return o.Declared == n })
}

// mustRestoreForService reports whether a source has to be restored because a restored service needs it and no node has
// it. A path that was not inspected on its host is restored too, since such a restore replaces no existing files.
func (b objectData) mustRestoreForService(a *state.Application, held state.BackupData) bool {
	if v, isOfService := held.ServiceVolume(); isOfService {
		// The spec in the backup lacks the volume that an earlier restore has given the service.
		now := b.Cluster.Workloads.ServiceByName(a.Name)
		return b.mayRestoreSourceImplicitly(held) && v.Service == a.Name && (now == nil || now.MountsVolume(v.Named()))
	}
	if !b.mayRestoreSourceImplicitly(held) || !b.serviceNeedsSource(a, held) || len(b.nodesWithSource(a, held)) > 0 {
		return false
	}
	d, _ := b.Cluster.Locator.CurrentLocationOf(b.from.Backup, held)
	n := b.Cluster.Membership.Node(d.Node)
	return n == nil || n.PresenceOf(d, held) == state.Absent || n.Host.Storage != nil
}

// mayRestoreSourceImplicitly reports whether a source may be restored without being named: it is not an image, the backup has
// its data, and -exclude does not name it.
func (b objectData) mayRestoreSourceImplicitly(held state.BackupData) bool {
	return held.Kind != state.DataImage && !held.Missing && !state.AnyPatternMatchesID(b.In.Exclude, held.ID())
}

// missingSourceIDsToRestore returns the IDs of the volumes, directories and dumps that are restored because they are
// missing, although -only does not name them. It warns about the sources and containers that could not be checked.
func (b objectData) missingSourceIDsToRestore() (ids []string) {
	var unchecked []string
	services := b.createdOrUpdatedServices()
	for _, held := range b.WithSelectableSources(b.from.Backup).Data {
		isNeeded := slices.ContainsFunc(services, func(a *state.Application) bool {
			return b.mustRestoreForService(a, held)
		})
		switch {
		case b.FlagsSelectPart(held.ID()) || !b.mayRestoreSourceImplicitly(held) || held.Dump != nil:
		case isNeeded || held.Inside != nil:
			ids = append(ids, held.ID())
		case !slices.Contains(b.In.Only, selection.SelectAllMissingParts):
		case b.Cluster.Locator.PresenceOnHosts(b.from.Backup, held) == state.Absent:
			ids = append(ids, held.ID())
		case b.Cluster.Locator.PresenceOnHosts(b.from.Backup, held) == state.Unknown:
			unchecked = append(unchecked, held.ID())
		}
	}
	isBrought := func(id string) bool { return b.FlagsSelectPart(id) || slices.Contains(ids, id) }
	for _, held := range b.from.Backup.Data {
		isOpen := held.Dump != nil && !b.FlagsSelectPart(held.ID()) && !state.AnyPatternMatchesID(b.In.Exclude, held.ID())
		if isOpen && b.mustLoadDump(held, isBrought) {
			ids = append(ids, held.ID())
		}
	}
	unchecked = append(unchecked, b.containerIDsOfUnknownExistence()...)
	if len(unchecked) > 0 {
		b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
			Code: diag.NodeNotChecked,
			Text: fmt.Sprintf("%s could not be checked, and %s not restored.", words.Few(unchecked, 8),
				words.Plural(len(unchecked), "is", "are")),
			Remedy: "To restore a part that is missing, name it: " + cmdline.Only(unchecked[0]),
		})
	}
	return ids
}

// containerIDsOfUnknownExistence returns the IDs of the containers for which -only=missing can't tell whether they still exist.
func (b objectData) containerIDsOfUnknownExistence() (ids []string) {
	for _, held := range b.from.Backup.Containers {
		isOpen := slices.Contains(b.In.Only, selection.SelectAllMissingParts) && !b.FlagsSelectPart(held.ID()) &&
			!state.AnyPatternMatchesID(b.In.Exclude, held.ID())
		if isOpen && b.Cluster.Locator.ContainerPresence(held) == state.Unknown {
			ids = append(ids, held.ID())
		}
	}
	return ids
}

// buildNamedOrMissingRestore returns the restore of the data and containers that are named or missing, and of the
// images that nodes lack. u is set if the restore is impossible.
func (b objectData) buildNamedOrMissingRestore() (r data.Restore, u *cluster.Unmet) {
	r = data.Restore{
		ID:                   b.Data.NewRestoreID(b.from),
		From:                 b.from,
		Target:               b.to,
		ReplacesExistingData: true,
		Manager:              b.through,
		FirstStepReason:      "You asked for a data restore",
	}
	if !b.withData {
		r.FirstStepReason = "Data that services use is missing"
	}
	gone := b.missingSourceIDsToRestore()
	if b.finder.ChoosesBackupAutomatically() && slices.Contains(b.In.Only, selection.SelectAllMissingParts) {
		b.search.WarnOfEarlierDeletions(b.from.Backup)
	}
	if r.Sources, u = b.places.ResolveAllSourcesOrRefuse(b.from,
		func(id string) bool { return b.FlagsSelectPart(id) || slices.Contains(gone, id) }); u != nil {
		return r, u
	}
	for i := range r.Sources {
		r.Sources[i].OnlyIfMissing = slices.Contains(gone, r.Sources[i].BackupRecord.ID())
	}
	// The swarm's record takes from the last source whether the restore replaces existing data, so those sources go
	// last.
	slices.SortStableFunc(r.Sources, func(x, y data.RestoredSource) int {
		return sortKeyOneIfOnlyMissing(y) - sortKeyOneIfOnlyMissing(x)
	})
	if u = b.places.TakeOverInterruptedRestores(b.goal, &r); u != nil {
		return r, u
	}
	b.constrainServicesToDataNodes(r.Sources)
	b.warnOfWritesLeftBehind(r.Sources)
	b.choice().warnOfUnschedulableServices()
	for _, a := range b.createdOrUpdatedServices() {
		a.Tasks = nil
		b.to.Services = append(slices.DeleteFunc(slices.Clone(b.to.Services),
			func(o state.Application) bool { return o.Name == a.Name }), *a)
	}
	if u = b.chooseAndPinServiceImages(); u != nil {
		return r, u
	}
	r.Images = append(b.images.LoadsForMissingImages(b.from.Backup, b.to, b.FlagsSelectPart, true),
		b.loadsForImplicitlyNeededImages()...)
	b.refuseIfDataNodeInactive(r)
	b.refuseIfExcludedDataMissing(r)
	b.refuseIfDataNodeLost(r)
	b.lacks, u = b.Data.Containers.AddContainersToRestore(&r, func(c data.Container) bool {
		isMissing := slices.Contains(b.In.Only, selection.SelectAllMissingParts) &&
			b.Cluster.Locator.ContainerPresence(c.BackupRecord) == state.Absent
		return isMissing || b.FlagsSelectPart(c.BackupRecord.ID())
	})
	b.choice().chooseNetworksAndConnections(r)
	return r, u
}

// sortKeyOneIfOnlyMissing returns a sort key: 1 for a source that only fills an empty location, and 0 for one that
// replaces data.
func sortKeyOneIfOnlyMissing(d data.RestoredSource) int {
	if d.OnlyIfMissing {
		return 1
	}
	return 0
}

// loadsForImplicitlyNeededImages returns the loads of the images that -only does not name, but that a restored service
// needs or that -only=missing finds missing.
func (b objectData) loadsForImplicitlyNeededImages() (list []data.ImageLoad) {
	unnamed := func(id string) bool { return !b.FlagsSelectPart(id) && !state.AnyPatternMatchesID(b.In.Exclude, id) }
	services := b.createdOrUpdatedServices()
	for _, load := range b.images.LoadsForMissingImages(b.from.Backup, b.to, unnamed, false) {
		isNeeded := slices.ContainsFunc(services, func(a *state.Application) bool {
			return a.Image == load.Source.Image.Reference
		})
		isGone := len(load.WaitingServices) > 0 ||
			b.Cluster.Locator.PresenceOnHosts(b.from.Backup, load.Source) == state.Absent &&
				!b.isUsedOnlyByExcludedServices(load.Source.Image)
		load.OnlyIfMissing = true
		if isNeeded || isGone && slices.Contains(b.In.Only, selection.SelectAllMissingParts) {
			list = append(list, load)
		}
	}
	return list
}

// isUsedOnlyByExcludedServices reports whether -exclude names every service in the backup that uses an image.
func (b objectData) isUsedOnlyByExcludedServices(image *state.BackupImage) bool {
	return !slices.ContainsFunc(b.parts.Held, func(s state.Spec) bool {
		return s.Fields["image"].Value == image.Reference && !selection.IsObjectExcluded(b.In.Exclude, s)
	})
}

// fieldDiffersOnlyByAdaptation reports whether a field of a live service differs from the backup only because an earlier restore
// has adapted it, to a local image tag or to a replacement node.
func (b *objectsBack) fieldDiffersOnlyByAdaptation(path string, now, held state.Spec) bool {
	if image := held.Fields["image"].Value; path == "image" {
		return state.IsImmutableImageReference(image) && now.Fields["image"].Value == state.TagForRestoredImage(image)
	}
	sorted := func(list []string) string { return strings.Join(slices.Sorted(slices.Values(list)), ",") }
	return path == "constraints" && len(b.to.Successions) > 0 &&
		sorted(now.Constraints) == sorted(placement.RewriteConstraintsToSuccessors(held.Constraints, b.to.Successions))
}

// mustLoadDump reports whether a dump has to be restored, because the plan creates its database service and that
// service would otherwise start without data. If it is not known whether the service would find its data, mustLoadDump
// refuses the service.
func (b objectData) mustLoadDump(held state.BackupData, isRestored func(id string) bool) bool {
	isService := func(s state.Spec) bool { return s.Kind == "service" && s.Name == held.Dump.Service }
	at := slices.IndexFunc(b.made, func(o objectMade) bool { return isService(o.Spec) })
	switch files := b.Cluster.Locator.DumpedFilesPresence(held); {
	case cluster.IsRestorePending(b.Cluster.Observed, held.ID()):
		return slices.ContainsFunc(b.asked, isService) || slices.Contains(b.In.Only, selection.SelectAllMissingParts)
	case at < 0 || b.places.SkipsSourceAlthoughWanted(b.from.Backup, held, isRestored):
	case files == state.Present &&
		b.mayStartOn(serviceFromSpec(b.made[at].Spec), b.Cluster.Membership.Successor(held.Node, held.NodeID)):
		b.Data.WarnOfSkippedDump(b.from.Backup, held)
	case files != state.Absent:
		b.refuse(b.made[at].Spec, fmt.Sprintf("To load the dump, add %s to -only. "+
			"To start the service with whatever data it finds, apply with: %s", held.ID(), selection.GiveUpFlags([]string{held.ID()})),
			"It is not known whether %s will find its data on the node where it starts", held.Dump.Service)
	default:
		return true
	}
	return false
}

// chooseAndPinServiceImages decides which images the restored services run, and adds pinned images to their updates. It
// returns an unmet goal if a required image is no longer available.
func (b objectData) chooseAndPinServiceImages() *cluster.Unmet {
	specs := lists.Map(slices.Concat(b.made, b.updated), func(o objectMade) state.Spec { return o.Spec })
	specs = append(specs,
		lists.Filter(b.asked, func(s state.Spec) bool { return b.FlagsSelectApplication(selection.ApplicationNameOf(s)) })...)
	specs = lists.Filter(specs, selection.IsService)
	var names, required []string
	for _, s := range specs {
		names = append(names, s.Name)
		stopsOthers := b.FlagsSelectApplication(selection.ApplicationNameOf(s)) &&
			slices.Contains(b.Cluster.Sources.ApplicationNames(), selection.ApplicationNameOf(s))
		if serviceFromSpec(s).Ran() && (stopsOthers || selection.FindObjectByPartName(b.parts.Live, s.Part()) != nil) {
			required = append(required, s.Name)
		}
	}
	b.images.PlanServiceImages(b.from, b.to, names, required)
	for _, s := range specs {
		if pin, now := b.Plan.ImageOf(s.Name).Pin,
			selection.FindObjectByPartName(b.parts.Live, s.Part()); pin != "" && now != nil {
			b.pinImageInUpdate(s, *now, pin)
		}
	}
	b.updated = lists.Filter(b.updated, func(o objectMade) bool { return len(o.changes) > 0 })
	return b.images.RefuseUnavailableImages(b.goal)
}

// pinImageInUpdate makes the update of a live service set the image pin. It records no change if the service already has
// that image.
func (b objectData) pinImageInUpdate(held, now state.Spec, pin string) {
	at := slices.IndexFunc(b.updated, func(o objectMade) bool { return o.Part() == held.Part() })
	if at < 0 {
		at = len(b.updated)
		b.updated = append(b.updated, objectMade{Spec: held, now: now})
	}
	o := &b.updated[at]
	o.changes = lists.Filter(o.changes, func(f specdiff.Field) bool { return f.Path != "image" })
	if was := now.Fields["image"].Value; was != pin {
		o.changes = append(o.changes, specdiff.Field{Path: "image", Was: was, Is: pin})
	}
}
