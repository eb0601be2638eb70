package data

import (
	"cmp"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// resticLack is why restic can't restore a source on a node. A stream is read by requeen's machine, and n may be
// nil for one.
func (p *Places) resticLack(b *state.Backup, held state.BackupData, n *cluster.Node) state.ResticLack {
	here := p.Cluster.Observed.Restic
	switch snapshot := b.SnapshotOf(held); {
	case snapshot.ID == "":
		return state.ResticLack{}
	case snapshot.Stream || n == nil:
		return here.LackHere()
	}
	return here.LackOn(&n.Host)
}

// resticRefusal returns a lack as the refusal of a source. Its reason names no source, so that it is said once.
func resticRefusal(id string, lack state.ResticLack) *dataRefusal {
	return &dataRefusal{id: id, code: diag.ResticMissing, node: lack.Node, reason: "The backup is incremental, but " + lack.Reason, remedy: words.Sentence(lack.Remedy)}
}

// Restored is a volume or directory of a backup with the place that the
// configuration gives it now. Quiesce of its Place has every service that uses the place.
type Restored struct {
	Held   state.BackupData
	Place  cluster.Source
	Node   *cluster.Node
	object state.StoredObject
	Fills  bool // it was not named, and replaces nothing
}

// dataRefusal is why one volume or directory can't be restored.
type dataRefusal struct{ id, code, node, reason, remedy string }

// Restorable are the volumes and directories of a backup that are wanted, or why some of them can't be
// restored: then nothing is, since a service must not find half of its data.
func (p *Places) Restorable(c *lineage.Candidate, wanted func(id string) bool) ([]Restored, *cluster.Unmet) {
	return p.restorable(c, wanted, true)
}

// Recoverable is Restorable for applications that are down already. Lack of room refuses nothing: the host rejects
// that one source, and the run continues with the other applications.
func (p *Places) Recoverable(c *lineage.Candidate, wanted func(id string) bool) ([]Restored, *cluster.Unmet) {
	return p.restorable(c, wanted, false)
}

// WithSwarm returns the data that are restored with the swarm. A working swarm is not stopped for data that don't fit.
func (p *Places) WithSwarm(c *lineage.Candidate) ([]Restored, *cluster.Unmet) {
	isWorking := p.Cluster.Quorum.IsSwarmUsable() && p.Cluster.Membership.Identity.Replaces == ""
	return p.restorable(c, p.ComesAlong(c), isWorking || p.Plan.Move != nil)
}

func (p *Places) restorable(c *lineage.Candidate, wanted func(id string) bool, mustFit bool) ([]Restored, *cluster.Unmet) {
	var list []Restored
	var refusals []dataRefusal
	for _, held := range c.Backup.Data {
		isStoredImage := held.Kind == state.DataImage && !held.Missing
		if !wanted(held.ID()) || p.IsRedundant(c.Backup, held, wanted) || p.IsNeedless(held) {
			continue
		}
		if isStoredImage {
			if lack := p.resticLack(c.Backup, held, nil); lack.Exists() {
				refusals = append(refusals, *resticRefusal(held.ID(), lack))
			}
			continue
		}
		if d, refusal := p.restorableData(c.Backup, held, list); refusal != nil {
			// The engine creates a missing volume, but no missing directory.
			mayStartEmpty := held.Kind == state.DataVolume && !held.Mounted && p.Cluster.Durability.IsDisposableCopy(held)
			if !mayStartEmpty || state.NamedBy(p.In.Only, held.ID()) {
				refusals = append(refusals, *refusal)
			}
		} else if m := p.otherOwners(c, d); m != nil {
			refusals = append(refusals, dataRefusal{id: held.ID(), code: diag.HostUnfit, node: d.Place.Node, reason: m.Reason, remedy: m.Remedy + "."})
		} else if lack := d.roomLack(list); mustFit && lack != "" {
			refusals = append(refusals, dataRefusal{id: held.ID(), code: diag.NoRoom, node: d.Place.Node, reason: lack, remedy: state.WithAsideAdvice("Free space on "+d.Place.Node+".", d.Node.Host.SetAsides)})
		} else {
			list = append(list, d)
		}
	}
	// A directory comes before what lies in it, which would make it look filled.
	all := slices.Clone(list)
	slices.SortStableFunc(list, func(a, b Restored) int { return a.depthIn(all) - b.depthIn(all) })
	refusals = append(refusals, p.walRefusals(c.Backup, list, wanted)...)
	if refusals = slices.Concat(refusals, p.shareRefusals(list), p.innerRefusals(c.Backup, list), p.exclusionRefusals(c.Backup, list)); len(refusals) > 0 {
		return nil, p.refusedData(c.Backup, refusals)
	}
	selectable := p.Selectable(c.Backup)
	absent := slices.DeleteFunc(slices.Clone(p.In.Only), func(part string) bool {
		return part == selection.PartSwarm || selection.IsObject(part) || selection.Holds(selectable, func(id string) bool { return state.NamedBy([]string{part}, id) })
	})
	if len(absent) > 0 {
		return nil, &cluster.Unmet{Code: diag.DataUnfit, About: cluster.Goal{Value: "restore " + words.List(absent) + " from backup " + c.Backup.ID},
			Reason: fmt.Sprintf("Backup %s does not hold %s; it holds %s.", c.Backup.ID, words.List(absent), words.Few(selection.PartsOf(c.Backup), selection.MostParts)),
			Remedy: words.DidYouMean(absent[0], selection.PartsOf(c.Backup), "Name one of those, or another backup. To see what a backup holds: requeen backup show")}
	}
	return list, nil
}

// depthIn counts the directories of a list that the data lie in. A volume with options may lie in any on its node.
func (d Restored) depthIn(list []Restored) (depth int) {
	for _, o := range list {
		if o.mayHold(d) {
			depth++
		}
	}
	return depth
}

// mayHold reports whether other data may lie in a directory.
func (d Restored) mayHold(inner Restored) bool {
	if inner.Held.IsNestedIn(d.Held) {
		return true
	}
	liesBelow := inner.Held.LiesIn(d.Held) && inner.Held.RealPath() != d.Held.RealPath()
	return d.Node == inner.Node && d.Place.Path != "" && (inner.Held.Mounted || liesBelow || d.holds(&inner.Place))
}

// isOverwrittenBy reports whether an earlier step writes other files into a nested source's place. That happens if the
// directory around it comes from an older backup, which still includes those files.
func (d Restored) isOverwrittenBy(r Restore) bool {
	return slices.ContainsFunc(r.List, func(outer Restored) bool {
		isWritten := outer.IsGone() || r.Replace && !outer.Fills
		return isWritten && d.Held.IsNestedIn(outer.Held) && !outer.Held.Omits(d.Held)
	})
}

// holds reports whether a directory has another one in it.
func (d Restored) holds(inner *cluster.Source) bool {
	return d.Place.Path != "" && inner.Node == d.Place.Node && inner.Path != d.Place.Path && state.Within(inner.Path, d.Place.Path)
}

// innerRefusals name the directories that would be moved aside with a found one, whose archive lacks them.
func (p *Places) innerRefusals(b *state.Backup, list []Restored) (refusals []dataRefusal) {
	for _, outer := range list {
		if !outer.Held.Found || p.In.Restore == "" || outer.IsGone() {
			continue
		}
		for _, held := range b.Data {
			inner, placed := p.Cluster.Locator.PlaceOf(b, held)
			isInside := outer.holds(inner) || held.IsNestedIn(outer.Held)
			staysInPlace := outer.Held.Omits(held) || outer.leavesMounted(inner)
			if placed && isInside && !staysInPlace && !brings(list, held.ID()) {
				refusals = append(refusals, dataRefusal{id: outer.Held.ID(), code: diag.DataUnfit, node: outer.Place.Node,
					reason: fmt.Sprintf("%s lies in %s, and would be moved aside with it", held.ID(), outer.Held.ID()), remedy: "Restore " + held.ID() + ", too."})
			}
		}
	}
	return refusals
}

// exclusionRefusals name the paths of -exclude that would be replaced with the directory around them.
func (p *Places) exclusionRefusals(b *state.Backup, list []Restored) (refusals []dataRefusal) {
	for _, d := range list {
		for _, inner := range selection.PathsInside(p.In.Exclude, d.Place.Path, d.Held.Node) {
			isApart := slices.ContainsFunc(b.Data, func(o state.BackupData) bool { return o.Subject() == inner }) ||
				slices.ContainsFunc(b.Excluded, func(e state.ExcludedPath) bool { return e.Path == inner })
			if !isApart && !state.WithinAny(inner, d.Held.NestedPaths()) && !d.IsGone() && !p.WantsPart(selection.PartSwarm) {
				refusals = append(refusals, dataRefusal{id: d.Held.ID(), code: diag.DataUnfit, node: d.Place.Node,
					reason: fmt.Sprintf("%s is replaced as a whole, so %s can't be excluded", d.Held.ID(), inner), remedy: "Put single files back with -files."})
			}
		}
	}
	return refusals
}

// refusedData returns one refusal with all its causes, and one flag that leaves all of them out.
func (p *Places) refusedData(b *state.Backup, list []dataRefusal) *cluster.Unmet {
	var ids, reasons, remedies []string
	node := list[0].node
	for _, r := range list {
		ids, reasons = lists.AppendNew(ids, r.id), lists.AppendNew(reasons, words.Sentence(r.reason))
		if !slices.Contains(remedies, r.remedy) {
			remedies = append(remedies, r.remedy)
		}
		if r.node != node {
			node = ""
		}
	}
	isOther := func(part string) bool { return !slices.Contains(ids, part) }
	if leavesSomething := len(p.In.Only) == 0 || slices.ContainsFunc(p.In.Only, isOther); leavesSomething {
		without := words.Plural(len(list), "it (its", "them (their")
		remedies = append(remedies, "To go on without "+without+" services then keep the current data, or start with none):"+selection.Flags("exclude", ids))
	}
	return &cluster.Unmet{Code: list[0].code, About: cluster.Goal{Value: "restore " + words.Some(ids) + " from backup " + b.ID}, Node: node, Reason: strings.Join(reasons, " "),
		Remedy: strings.Join(remedies, " ")}
}

// restorableData is where one volume or directory goes beside the others, or why it can't.
func (p *Places) restorableData(b *state.Backup, held state.BackupData, others []Restored) (Restored, *dataRefusal) {
	id := held.ID()
	refuse := func(code, node, remedy, format string, args ...any) (Restored, *dataRefusal) {
		return Restored{}, &dataRefusal{id: id, code: code, node: node, reason: fmt.Sprintf(format, args...), remedy: remedy}
	}
	if held.Missing {
		return refuse(diag.DataUnfit, "", p.useAnother(id, b), "%s is not in backup %[2]s, because it could not be read when that was made", id, b.ID)
	}
	cfg, placed := p.Cluster.Locator.PlaceOf(b, held)
	if cfg.Dump != nil {
		cfg.Node = p.dumpNode(held, cfg)
		if reason, remedy := p.dumpRefusal(b, cfg.Dump); reason != "" {
			return refuse(diag.DataUnfit, "", remedy, "%s", reason)
		}
	}
	at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return o.Name == held.Object })
	n := p.Cluster.Membership.Node(cfg.Node)
	switch {
	case !placed && held.Found:
		return refuse(diag.DataUnfit, "", fmt.Sprintf("Write replaces = [%q] into the node that takes its place.", held.Node), "%s was on %s, which is not in the configuration", id, held.Node)
	case !placed && held.Dump != nil:
		return refuse(diag.DataUnfit, "", fmt.Sprintf("Declare database %q in backup %q, with service = %q.", held.Name, b.Backup, held.Dump.Service),
			"Backup %s holds %s, but no backup block declares it any more, so it is not known how to restore it", b.ID, id)
	case !placed:
		return refuse(diag.DataUnfit, "", fmt.Sprintf("Declare %s %q in backup %q, with the node to restore it to.", held.Kind, held.Name, b.Backup),
			"Backup %s holds %s of %s, but no backup block declares it any more, so it is not known where it belongs", b.ID, id, held.Node)
	case at < 0:
		return refuse(diag.DataUnfit, "", "Use another backup.", "Backup %s lists %s, but has no archive of it", b.ID, id)
	case !isInReach(n) && cfg.Found:
		return refuse(diag.DataUnfit, cfg.Node, fmt.Sprintf("Bring %[1]s back, or give it the address of a new host. Or remove its block, and write replaces = [%[1]q] into another node.", cfg.Node),
			"%s belongs on %s, which can't be reached", id, cfg.Node)
	case !isInReach(n):
		return refuse(diag.DataUnfit, cfg.Node, "Bring "+cfg.Node+" back, or declare another node for it.", "%s belongs on %s, which can't be reached", id, cfg.Node)
	}
	if lack := p.resticLack(b, held, n); lack.Exists() {
		return Restored{}, resticRefusal(id, lack)
	}
	d := Restored{Held: held, Place: *cfg, Node: n, object: b.Stored[at]}
	if d.IsDump() {
		return d, nil
	}
	if i := slices.IndexFunc(others, d.hasSamePlace); i >= 0 {
		return refuse(diag.DataUnfit, cfg.Node, "Declare a node of its own for each.", "%s and %s both belong on %s, which has room for one of that name", others[i].Held.ID(), id, cfg.Node)
	}
	if repository := p.repositoryIn(d); repository != "" {
		return refuse(diag.DataUnfit, cfg.Node, "Get its files with requeen backup files.", "%s holds the repository %s, which a restore would move aside", id, repository)
	}
	d.Place.Quiesce = slices.Clone(cfg.Quiesce)
	for _, name := range p.usersNow(d) {
		if !p.WantsPart(selection.PartSwarm) || p.In.Restore == "" { // a restored swarm has its own services
			d.Place.Quiesce = lists.AppendNew(d.Place.Quiesce, name)
		}
	}
	if !p.WantsPart(selection.PartSwarm) {
		d.Place.Quiesce = slices.DeleteFunc(d.Place.Quiesce, p.hasFinished)
	}
	if v := cfg.Replaces; v != nil { // its spec does not name the volume yet, and that change starts a task
		d.Place.Quiesce = lists.AppendNew(d.Place.Quiesce, v.Service)
	}
	return d, nil
}

