package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// restoredData is a volume or directory of a backup with the place that the
// configuration gives it now. Quiesce of its cfg has every service that uses the place.
type restoredData struct {
	held   state.BackupData
	cfg    schema.Data
	node   *cluster.Node
	object state.StoredObject
	fills  bool // it was not named, and replaces nothing
}

// dataRefusal is why one volume or directory can't be restored.
type dataRefusal struct{ id, code, node, reason, remedy string }

// dataOf are the volumes and directories of a backup that are wanted, or why some of them can't be
// restored: then nothing is, since a service must not find half of its data.
func (p *planner) dataOf(c *lineage.Candidate, wanted func(id string) bool) ([]restoredData, *Unmet) {
	var list []restoredData
	var refusals []dataRefusal
	for _, held := range c.Backup.Data {
		isStoredImage := held.Kind == state.DataImage && !held.Missing
		if !wanted(held.ID()) || p.isRedundant(c.Backup, held, wanted) {
			continue
		}
		if isStoredImage {
			if lack := p.resticLack(c.Backup, held, nil); lack.Exists() {
				refusals = append(refusals, *resticRefusal(held.ID(), lack))
			}
			continue
		}
		if d, refusal := p.restorableData(c.Backup, held, list); refusal != nil {
			refusals = append(refusals, *refusal)
		} else {
			list = append(list, d)
		}
	}
	// A directory comes before what lies in it, which would make it look filled.
	all := slices.Clone(list)
	slices.SortStableFunc(list, func(a, b restoredData) int { return a.depthIn(all) - b.depthIn(all) })
	if refusals = append(refusals, p.innerRefusals(c.Backup, list)...); len(refusals) > 0 {
		return nil, refusedData(c.Backup, refusals)
	}
	absent := slices.DeleteFunc(slices.Clone(p.in.Only), func(part string) bool {
		return part == PartSwarm || IsObject(part) || slices.ContainsFunc(c.Backup.Data, func(d state.BackupData) bool { return NamedBy([]string{part}, d.ID()) })
	})
	if len(absent) > 0 {
		return nil, &Unmet{Code: diag.DataUnfit, About: cluster.Goal{Value: "restore " + words.List(absent) + " from backup " + c.Backup.ID},
			Reason: fmt.Sprintf("Backup %s does not hold %s; it holds %s.", c.Backup.ID, words.List(absent), words.Few(partsOf(c.Backup), mostParts)),
			Remedy: "Name one of those, or another backup. To see what a backup holds: requeen backup show"}
	}
	return list, nil
}

// depthIn counts the directories of a list that the data lie in. A volume with options may lie in any on its node.
func (d restoredData) depthIn(list []restoredData) (depth int) {
	for _, o := range list {
		if o.mayHold(d) {
			depth++
		}
	}
	return depth
}

// mayHold reports whether other data may lie in a directory.
func (d restoredData) mayHold(inner restoredData) bool {
	return d.node == inner.node && d.cfg.Path != "" && (inner.held.Mounted || d.holds(inner.cfg))
}

// holds reports whether a directory has another one in it.
func (d restoredData) holds(inner schema.Data) bool {
	return d.cfg.Path != "" && inner.Node == d.cfg.Node && inner.Path != d.cfg.Path && state.Within(inner.Path, d.cfg.Path)
}

// innerRefusals name the directories that would be moved aside with a found one, whose archive lacks them.
func (p *planner) innerRefusals(b *state.Backup, list []restoredData) (refusals []dataRefusal) {
	for _, outer := range list {
		if !outer.held.Found || p.in.Restore == "" || outer.isGone() {
			continue
		}
		for _, held := range b.Data {
			inner, placed := p.cluster.PlaceOf(b, held)
			if placed && outer.holds(inner) && !brings(list, held.ID()) {
				refusals = append(refusals, dataRefusal{id: outer.held.ID(), code: diag.DataUnfit, node: outer.cfg.Node,
					reason: fmt.Sprintf("%s lies in %s, and would be moved aside with it", held.ID(), outer.held.ID()), remedy: "Restore " + held.ID() + ", too."})
			}
		}
	}
	return refusals
}

