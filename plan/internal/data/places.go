package data

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"path"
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
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// resticObstacle returns why restic can't restore the source held on node n, or the zero value if it can or is not
// needed. A streamed source is read by the machine that runs requeen, and n may be nil for it.
func (p *DestinationResolver) resticObstacle(b *state.Backup, held state.BackupData, n *cluster.Node) state.ResticLack {
	here := p.Cluster.Observed.Restic
	switch snapshot := b.SnapshotOf(held); {
	case snapshot.ID == "":
		return state.ResticLack{}
	case snapshot.Stream || n == nil:
		return here.LackHere()
	}
	return here.LackOn(&n.Host)
}

// missingResticRefusal returns the refusal of the source id because restic is missing. The reason does not name the source, so
// that equal reasons are printed only once.
func missingResticRefusal(id string, lack state.ResticLack) *sourceRefusal {
	return &sourceRefusal{
		sourceID: id,
		code:     diag.ResticMissing,
		node:     lack.Node,
		reason:   "The backup is incremental, but " + lack.Reason,
		remedy:   words.Sentence(lack.Remedy),
	}
}

// RestoredSource is a volume, directory or dump from a backup, together with its destination under the current configuration.
type RestoredSource struct {
	BackupRecord state.BackupData // the backup's record of the source
	// Destination is where the data is restored. Its Quiesce field lists every service that uses it.
	Destination   cluster.Source
	Node          *cluster.Node
	archive       state.StoredObject
	OnlyIfMissing bool // OnlyIfMissing is set if the source was not requested, and is only restored where no data exists.
}

// sourceRefusal describes why one source can't be restored.
type sourceRefusal struct{ sourceID, code, node, reason, remedy string }

// ResolveAllSourcesOrRefuse returns the wanted sources of backup c with their destinations. If any of them can't be restored, it
// returns only a refusal, because a service must not find half of its data.
func (p *DestinationResolver) ResolveAllSourcesOrRefuse(
	c *lineage.Candidate, wanted func(id string) bool,
) ([]RestoredSource, *cluster.Unmet) {
	return p.resolveSources(c, wanted, true)
}

// ResolveSourcesIgnoringSpace is like ResolveAllSourcesOrRefuse, for applications that are already down. A lack of free
// space is no reason to refuse: the host rejects that one source, and the run continues with the other applications.
func (p *DestinationResolver) ResolveSourcesIgnoringSpace(
	c *lineage.Candidate, wanted func(id string) bool,
) ([]RestoredSource, *cluster.Unmet) {
	return p.resolveSources(c, wanted, false)
}

// SourcesRestoredWithSwarm returns the sources of backup c that are restored together with the swarm, or a refusal. A
// lack of free space is a reason to refuse only for a working swarm or a move, so that nothing is stopped for data that
// does not fit.
func (p *DestinationResolver) SourcesRestoredWithSwarm(c *lineage.Candidate) ([]RestoredSource, *cluster.Unmet) {
	isWorking := p.Cluster.Quorum.IsSwarmUsable() && p.Cluster.Membership.Identity.Replaces == ""
	return p.resolveSources(c, p.RestoredWithSwarmFilter(c), isWorking || p.Plan.Move != nil)
}

