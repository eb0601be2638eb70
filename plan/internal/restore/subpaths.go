package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
)

// A directory such as /etc/dokploy is stored as one source, although several applications have files in it. This file
// adds the paths that each application owns in such a directory to a backup as "inner sources", which are then restored
// like any other directory or file. The same applies to the subpaths of one volume that several applications mount.

// subpathSelection selects the paths inside shared directories that are restored as sources of their own.
type subpathSelection struct {
	namedPaths             []string // namedPaths lists paths by their names in -only.
	rolledBackApplications []string // rolledBackApplications lists the applications of which all paths are restored.
	// applicationsGettingMissingPaths lists the applications of which only the missing paths are restored.
	applicationsGettingMissingPaths []string
	// isRestoredWhole reports whether a directory is restored as a whole. It may be nil.
	isRestoredWhole func(outer state.BackupData) bool
}

// WithNamedSubpaths returns c with an additional source for each of the IDs that names a path inside a shared directory. It
// returns an unmet goal if such a directory can't be read.
func (p *SourceDeriver) WithNamedSubpaths(c *lineage.Candidate, ids []string) (*lineage.Candidate, *cluster.Unmet) {
	c, _, u := p.withSubpathSources(c, subpathSelection{namedPaths: ids})
	return c, u
}

// withSubpathSources returns c with an additional source for each chosen path inside a shared directory. divided lists
// the IDs of the directories that those sources replace. u is set if a directory can't be read.
func (p *SourceDeriver) withSubpathSources(
	c *lineage.Candidate, choice subpathSelection,
) (_ *lineage.Candidate, divided []string, u *cluster.Unmet) {
	b := *c.Backup
	for _, outer := range c.Backup.Data {
		outer = p.chooseDirectoryCopy(c, outer, choice)
		place, isPlaced := p.Cluster.Locator.CurrentLocationOf(c.Backup, outer)
		outer.Path = cmp.Or(place.Path, p.multiApplicationVolumeMountpoint(outer, place))
		isVolume := outer.Kind == state.DataVolume && outer.Path != ""
		isDecided := state.AnyPatternMatchesID(choice.namedPaths, outer.ID()) ||
			state.AnyPatternMatchesID(p.In.Exclude, outer.ID())
		if !isPlaced || isDecided {
			continue
		}
		if !applications.MayHoldSeveralApplications(outer) && !isVolume {
			continue
		}
		if choice.isRestoredWhole != nil && choice.isRestoredWhole(outer) {
			continue
		}
		named := lists.Filter(choice.namedPaths, func(id string) bool {
			return c.Backup.Source(id) == nil &&
				strings.HasPrefix(id, state.DataDirectory+"."+state.DiscoveredSourceName(outer.Path, "")+"/")
		})
		if isVolume && len(named)+len(choice.rolledBackApplications) == 0 {
			continue
		}
		if len(named) == 0 &&
			!applications.MayOwnPathIn(outer,
				slices.Concat(choice.rolledBackApplications, choice.applicationsGettingMissingPaths)) {
			continue
		}
		parts := slices.Concat(named, lists.Map(choice.rolledBackApplications, func(name string) string {
			return selection.ApplicationPrefix + name
		}))
		answer := p.lookUpOrRequestOwnedPaths(state.OwnedQuery{
			Repository: c.Repository,
			Backup:     b.ID,
			Outer:      outer,
			Node:       place.Node,
			Parts:      parts,
		})
		switch {
		case answer == nil && len(named) == 0: // A rollback then refuses to replace the shared directory.
			continue
		case answer == nil:
			return c, nil, unmetForUnreadableDirectory(&b, outer, "it was not opened")
		case answer.Problem != nil:
			return c, nil, unmetForUnreadableDirectory(&b, outer, answer.Problem.Text)
		}
		if (!outer.Found || isVolume) && outer.Node != place.Node { // The source is on another node now.
			outer.Node, outer.NodeID = place.Node, ""
		}
		chosen := p.outermostSelectedPaths(&b, outer, p.Cluster.Workloads.ApplicationOwnedPathsIn(place), answer.Paths, choice)
		mountsWhole := func(name string) bool {
			return isVolume && isUsedBy(&outer, name) && !slices.ContainsFunc(answer.Paths,
				func(o state.OwnedPath) bool { return slices.Contains(o.Applications, name) })
		}
		if lists.Count(chosen, outer.IsSeparable) == len(chosen) &&
			!slices.ContainsFunc(choice.rolledBackApplications, mountsWhole) {
			b.Data = slices.Concat(b.Data, lists.Map(chosen, outer.Inner))
			divided = append(divided, outer.ID())
		}
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}, divided, nil
}