// mostParts is how many parts of a backup a message lists.
const mostParts = 20

// refusedData returns one refusal with all its causes, and one flag that leaves all of them out.
func refusedData(b *state.Backup, list []dataRefusal) *Unmet {
	var ids, reasons, remedies []string
	node := list[0].node
	for _, r := range list {
		ids, reasons = append(ids, r.id), appendOnce(reasons, words.Sentence(r.reason))
		if !slices.Contains(remedies, r.remedy) {
			remedies = append(remedies, r.remedy)
		}
		if r.node != node {
			node = ""
		}
	}
	without := words.Plural(len(list), "it (its", "them (their")
	return &Unmet{Code: list[0].code, About: cluster.Goal{Value: "restore " + words.Some(ids) + " from backup " + b.ID}, Node: node, Reason: strings.Join(reasons, " "),
		Remedy: strings.Join(remedies, " ") + " To go on without " + without + " services then start without their data):" + flags("exclude", ids)}
}

// partsOf are the parts of a backup, as -only names them.
func partsOf(b *state.Backup) []string {
	parts := []string{PartSwarm}
	for _, d := range b.Data {
		parts = append(parts, d.ID())
		for _, db := range d.Databases {
			parts = appendOnce(parts, state.DatabasePart+"."+db.Name)
		}
	}
	return parts
}

// restorableData is where one volume or directory goes beside the others, or why it can't.
func (p *planner) restorableData(b *state.Backup, held state.BackupData, others []restoredData) (restoredData, *dataRefusal) {
	id := held.ID()
	refuse := func(code, node, remedy, format string, args ...any) (restoredData, *dataRefusal) {
		return restoredData{}, &dataRefusal{id: id, code: code, node: node, reason: fmt.Sprintf(format, args...), remedy: remedy}
	}
	if held.Missing {
		return refuse(diag.DataUnfit, "", p.useAnother(id, b), "%s is not in backup %[2]s, because it could not be read when that was made", id, b.ID)
	}
	cfg, placed := p.cluster.PlaceOf(b, held)
	if cfg.Dump != nil {
		cfg.Node = p.dumpNode(held, cfg)
		if reason, remedy := p.dumpRefusal(b, cfg.Dump); reason != "" {
			return refuse(diag.DataUnfit, "", remedy, "%s", reason)
		}
	}
	at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return o.Name == held.Object })
	n := p.cluster.Node(cfg.Node)
	isInReach := n != nil && n.Doubt == nil && n.Host.Looked == state.Present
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
	case !isInReach && cfg.Found:
		return refuse(diag.DataUnfit, cfg.Node, fmt.Sprintf("Bring %[1]s back, or give it the address of a new host. Or remove its block, and write replaces = [%[1]q] into another node.", cfg.Node),
			"%s belongs on %s, which can't be reached", id, cfg.Node)
	case !isInReach:
		return refuse(diag.DataUnfit, cfg.Node, "Bring "+cfg.Node+" back, or declare another node for it.", "%s belongs on %s, which can't be reached", id, cfg.Node)
	}
	if lack := p.resticLack(b, held, n); lack.Exists() {
		return restoredData{}, resticRefusal(id, lack)
	}
	d := restoredData{held: held, cfg: cfg, node: n, object: b.Stored[at]}
	if d.isDump() {
		return d, nil
	}
	if i := slices.IndexFunc(others, d.hasSamePlace); i >= 0 {
		return refuse(diag.DataUnfit, cfg.Node, "Declare a node of its own for each.", "%s and %s both belong on %s, which has room for one of that name", others[i].held.ID(), id, cfg.Node)
	}
	if repository := p.repositoryIn(d); repository != "" {
		return refuse(diag.DataUnfit, cfg.Node, "Get its files with requeen backup files.", "%s holds the repository %s, which a restore would move aside", id, repository)
	}
	if free, known := n.Host.SwarmDir.RootRoom(); d.takesRoom() && known && free < d.roomWith(others) {
		return refuse(diag.NoRoom, cfg.Node, "Free space on "+cfg.Node+".", "%s has %s free, but %s needs %s more than the current data", cfg.Node, words.DecimalSize(free), id, words.DecimalSize(d.roomWith(others)))
	}
	d.cfg.Quiesce = slices.Clone(cfg.Quiesce)
	for _, name := range p.usersNow(d) {
		if !p.wantsPart(PartSwarm) || p.in.Restore == "" { // a restored swarm has its own services
			d.cfg.Quiesce = appendOnce(d.cfg.Quiesce, name)
		}
	}
	return d, nil
}