// resolveSources implements ResolveAllSourcesOrRefuse, ResolveSourcesIgnoringSpace and SourcesRestoredWithSwarm. If mustFit
// is set, it refuses sources for which their node has too little free space.
func (p *DestinationResolver) resolveSources(
	c *lineage.Candidate, wanted func(id string) bool, mustFit bool,
) ([]RestoredSource, *cluster.Unmet) {
	var list []RestoredSource
	var refusals []sourceRefusal
	idByDestination := map[destination]string{}
	for _, held := range c.Backup.Data {
		isStoredImage := held.Kind == state.DataImage && !held.Missing
		if !wanted(held.ID()) || p.SkipsSourceAlthoughWanted(c.Backup, held, wanted) || p.IsEmptyAnonymousVolume(held) {
			continue
		}
		if isStoredImage {
			if lack := p.resticObstacle(c.Backup, held, nil); lack.Exists() {
				refusals = append(refusals, *missingResticRefusal(held.ID(), lack))
			}
			continue
		}
		if d, refusal := p.resolveSourceDestination(c.Backup, held, idByDestination); refusal != nil {
			// Docker creates a missing volume, but not a missing directory.
			mayStartEmpty := held.Kind == state.DataVolume && !held.Mounted && p.Cluster.Durability.IsDisposableInBackup(held)
			if !mayStartEmpty || state.AnyPatternMatchesID(p.In.Only, held.ID()) {
				refusals = append(refusals, *refusal)
			}
		} else if m := p.fileOwnerMismatch(c, d); m != nil {
			refusals = append(refusals, sourceRefusal{
				sourceID: held.ID(),
				code:     diag.HostUnfit,
				node:     d.Destination.Node,
				reason:   m.Reason,
				remedy:   m.Remedy + ".",
			})
		} else if lack := d.describeSpaceShortage(list); mustFit && lack != "" {
			refusals = append(refusals, sourceRefusal{
				sourceID: held.ID(),
				code:     diag.NoRoom,
				node:     d.Destination.Node,
				reason:   lack,
				remedy:   state.WithSetAsideCleanupAdvice("Free space on "+d.Destination.Node+".", d.Node.Host.SetAsides),
			})
		} else {
			list = append(list, d)
			idByDestination[d.destination()] = cmp.Or(idByDestination[d.destination()], held.ID())
		}
	}
	// A directory comes before the sources inside it. Otherwise it would look as if it already had data.
	list = outermostFirst(list)
	refusals = append(refusals, p.refusalsForWALWithoutData(c.Backup, list, wanted)...)
	refusals = slices.Concat(refusals, p.unmountedShareRefusals(list), p.nestedSourceRefusals(c.Backup, list),
		p.refusalsForReplacedExcludedPaths(c.Backup, list))
	if len(refusals) > 0 {
		return nil, p.mergeRefusals(c.Backup, refusals)
	}
	selectable := p.WithSelectableSources(c.Backup)
	absent := slices.DeleteFunc(slices.Clone(p.In.Only), func(part string) bool {
		if part == selection.PartSwarm || selection.SelectsSwarmObjects(part) {
			return true
		}
		matchesPart := func(id string) bool { return state.AnyPatternMatchesID([]string{part}, id) }
		return selection.BackupHasMatchingPart(selectable, matchesPart)
	})
	if len(absent) > 0 {
		return nil, &cluster.Unmet{
			Code:  diag.DataUnfit,
			About: cluster.Goal{Value: "restore " + words.List(absent) + " from backup " + c.Backup.ID},
			Reason: fmt.Sprintf("Backup %s does not hold %s; it holds %s.", c.Backup.ID, words.List(absent),
				words.Few(selection.SelectablePartNames(c.Backup), selection.MaxPartsInMessage)),
			Remedy: words.DidYouMean(absent[0], selection.SelectablePartNames(c.Backup),
				"Name one of those, or another backup. To see what a backup holds: requeen backup show"),
		}
	}
	return list, nil
}

// outermostFirst returns the sources sorted by the number of the others that may contain them.
func outermostFirst(list []RestoredSource) (sorted []RestoredSource) {
	directories, byDepth := lists.Filter(list, RestoredSource.isDirectory), map[int][]RestoredSource{}
	for _, d := range list {
		depth := d.countEnclosingDirectories(directories)
		byDepth[depth] = append(byDepth[depth], d)
	}
	for _, depth := range slices.Sorted(maps.Keys(byDepth)) {
		sorted = append(sorted, byDepth[depth]...)
	}
	return sorted
}

// isDirectory reports whether other sources can lie inside d.
func (d RestoredSource) isDirectory() bool {
	return d.Destination.Path != "" || d.BackupRecord.Kind == state.DataDirectory
}

// countEnclosingDirectories counts the directories in list that may contain d. A volume with driver options may be
// inside any directory on its node.
func (d RestoredSource) countEnclosingDirectories(list []RestoredSource) (depth int) {
	for _, o := range list {
		if o.mayContain(d) {
			depth++
		}
	}
	return depth
}

// mayContain reports whether the source inner may be located inside the directory d.
func (d RestoredSource) mayContain(inner RestoredSource) bool {
	if inner.BackupRecord.IsNestedIn(d.BackupRecord) {
		return true
	}
	liesBelow := inner.BackupRecord.LiesIn(d.BackupRecord) && inner.BackupRecord.RealPath() != d.BackupRecord.RealPath()
	if d.Node != inner.Node || d.Destination.Path == "" {
		return false
	}
	return inner.BackupRecord.Mounted || liesBelow || d.containsDirectory(&inner.Destination)
}