// multiApplicationVolumeMountpoint returns the mountpoint of a plain local volume that several applications use. It
// returns "" for any other source.
func (p *SourceDeriver) multiApplicationVolumeMountpoint(held state.BackupData, place *cluster.Source) string {
	n := p.Cluster.Membership.Node(place.Node)
	if n == nil || n.Host.Storage == nil {
		return ""
	}
	if len(held.OtherApplications) == 0 || held.Missing || held.Mounted {
		return ""
	}
	if v := n.Host.Storage.Volume(place.Volume); isPlainLocalVolume(v) {
		return v.Mountpoint
	}
	return ""
}

// chooseDirectoryCopy returns the copy of a shared directory to take the chosen applications' paths from. That is
// normally outer, which may come from an earlier backup. It is the backup's own copy if that copy was rejected only
// because other applications lost data, or if one of the chosen applications did not exist yet in the earlier copy.
func (p *SourceDeriver) chooseDirectoryCopy(
	c *lineage.Candidate, outer state.BackupData, choice subpathSelection,
) state.BackupData {
	names := slices.Concat(choice.rolledBackApplications, choice.applicationsGettingMissingPaths)
	if outer.PassedOver == "" || len(names) == 0 {
		return outer
	}
	stored := p.finder.CopyInRepository(p.Cluster.Observed.Repository(c.Repository), c.Backup)
	gone := lists.Filter(choice.applicationsGettingMissingPaths, func(name string) bool {
		return !slices.Contains(p.Cluster.Sources.ApplicationNames(), name)
	})
	if len(gone) > 0 { // -only=missing chooses all applications
		names = gone
	}
	isChosen := func(name string) bool { return slices.Contains(names, name) }
	own, earlier := stored.Source(outer.ID()), p.places.LendingBackupByID(c, outer.Earlier).Backup.Source(outer.ID())
	isNewer := func(name string) bool { return isUsedBy(own, name) && !isUsedBy(earlier, name) }
	isOthersLoss := stored.Grade(outer.ID()) == state.GradeSuspect && own.For(isChosen).Grade().IsTrusted()
	if isOthersLoss || slices.ContainsFunc(names, isNewer) {
		return *own
	}
	return outer
}

// isUsedBy reports whether a backup lists an application as a user of a source. d may be nil.
func isUsedBy(d *state.BackupData, application string) bool {
	return d != nil && (d.Application == application || slices.Contains(d.OtherApplications, application))
}

// lookUpOrRequestOwnedPaths returns the observed answer to a query for the applications' paths in a backed-up
// directory. If the observation has no answer yet, lookUpOrRequestOwnedPaths adds the query to the plan and returns
// nil.
func (p *SourceDeriver) lookUpOrRequestOwnedPaths(q state.OwnedQuery) *state.OwnedAnswer {
	answer := lists.FindPointer(p.Cluster.Observed.Owned, func(a *state.OwnedAnswer) bool {
		return a.Backup == q.Backup && a.Outer.Name == q.Outer.Name && slices.Equal(a.Parts, q.Parts)
	})
	if answer == nil {
		p.Plan.OwnedQueries = append(p.Plan.OwnedQueries, q)
	}
	return answer
}

// unmetForUnreadableDirectory returns the unmet goal for a shared directory whose contents can't be read from a backup.
func unmetForUnreadableDirectory(b *state.Backup, outer state.BackupData, why string) *cluster.Unmet {
	return &cluster.Unmet{
		Code:   diag.BackupUnfit,
		About:  cluster.Goal{Value: "restore the applications' files in " + outer.Path},
		Reason: words.Sentence(fmt.Sprintf("%s of backup %s can't be read: %s", outer.ID(), b.ID, why)),
		Remedy: "Name another backup. To keep the current files, add " + cmdline.Exclude(outer.ID()),
	}
}

// outermostSelectedPaths returns the outermost of the backed-up paths that choice selects. A project's folder is replaced by the
// paths inside it if one of those paths is excluded, or if another application has started to use the folder since the
// backup.
func (p *SourceDeriver) outermostSelectedPaths(
	b *state.Backup, outer state.BackupData, live, held []state.OwnedPath, choice subpathSelection,
) []state.OwnedPath {
	excluded := lists.Filter(held, func(o state.OwnedPath) bool {
		return p.comparisons.excludesPath(outer.Inner(o).Path, outer.Node)
	})
	return state.OutermostPaths(lists.Filter(held, func(o state.OwnedPath) bool {
		isOwner := func(name string) bool { return slices.Contains(o.Applications, name) }
		overlaps := func(e state.OwnedPath) bool {
			return state.IsPathWithin(o.Path, e.Path) || o.IsFolder && state.IsPathWithin(e.Path, o.Path)
		}
		isForeign := func(l state.OwnedPath) bool {
			return state.IsPathWithin(l.Path, o.Path) && !slices.Equal(l.Applications, o.Applications)
		}
		switch {
		case slices.ContainsFunc(excluded, overlaps),
			o.IsFolder && len(selection.PathsInside(p.In.Exclude, outer.Inner(o).Path, outer.Node)) > 0:
			return false
		case state.AnyPatternMatchesID(choice.namedPaths, outer.InnerID(o.Path)):
			return true
		case slices.ContainsFunc(choice.rolledBackApplications, isOwner):
			return !o.IsFolder || !slices.ContainsFunc(live, isForeign)
		}
		return slices.ContainsFunc(choice.applicationsGettingMissingPaths, isOwner) && outer.IsSeparable(o) &&
			p.Cluster.Locator.PresenceOnHosts(b, outer.Inner(o)) == state.Absent
	}))
}