func (d Restored) hasSamePlace(o Restored) bool {
	return d.Node == o.Node && d.Place.Volume == o.Place.Volume && d.Place.Path == o.Place.Path
}

// takesRoom reports whether the data go below the engine's data root, and neither an interrupted restore nor a move
// has unpacked them there.
func (d Restored) takesRoom() bool {
	isUnpacked := func(r state.HostRestore) bool { return r.Phase != state.RestoreBegun && r.Phase != state.RestoreDone }
	isCopiedAhead := slices.Contains(d.Node.Host.CopiesAhead, state.CopyKey(state.DataVolume, d.Place.Volume))
	isThere := isCopiedAhead || slices.ContainsFunc(d.Node.RestoresOf(d.Held.ID()), isUnpacked)
	isOnDataRoot := d.Place.Kind == schema.DataVolume && !d.Held.Mounted
	return isOnDataRoot && !isThere && !d.isCompared()
}

// isCompared reports whether only the files that differ from those on the host are fetched. The run finds out how
// much room they need, before it stops anything.
func (d Restored) isCompared() bool {
	isTree := d.object.InRestic() && !d.object.Snapshot.Of(d.Held).Stream && !d.Held.File
	isBegun := slices.ContainsFunc(d.Node.RestoresOf(d.Held.ID()), func(r state.HostRestore) bool { return r.Phase == state.RestoreBegun })
	sharesFiles := !d.IsGone() && !slices.ContainsFunc(d.Held.Databases, state.Database.IsByTool) // a server's files are all copied
	return isTree && (sharesFiles || isBegun)
}