// isOverwrittenBy reports whether an earlier step of r writes other files to the destination of the nested source d.
// That happens if the enclosing directory comes from an older backup, which still includes those files.
func (d RestoredSource) isOverwrittenBy(r Restore) bool {
	return d.BackupRecord.OuterPath() != "" && slices.ContainsFunc(r.Sources, func(outer RestoredSource) bool {
		isWritten := outer.IsDestinationEmpty() || r.ReplacesExistingData && !outer.OnlyIfMissing
		return isWritten && d.BackupRecord.IsNestedIn(outer.BackupRecord) && !outer.BackupRecord.Omits(d.BackupRecord)
	})
}

// containsDirectory reports whether the directory inner is strictly below the destination of d, on the same node.
func (d RestoredSource) containsDirectory(inner *cluster.Source) bool {
	if d.Destination.Path == "" || inner.Node != d.Destination.Node {
		return false
	}
	return inner.Path != d.Destination.Path && state.IsPathWithin(inner.Path, d.Destination.Path)
}

// nestedSourceRefusals returns a refusal for each source that is not restored, but would be moved aside with a restored,
// discovered directory around it. The archive of that directory does not contain the inner source.
func (p *DestinationResolver) nestedSourceRefusals(b *state.Backup, list []RestoredSource) (refusals []sourceRefusal) {
	replaced := lists.Filter(list, func(d RestoredSource) bool {
		return d.isDirectory() && d.BackupRecord.Found && p.In.Restore != "" && !d.IsDestinationEmpty()
	})
	if len(replaced) == 0 {
		return nil
	}
	isRestored, unrestored := map[string]bool{}, []RestoredSource(nil)
	for i := range list {
		isRestored[list[i].BackupRecord.ID()] = true
	}
	for _, held := range b.Data {
		if isRestored[held.ID()] {
			continue
		}
		if place, placed := p.Cluster.Locator.CurrentLocationOf(b, held); placed {
			unrestored = append(unrestored, RestoredSource{BackupRecord: held, Destination: *place})
		}
	}
	for _, outer := range replaced {
		for i := range unrestored {
			held, inner := &unrestored[i].BackupRecord, &unrestored[i].Destination
			isInside := outer.containsDirectory(inner) || held.IsNestedIn(outer.BackupRecord)
			if isInside && !outer.BackupRecord.Omits(*held) && !outer.isSeparateMountBelow(inner) {
				refusals = append(refusals, sourceRefusal{
					sourceID: outer.BackupRecord.ID(),
					code:     diag.DataUnfit,
					node:     outer.Destination.Node,
					reason: fmt.Sprintf("%s is inside %s, and would be moved aside with it",
						held.ID(), outer.BackupRecord.ID()),
					remedy: "Restore " + held.ID() + ", too.",
				})
			}
		}
	}
	return refusals
}

// refusalsForReplacedExcludedPaths returns a refusal for each path in -exclude that would be replaced together with the directory
// around it.
func (p *DestinationResolver) refusalsForReplacedExcludedPaths(
	b *state.Backup, list []RestoredSource,
) (refusals []sourceRefusal) {
	for _, d := range list {
		for _, inner := range selection.PathsInside(p.In.Exclude, d.Destination.Path, d.BackupRecord.Node) {
			isApart := slices.ContainsFunc(b.Data, func(o state.BackupData) bool { return o.Subject() == inner }) ||
				slices.ContainsFunc(b.Excluded, func(e state.ExcludedPath) bool { return e.Path == inner })
			if isApart || state.IsPathWithinAny(inner, d.BackupRecord.NestedPaths()) {
				continue
			}
			if !d.IsDestinationEmpty() && !p.FlagsSelectPart(selection.PartSwarm) {
				refusals = append(refusals, sourceRefusal{
					sourceID: d.BackupRecord.ID(),
					code:     diag.DataUnfit,
					node:     d.Destination.Node,
					reason:   fmt.Sprintf("%s is replaced as a whole, so %s can't be excluded", d.BackupRecord.ID(), inner),
					remedy:   "Put single files back with -files.",
				})
			}
		}
	}
	return refusals
}