// withMissingSubpaths returns c with additional sources for paths inside shared directories: the paths that -only
// names, and the missing paths of the applications whose services or containers are requested. A directory that is
// missing entirely is restored as a whole.
func (p *SourceDeriver) withMissingSubpaths(
	c *lineage.Candidate, objects []state.Spec,
) (*lineage.Candidate, *cluster.Unmet) {
	filled := lists.Map(lists.Filter(objects,
		func(s state.Spec) bool { return selection.IsService(s) && !selection.IsObjectExcluded(p.In.Exclude, s) }),
		selection.ApplicationNameOf)
	for _, held := range c.Backup.Containers {
		isAskedFor := slices.Contains(p.In.Only, selection.SelectAllMissingParts) ||
			state.AnyPatternMatchesID(p.In.Only, held.ID())
		if isAskedFor && !state.AnyPatternMatchesID(p.In.Exclude, held.ID()) &&
			!state.AnyPatternMatchesID(p.In.Exclude, selection.ApplicationPrefix+held.Application) {
			filled = append(filled, held.Application)
		}
	}
	isGone := func(outer state.BackupData) bool {
		return p.Cluster.Locator.PresenceOnHosts(c.Backup, outer) == state.Absent
	}
	with, _, u := p.withSubpathSources(c,
		subpathSelection{namedPaths: p.In.Only, applicationsGettingMissingPaths: filled, isRestoredWhole: isGone})
	return with, u
}

// isSubpathSource reports whether id names a source of b that is a path inside another source.
func isSubpathSource(b *state.Backup, id string) bool {
	return b.Source(id) != nil && b.Source(id).Inside != nil
}

// addMissingSubpaths adds the named and the missing paths inside shared directories to the backup from which objects are
// restored. It returns an unmet goal if such a directory can't be read.
func (b objectData) addMissingSubpaths() (u *cluster.Unmet) {
	objects, _ := selection.RequestedObjects(b.In.Only, b.In.Exclude, b.parts)
	if slices.Contains(b.In.Only, selection.SelectAllMissingParts) {
		objects = b.parts.Held
	}
	b.from, u = b.DerivedSources.withMissingSubpaths(b.from, objects)
	return u
}

// limitSharedDirsToOwnPaths makes the rollback restore only the applications' own paths in the directories that they share
// with other applications. It returns an unmet goal if such a directory can't be read.
func (b *rollback) limitSharedDirsToOwnPaths() (u *cluster.Unmet) {
	users := b.workloadsToRollBack()
	isWhole := func(outer state.BackupData) bool {
		if outer.Kind == state.DataVolume {
			return b.FlagsSelectApplication(outer.Application) &&
				lists.Count(outer.OtherApplications, b.FlagsSelectApplication) == len(outer.OtherApplications)
		}
		isMounted := slices.ContainsFunc(users, func(a *state.Application) bool {
			return applications.MountsWholeDirectory(a.Mounts, outer.Path)
		})
		return isMounted || !outer.Found && !b.otherApplicationUsesDirectory(outer)
	}
	b.from, b.partlyRestoredDirectoryIDs, u = b.DerivedSources.withSubpathSources(b.from,
		subpathSelection{namedPaths: b.unexpandedOnlySelectors, rolledBackApplications: b.applications, isRestoredWhole: isWhole})
	return u
}

// otherApplicationUsesDirectory reports whether an application that is not rolled back uses a declared directory.
func (b *rollback) otherApplicationUsesDirectory(outer state.BackupData) bool {
	place, _ := b.Cluster.Locator.CurrentLocationOf(b.from.Backup, outer)
	isOther := func(name string) bool { return !b.FlagsSelectApplication(name) }
	return slices.ContainsFunc(place.Applications, isOther) ||
		slices.ContainsFunc(b.Cluster.Observed.Swarm.Applications, func(a state.Application) bool {
			return usesSource(&a, outer, place) && isOther(b.Cluster.Workloads.ApplicationOf(a.Name))
		})
}