// roomWith returns the bytes that a volume needs on its node, with the others that go there.
func (d Restored) roomWith(others []Restored) int64 {
	sum := d.Held.SizeOnDisk() + cluster.ExtraRoom
	for _, o := range others {
		if o.Node == d.Node && o.takesRoom() {
			sum += o.Held.SizeOnDisk()
		}
	}
	return sum
}

// roomLack says why the data don't fit on their node beside the others, or returns "".
func (d Restored) roomLack(others []Restored) string {
	free, known := d.Node.Host.SwarmDir.RootRoom()
	if !d.takesRoom() || !known || free >= d.roomWith(others) {
		return ""
	}
	return fmt.Sprintf("%s has %s free, but %s needs %s more than the current data", d.Place.Node, words.DecimalSize(free), d.Held.ID(), words.DecimalSize(d.roomWith(others)))
}

// roomHazards names the sources that don't fit when they are restored in this order.
func (p *Planner) roomHazards(r Restore, ordered []Restored) {
	var fitting []Restored
	for _, d := range ordered {
		lack := d.roomLack(fitting)
		if lack == "" {
			fitting = append(fitting, d)
			continue
		}
		names := cmp.Or(words.Some(applicationsOf(d, r.To.Services)), d.Held.Application, "its application")
		p.Hazard(diag.DataMayNotFit, 0, d.Place.Node, "%s. If it does not fit, the run leaves %s stopped, brings the other applications back, and ends as a failure", lack, names)
	}
}