// mergeRefusals merges the refusals in list, which must not be empty, into one unmet goal. Its remedy ends with an
// -exclude flag that leaves out all the refused sources.
func (p *DestinationResolver) mergeRefusals(b *state.Backup, list []sourceRefusal) *cluster.Unmet {
	var ids, reasons, remedies []string
	node := list[0].node
	for _, r := range list {
		ids, reasons = lists.AppendIfAbsent(ids, r.sourceID), lists.AppendIfAbsent(reasons, words.Sentence(r.reason))
		if !slices.Contains(remedies, r.remedy) {
			remedies = append(remedies, r.remedy)
		}
		if r.node != node {
			node = ""
		}
	}
	isOther := func(part string) bool { return !slices.Contains(ids, part) }
	var exclusion *cluster.Exclusion
	if leavesSomething := len(p.In.Only) == 0 || slices.ContainsFunc(p.In.Only, isOther); leavesSomething {
		exclusion = &cluster.Exclusion{Parts: ids, OtherRemedies: strings.Join(remedies, " "),
			Purpose: "To continue without " + words.Plural(len(list), "it (its", "them (their") +
				" services then keep the current data, or stay stopped if there is none)"}
		remedies = append(remedies, exclusion.Purpose+": "+cmdline.Exclude(ids...))
	}
	return &cluster.Unmet{
		Code:      list[0].code,
		About:     cluster.Goal{Value: "restore " + words.Some(ids) + " from backup " + b.ID},
		Node:      node,
		Reason:    strings.Join(reasons, " "),
		Remedy:    strings.Join(remedies, " "),
		Exclusion: exclusion,
	}
}

// resolveSourceDestination returns the source held with its destination, or the reason why it can't be restored. idByDestination
// has the sources that have been accepted so far.
func (p *DestinationResolver) resolveSourceDestination(
	b *state.Backup, held state.BackupData, idByDestination map[destination]string,
) (RestoredSource, *sourceRefusal) {
	id := held.ID()
	refuse := func(code, node, remedy, format string, args ...any) (RestoredSource, *sourceRefusal) {
		return RestoredSource{}, &sourceRefusal{
			sourceID: id,
			code:     code,
			node:     node,
			reason:   fmt.Sprintf(format, args...),
			remedy:   remedy,
		}
	}
	if held.Missing {
		return refuse(diag.DataUnfit, "", p.remedyForSourceNotInBackup(id, b),
			"%s is not in backup %[2]s, because it could not be read when that backup was made", id, b.ID)
	}
	cfg, placed := p.Cluster.Locator.CurrentLocationOf(b, held)
	if cfg.Dump != nil {
		cfg.Node = p.nodeNameForDumpRecord(held, cfg)
		if reason, remedy := p.whyDumpCannotBeLoaded(b, cfg.Dump); reason != "" {
			return refuse(diag.DataUnfit, "", remedy, "%s", reason)
		}
	}
	at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return o.Name == held.Object })
	n := p.Cluster.Membership.Node(cfg.Node)
	switch {
	case !placed && held.Location() != "":
		return refuse(diag.DataUnfit, "",
			fmt.Sprintf("Write replaces = [%q] into the node that takes its place.", held.Node),
			"%s was on %s, which is not in the configuration", id, held.Node)
	case !placed && held.Dump != nil && p.In.Config.IsCopy():
		return refuse(diag.DataUnfit, "", "Let the original back up the database's volume too.",
			"Backup %s holds %s only as a dump, and a copy restores only a database's files", b.ID, id)
	case !placed && held.Dump != nil:
		return refuse(diag.DataUnfit, "",
			fmt.Sprintf("Declare database %q in backup %q, with service = %q.", held.Name, b.Backup, held.Dump.Service),
			"Backup %s holds %s, but no backup block declares it any more, so requeen does not know how to restore it",
			b.ID, id)
	case !placed:
		return refuse(diag.DataUnfit, "",
			fmt.Sprintf("Plan on a machine with the repository's identity, or declare %s %q in backup %q again.",
				held.Kind, held.Name, b.Backup),
			"The block of %s no longer exists, and backup %s can't be decrypted here to find its location on %s",
			id, b.ID, held.Node)
	case at < 0:
		return refuse(diag.DataUnfit, "", "Use another backup.", "Backup %s lists %s, but has no archive of it", b.ID, id)
	case !isReachableAndIdentified(n) && cfg.FollowsDataHome():
		return refuse(diag.DataUnfit, cfg.Node, fmt.Sprintf("Bring %[1]s back, or give it the address of a new host. "+
			"Or remove its block, and write replaces = [%[1]q] into another node.", cfg.Node),
			"%s belongs on %s, which can't be reached", id, cfg.Node)
	case !isReachableAndIdentified(n):
		return refuse(diag.DataUnfit, cfg.Node, "Bring "+cfg.Node+" back, or declare another node for it.",
			"%s belongs on %s, which can't be reached", id, cfg.Node)
	}
	if lack := p.resticObstacle(b, held, n); lack.Exists() {
		return RestoredSource{}, missingResticRefusal(id, lack)
	}
	d := RestoredSource{BackupRecord: held, Destination: *cfg, Node: n, archive: b.Stored[at]}
	if d.IsDump() {
		return d, nil
	}
	if other, isTaken := idByDestination[d.destination()]; isTaken {
		return refuse(diag.DataUnfit, cfg.Node, "Declare a different node for each of them.",
			"%s and %s would both be restored to the same volume or path on %s", other, id, cfg.Node)
	}
	if repository := p.repositoryPathInsideDestination(d); repository != "" {
		return refuse(diag.DataUnfit, cfg.Node, "Get its files with requeen backup files.",
			"%s holds the repository %s, which a restore would move aside", id, repository)
	}
	d.Destination.Quiesce = slices.Clone(cfg.Quiesce)
	for _, name := range p.servicesUsingDestination(d) {
		if !p.FlagsSelectPart(selection.PartSwarm) || p.In.Restore == "" { // A restored swarm has its own services.
			d.Destination.Quiesce = lists.AppendIfAbsent(d.Destination.Quiesce, name)
		}
	}
	if !p.FlagsSelectPart(selection.PartSwarm) {
		d.Destination.Quiesce = slices.DeleteFunc(d.Destination.Quiesce, p.hasServiceCompleted)
	}
	// The service's spec does not name the volume yet, and changing the spec starts a task.
	if v := cfg.ReplacedAnonymousVolume; v != nil {
		d.Destination.Quiesce = lists.AppendIfAbsent(d.Destination.Quiesce, v.Service)
	}
	return d, nil
}