// withRenamedSources returns c with an additional source for each OLD=NEW in parts. That source has the data of OLD and
// the location of NEW. withRenamedSources returns an unmet goal if OLD is missing, or NEW is not a valid destination.
func (p *SourceDeriver) withRenamedSources(c *lineage.Candidate, parts []string) (*lineage.Candidate, *cluster.Unmet) {
	b := *c.Backup
	for _, part := range lists.SortedUnique(parts) {
		old, into := selection.SplitRename(part)
		if into == "" || !p.FlagsSelectPart(part) {
			continue
		}
		refuse := func(reason, remedy string) *cluster.Unmet {
			return &cluster.Unmet{
				Code:   diag.DataUnfit,
				About:  cluster.Goal{Value: "restore " + old + " into " + into},
				Reason: words.Sentence(reason),
				Remedy: remedy,
			}
		}
		whole, u := p.WithNamedSubpaths(c, []string{old})
		if u != nil {
			return c, u
		}
		held := whole.Backup.Source(old)
		if held == nil || held.Missing {
			others := lists.Filter(selection.SelectablePartNames(c.Backup), c.Backup.Holds)
			return c, refuse(fmt.Sprintf("Backup %s does not hold %s; it holds %s", b.ID, old,
				cmp.Or(words.Few(others, selection.MaxPartsInMessage), "no data")),
				words.DidYouMean(old, slices.DeleteFunc(others, func(id string) bool { return id == old }),
					"Name one of those parts, or another backup. To see what a backup holds: requeen backup show"))
		}
		from, _ := p.Cluster.Locator.CurrentLocationOf(&b, *held)
		d := held.WithoutPlace()
		d.Name = held.Name + "=" + into
		d.Found = true
		d.Node, d.NodeID = cmp.Or(from.Node, held.Node), ""
		to, _ := p.Cluster.Locator.CurrentLocationOf(&b, d)
		if reason, remedy := p.invalidDestinationReason(d, from, to); reason != "" {
			return c, refuse(reason, remedy)
		}
		d.Shared = to.IsShared
		b.Data = append(slices.Clip(b.Data), d)
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}, nil
}

// invalidDestinationReason returns the reason and the remedy if a source that was backed up at from can't be restored
// to the location to. It returns two empty strings if the destination is valid.
func (p *SourceDeriver) invalidDestinationReason(held state.BackupData, from, to *cluster.Source) (reason, remedy string) {
	const another = "Name another destination after the equals sign."
	n, old, into := p.Cluster.Membership.Node(to.Node), cmp.Or(from.Volume, from.Path), cmp.Or(to.Volume, to.Path)
	if n == nil {
		return "The configuration has no node " + to.Node, "Name a declared node: OLD=NEW@NODE"
	}
	storage := n.Host.Storage
	oldPath, newPath := realPathOf(from, storage), realPathOf(to, storage)
	isNested := oldPath != "" && newPath != "" && (state.IsPathWithin(oldPath, newPath) || state.IsPathWithin(newPath, oldPath))
	switch kind := state.ObservedPathKind(storage, to.Path); {
	case (from.Node == to.Node || to.IsShared) && (old == into || isNested):
		return into + " and " + old + " are the same location, or one is inside the other", another
	case to.Path != "" && (!applications.MayHoldApplicationData(newPath, n.Host.Engine.DataRoot) ||
		state.IsPathWithin(n.Host.Engine.DataRoot, newPath) || kind == state.PathSpecial):
		return into + " belongs to the host or to Docker", another
	case held.File && kind == state.PathDirectory, !held.File && kind == state.PathFile:
		return "One of " + old + " and " + into + " is a file, and the other a directory", another
	}
	users := lists.Filter(p.Cluster.Observed.Swarm.Applications, func(a state.Application) bool {
		return !a.IsJob() && !a.Finished && len(a.Tasks) > 0
	})
	for _, c := range state.ObservedContainers(storage) {
		if c.IsStandalone() && (c.Running || c.Restarting) {
			users = append(users, state.Application{Name: c.Name, Mounts: c.Mounts})
		}
	}
	both := lists.FindPointer(users, func(a *state.Application) bool {
		return old != "" && data.ServiceMountsSource(a, from) && data.ServiceMountsSource(a, to)
	})
	if both != nil {
		return fmt.Sprintf("%s uses both %s and %s, and this restore does not stop anything that uses %[2]s",
				both.Name, old, into),
			"Stop that service or container yourself, then run the command again."
	}
	return "", ""
}

// realPathOf returns the path of a volume or directory on a host, with symbolic links resolved as far as they were
// observed. It returns "" for an unknown volume. storage is nil if the host was not observed.
func realPathOf(s *cluster.Source, storage *state.Storage) string {
	if storage == nil {
		return s.Path
	}
	name := s.Path
	if v := storage.Volume(s.Volume); v != nil {
		name = cmp.Or(v.Device, v.Mountpoint)
	}
	return state.ResolveObservedLinks(storage, name)
}