// repositoryIn returns a repository that lies in a directory which the restore replaces, "" for none.
// The host finds those of which no URL shows that.
func (p *Places) repositoryIn(d Restored) string {
	var paths []string
	if !d.IsGone() {
		paths = sftpPaths(p.Cluster.Declared, d.Node)
	}
	if d.Node.Declared.Connection.Local || d.Held.Shared {
		paths = append(paths, applications.RepositoryPaths(p.Cluster.Declared)...)
	}
	place := d.Place.Path
	if storage := d.Node.Host.Storage; storage != nil && storage.Volume(d.Place.Volume) != nil {
		place = storage.Volume(d.Place.Volume).Device
	}
	if place == "" || p.In.Restore == "" {
		return ""
	}
	for _, dir := range paths {
		if state.Within(dir, place) {
			return dir
		}
	}
	return ""
}

// sftpPaths returns the directories of the sftp:// repositories on a node.
func sftpPaths(cfg *schema.Config, n *cluster.Node) (paths []string) {
	names := []string{n.Declared.Address, n.Declared.Connection.SSH.Host}
	for _, r := range cfg.Repositories {
		if u, err := url.Parse(r.URL); err == nil && u.Scheme == "sftp" && slices.Contains(names, u.Hostname()) {
			paths = append(paths, path.Clean(u.Path))
		}
	}
	return paths
}