// destination identifies a volume or a path on a node.
type destination struct {
	node         *cluster.Node
	volume, path string
}

func (d RestoredSource) destination() destination {
	return destination{d.Node, d.Destination.Volume, d.Destination.Path}
}

// needsSpaceInDataRoot reports whether restoring d needs free space for a full copy under Docker's data root. It is
// false if an interrupted restore or a move has already unpacked the data there, or if only changed files are fetched.
func (d RestoredSource) needsSpaceInDataRoot() bool {
	isUnpacked := func(r state.HostRestore) bool { return r.Phase != state.RestoreBegun && r.Phase != state.RestoreDone }
	isCopiedAhead := slices.Contains(d.Node.Host.CopiesAhead, state.MovePrecopyKey(state.DataVolume, d.Destination.Volume))
	isThere := isCopiedAhead || slices.ContainsFunc(d.Node.RestoresOf(d.BackupRecord.ID()), isUnpacked)
	isOnDataRoot := d.Destination.Kind == schema.DataVolume && !d.BackupRecord.Mounted
	return isOnDataRoot && !isThere && !d.fetchesOnlyChangedFiles()
}

// fetchesOnlyChangedFiles reports whether the restore fetches only the files that differ from those on the host. The
// run measures how much free space they need before it stops anything.
func (d RestoredSource) fetchesOnlyChangedFiles() bool {
	isTree := d.archive.InRestic() && !d.archive.Snapshot.Of(d.BackupRecord).Stream && !d.BackupRecord.File
	isBegun := slices.ContainsFunc(d.Node.RestoresOf(d.BackupRecord.ID()), func(r state.HostRestore) bool {
		return r.Phase == state.RestoreBegun
	})
	// A copy that a database's own tool made is always fetched in full.
	sharesFiles := !d.IsDestinationEmpty() && !slices.ContainsFunc(d.BackupRecord.Databases, state.Database.IsByTool)
	return isTree && (sharesFiles || isBegun)
}

// nodeBytesNeededWithOthers returns the free bytes that the node of d needs for d and for those of others that go to the same
// node.
func (d RestoredSource) nodeBytesNeededWithOthers(others []RestoredSource) int64 {
	sum := d.BackupRecord.SizeOnDisk() + cluster.ExtraRoom
	for i := range others {
		if o := &others[i]; o.Node == d.Node && o.needsSpaceInDataRoot() {
			sum += o.BackupRecord.SizeOnDisk()
		}
	}
	return sum
}