func appendOnce(list []string, name string) []string {
	if slices.Contains(list, name) {
		return list
	}
	return append(list, name)
}

func (d restoredData) hasSamePlace(o restoredData) bool {
	return d.node == o.node && d.cfg.Volume == o.cfg.Volume && d.cfg.Path == o.cfg.Path
}

// takesRoom reports whether the data go below the engine's data root.
func (d restoredData) takesRoom() bool { return d.cfg.Kind == schema.DataVolume && !d.held.Mounted }

// roomWith returns the bytes that a volume needs on its node, with the others that go there.
func (d restoredData) roomWith(others []restoredData) int64 {
	sum := d.held.Bytes + cluster.ExtraRoom
	for _, o := range others {
		if o.node == d.node && o.takesRoom() {
			sum += o.held.Bytes
		}
	}
	return sum
}

// repositoryIn returns a repository that lies in a directory which the restore replaces, "" for none.
func (p *planner) repositoryIn(d restoredData) string {
	seesRepository := d.node.Declared.Connection.Local || d.held.Shared
	place := d.cfg.Path
	if storage := d.node.Host.Storage; storage != nil && storage.Volume(d.cfg.Volume) != nil {
		place = storage.Volume(d.cfg.Volume).Device
	}
	if place == "" || !seesRepository || p.in.Restore == "" {
		return ""
	}
	for _, dir := range applications.RepositoryPaths(p.cluster.Declared) {
		if state.Within(dir, place) {
			return dir
		}
	}
	return ""
}

// isGone reports whether nothing is in the place of the data. The files of a volume with options may outlast it.
func (d restoredData) isGone() bool {
	h := d.node.Host
	if d.cfg.Kind == schema.DataDirectory {
		if h.Storage == nil || h.Storage.Path(d.cfg.Path) == nil {
			return false
		}
		kind := h.Storage.Path(d.cfg.Path).Kind
		return kind == state.PathMissing || kind == state.PathEmpty
	}
	if v := h.Volume(d.cfg.Volume); v != nil {
		return v.Looked == state.Absent && !d.held.Mounted
	}
	return h.Storage != nil && h.Storage.Volume(d.cfg.Volume) == nil && !d.held.Mounted
}

// isInPlace reports whether a found source is still on the machine that it was read on. A recovery that
// replaces nothing leaves it and its services alone.
func (p *planner) isInPlace(b *state.Backup, held state.BackupData) bool {
	if held.Dump != nil {
		return p.cluster.DumpedFiles(held) != state.Absent
	}
	d, placed := p.cluster.PlaceOf(b, held)
	n := p.cluster.Node(d.Node)
	if !held.Found || !placed || n == nil || n.Host.Storage == nil || held.Machine != state.MachineMark(n.Host.MachineID) {
		return false
	}
	if held.Kind == state.DataVolume {
		return n.Host.Storage.Volume(d.Volume) != nil
	}
	at := n.Host.Storage.Path(d.Path)
	return at != nil && (at.Kind == state.PathDirectory || at.Kind == state.PathFile)
}