// IsGone reports whether nothing is in the place of the data. The files of a volume with options may outlast it.
func (d Restored) IsGone() bool {
	isDeviceVacant := !d.Held.Shared && d.Node.Content(&cluster.Source{Kind: state.DataDirectory, Path: d.Held.RealPath()}).IsVacant()
	mayOutlast := d.Place.Kind != schema.DataDirectory && d.Held.Mounted && !isDeviceVacant
	return d.Node.Content(&d.Place).IsVacant() && !mayOutlast && !d.hasDataAtTarget()
}

// isInPlace reports whether a found source is still on the machine that it was read on. A recovery that
// replaces nothing leaves it and its services alone.
func (p *Places) isInPlace(b *state.Backup, held state.BackupData) bool {
	if held.Dump != nil {
		return p.Cluster.Locator.DumpedFilesPresence(held) != state.Absent
	}
	d, placed := p.Cluster.Locator.PlaceOf(b, held)
	n := p.Cluster.Membership.Node(d.Node)
	isSameMachine := n != nil && held.Machine == state.MachineMark(n.Host.MachineID)
	if d.Replaces != nil { // the restart of a manager's engine ends the task, and the next one gets an empty volume
		return isSameMachine && !n.IsManager() && n.AnonymousVolume(*d.Replaces) == held.Anonymous
	}
	return held.Found && placed && isSameMachine && n.Host.Storage != nil && n.Content(d) == cluster.ContentData
}