// describeSpaceShortage returns why d does not fit on its node in addition to others. It returns "" if d fits, or if
// the free space is unknown.
func (d RestoredSource) describeSpaceShortage(others []RestoredSource) string {
	free, known := d.Node.Host.SwarmDir.RootRoom()
	if !d.needsSpaceInDataRoot() || !known || free >= d.nodeBytesNeededWithOthers(others) {
		return ""
	}
	return fmt.Sprintf("%s has %s free, but %s needs %s in addition to the current data", d.Destination.Node,
		words.DecimalSize(free), d.BackupRecord.ID(), words.DecimalSize(d.nodeBytesNeededWithOthers(others)))
}

// warnOfSpaceShortage adds a hazard for each source that does not fit on its node when the sources are restored in the
// given order.
func (p *Planner) warnOfSpaceShortage(r Restore, ordered []RestoredSource) {
	var fitting []RestoredSource
	for _, d := range ordered {
		lack := d.describeSpaceShortage(fitting)
		if lack == "" {
			fitting = append(fitting, d)
			continue
		}
		names := cmp.Or(words.Some(applicationNamesUsing(d, r.Target.Services)), d.BackupRecord.Application, "its application")
		p.AddHazard(diag.DataMayNotFit, 0, d.Destination.Node,
			"%s. If it does not fit, the run leaves %s stopped, restores the other applications, and fails", lack, names)
	}
}

// repositoryPathInsideDestination returns the path of a backup repository inside the directory that restoring d would
// replace, or "" if there is none. It finds only repositories whose URL reveals the path. The host checks for others
// during the run.
func (p *DestinationResolver) repositoryPathInsideDestination(d RestoredSource) string {
	var paths []string
	if !d.IsDestinationEmpty() {
		paths = sftpRepositoryPaths(p.Cluster.Declared, d.Node)
	}
	if d.Node.Declared.Connection.Local || d.BackupRecord.Shared {
		paths = append(paths, applications.FileRepositoryDirectories(p.Cluster.Declared)...)
	}
	place := d.Destination.Path
	if storage := d.Node.Host.Storage; storage != nil && storage.Volume(d.Destination.Volume) != nil {
		place = storage.Volume(d.Destination.Volume).Device
	}
	if place == "" || p.In.Restore == "" {
		return ""
	}
	for _, dir := range paths {
		if state.IsPathWithin(dir, place) {
			return dir
		}
	}
	return ""
}

// sftpRepositoryPaths returns the directories of the sftp:// repositories that are hosted on node n.
func sftpRepositoryPaths(cfg *schema.Config, n *cluster.Node) (paths []string) {
	names := []string{n.Declared.Address, n.Declared.Connection.SSH.Host}
	for _, r := range cfg.Repositories {
		if u, err := url.Parse(r.URL); err == nil && u.Scheme == "sftp" && slices.Contains(names, u.Hostname()) {
			paths = append(paths, path.Clean(u.Path))
		}
	}
	return paths
}

// IsDestinationEmpty reports whether the destination of d is known to be missing or empty. The files of a volume with driver
// options may outlast the volume, so their directory must be missing or empty too.
func (d RestoredSource) IsDestinationEmpty() bool {
	isDeviceVacant := !d.BackupRecord.Shared &&
		d.Node.ContentAt(&cluster.Source{Kind: state.DataDirectory, Path: d.BackupRecord.RealPath()}).IsMissingOrEmpty()
	mayOutlast := d.Destination.Kind != schema.DataDirectory && d.BackupRecord.Mounted && !isDeviceVacant
	return d.Node.ContentAt(&d.Destination).IsMissingOrEmpty() && !mayOutlast && !d.hasDataAtSymlinkTarget()
}

// isStillOnOriginalHost reports whether the data of a discovered source is still on the machine from which it was
// backed up. A recovery that replaces nothing leaves such a source and its services alone.
func (p *DestinationResolver) isStillOnOriginalHost(b *state.Backup, held state.BackupData) bool {
	if held.Dump != nil {
		return p.Cluster.Locator.DumpedFilesPresence(held) != state.Absent
	}
	d, placed := p.Cluster.Locator.CurrentLocationOf(b, held)
	n := p.Cluster.Membership.Node(d.Node)
	isSameMachine := n != nil && held.Machine == state.MachineMark(n.Host.MachineID)
	// Restarting Docker on a manager ends the task, and the next task gets an empty anonymous volume.
	if d.ReplacedAnonymousVolume != nil {
		return isSameMachine && !n.IsManager() && n.AnonymousVolumeName(*d.ReplacedAnonymousVolume) == held.Anonymous
	}
	if !held.Found || !placed || !isSameMachine {
		return false
	}
	return n.Host.Storage != nil && n.ContentAt(d) == cluster.ContentData
}
