package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// PartSwarm names the swarm itself among the parts of a backup; its data are named as
// their blocks are: volume.pgdata, directory.traefik.
const PartSwarm = "swarm"

// How long the steps of a restore of data may take.
const (
	withholdTimeout    = 10 * time.Minute
	restoreDataTimeout = 12 * time.Hour
	releaseTimeout     = 5 * time.Minute
)

// wantsPart tells whether a part of a backup is to be restored.
func (p *planner) wantsPart(part string) bool { return p.in.wantsPart(part) }

func (in Input) wantsPart(part string) bool {
	if len(in.Only) > 0 && !NamedBy(in.Only, part) {
		return false
	}
	return !NamedBy(in.Exclude, part)
}

// dataRestore is a restore of data that is being planned.
type dataRestore struct {
	id      string
	from    *lineage.Candidate
	list    []restoredData
	images  []imageLoad
	to      *destination
	replace bool
	through *cluster.Node // the manager by which the swarm is told
	why     string
	// withheld are the names of services that wait for it already, or will when
	// they are first there.
	withheld      []string
	inPlaceOf     []string // the IDs of former restores that end with it
	recovers      bool     // the swarm is restored before it, with its services withheld
	continues     bool     // the swarm has a record of it, which ends with it
	withObjects   bool     // services are adapted once they are restored
	beforeDumps   func()   // plans what the services of its dumps need; may be nil
	withoutImages bool     // the backup can't be read for them
}

// restoreDataSteps plan a restore of data: its services are without tasks from before the
// first of them is touched until all are in their places. In a recovery apply starts an application as soon as
// its own data are back.
func (p *planner) restoreDataSteps(r dataRestore) {
	services := slices.Clone(r.withheld)
	var files, dumps []restoredData
	for _, d := range r.list {
		if d.isDump() {
			d.cfg.Quiesce = clientsOf(d.cfg.Dump, r.to.services)
			dumps = append(dumps, d)
		} else {
			files = append(files, d)
		}
		services = append(services, d.cfg.Quiesce...)
	}
	slices.Sort(services)
	services = slices.Compact(services)
	brings := len(r.list)+len(r.images) > 0
	isRecorded := len(services)+len(dumps) > 0 // an interrupted dump is half restored, whoever waits for it
	if brings && !r.recovers && isRecorded {
		how := "Notes the restore in the swarm"
		if len(services) > 0 {
			how = "Scales the services that use the data to 0 (" + words.List(services) + "). The swarm remembers their scale"
		}
		p.dataStep(r.through, Quiesce, Interrupts, withholdTimeout, DataRestore{ID: r.id, Backup: r.from.Backup.ID, Services: services, InPlaceOf: r.inPlaceOf},
			"%s. %s. If this run is interrupted, the next plan continues it", r.why, how)
	}
	for _, load := range r.images {
		p.loadImageStep(r, load)
	}
	if !r.withObjects {
		p.adaptStep(r, nil)
	}
	first := files
	if r.recovers {
		first, dumps = startOrder(slices.Concat(files, dumps), r.to.services)
	}
	for _, d := range first {
		if d.isDump() {
			p.restoreDumpStep(r, d)
		} else {
			p.restoreVolumeStep(r, d)
		}
	}
	if len(dumps) > 0 && r.beforeDumps != nil {
		r.beforeDumps()
	}
	for _, d := range dumps {
		p.restoreDumpStep(r, d)
	}
	p.earlierHazard(r)
	isInSwarm := brings && r.recovers || isRecorded
	if isInSwarm || r.continues && len(r.list) == 0 {
		words := "Scales the services back up, now that their data are restored"
		p.dataStep(r.through, Resume, Safe, releaseTimeout, DataRestore{ID: r.id, Backup: r.from.Backup.ID, Services: services, InPlaceOf: r.inPlaceOf}, "%s", words)
	}
}

// disturbed tells of data that are restored out of a copy of no one moment, and where a better one is.
func (p *planner) disturbed(step int, from *lineage.Candidate, held state.BackupData) {
	if !held.IsDoubtful() && !held.Busy {
		return
	}
	better := ""
	if c := p.newestUsable(func(b *state.Backup) bool { return b.HoldsWhole(held.ID()) && !b.Source(held.ID()).Busy }); c != nil {
		better = fmt.Sprintf(". Backup %s (%s old) has a better copy: requeen plan -restore=%[1]s -only=%[3]s", c.Backup.ID, words.Span(p.in.Now.Sub(c.Backup.TakenAt)), held.ID())
	}
	if held.ShrunkFrom > 0 {
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.DataShrunk, Step: step, Remedy: "If it should not have shrunk, restore the better copy afterwards, or name that backup with -restore.",
			Text: words.Sentence(fmt.Sprintf("The copy of %s in backup %s is suspect: %s%s", held.ID(), from.Backup.ID, doubt(&held), better))})
		return
	}
	p.hazard(diag.DataWhileWritten, step, "", "The copy of %s in backup %s may be damaged: %s%s", held.ID(), from.Backup.ID, doubt(&held), better)
}

// doubt says in a clause why a copy is doubtful.
func doubt(d *state.BackupData) string {
	if d.ShrunkFrom > 0 {
		return fmt.Sprintf("it has shrunk from %s to %s", words.DecimalSize(d.ShrunkFrom), words.DecimalSize(d.Bytes))
	}
	if d.Busy {
		return "it has changed while it was read"
	}
	if len(d.Databases) > 0 {
		return "the files of a database were read while it ran"
	}
	return "a service may have run before it was read to its end"
}

func (p *planner) restoreVolumeStep(r dataRestore, d restoredData) {
	b, where := holderOf(r.from.Backup, d.held), fmt.Sprintf("volume %q", d.cfg.Volume)
	if d.cfg.Kind == schema.DataDirectory {
		where = d.cfg.Path
	}
	gone := d.isGone()
	r.replace = r.replace && !d.fills
	was := p.cluster.Remembered(r.id, d.held.ID())
	back := was != nil && was.Phase == state.RestoreDone
	risk, what := Safe, "There are no data in that place now"
	switch {
	case back:
		what = "This was done before the interruption, and is not done again"
	case gone:
	case r.replace:
		risk, what = Destructive, "The current data are moved aside, not deleted"
	default:
		what = "If there are data in that place, they are kept and nothing is restored"
	}
	moved := ""
	if d.held.Node != d.cfg.Node {
		moved = fmt.Sprintf(", from %s", d.held.Node)
	}
	id := p.dataStep(d.node, RestoreVolume, risk, restoreDataTimeout, DataRestore{ID: r.id, Backup: b.ID, Services: slices.Clone(d.cfg.Quiesce),
		Kind: d.cfg.Kind, Name: d.cfg.Name, Volume: d.cfg.Volume, Path: d.cfg.Path, ObjectSHA256: d.object.SHA256,
		Bytes: d.held.Bytes, Files: d.held.Files, Replace: r.replace, Gone: gone},
		"Restores %s on %s from backup %s (%s old, %s in %s%s). %s",
		where, d.cfg.Node, b.ID, words.Span(p.in.Now.Sub(b.TakenAt)), words.DecimalSize(d.held.Bytes), words.Count(int(d.held.Files), "file", "files"), moved, what)
	p.plan.Steps[id-1].Repository = r.from.Repository
	p.disturbed(id, r.from, d.held)
	p.readElsewhere(r.from, d.held)
	if !r.recovers && !back {
		p.findsNot(id, d)
	}
	other := ""
	if p.in.Restore == "latest" && !r.recovers { // else the swarm's own restore tells of it
		other = p.otherBranch()
	}
	switch {
	case back:
	case gone:
		p.usesOneBranch(r.from.Backup, other)
	case r.replace:
		unseen := ""
		if p.in.Restore == "latest" {
			unseen = p.unseenRepositories() + other
		}
		p.hazard(diag.DataReplaced, id, d.cfg.Node, "The current data of %s on %s are replaced by those of %s ago (%s). They are moved aside, not deleted%s",
			where, d.cfg.Node, words.Span(p.in.Now.Sub(b.TakenAt)), words.Time(b.TakenAt), unseen)
	default:
		p.hazard(diag.DataKept, id, d.cfg.Node, "If %s on %s holds any data, they are kept and not restored. To replace them: requeen plan -restore=%s -only=%s",
			where, d.cfg.Node, b.ID, d.held.ID())
	}
}

func (p *planner) dataStep(n *cluster.Node, kind Kind, risk Risk, timeout time.Duration, r DataRestore, format string, args ...any) int {
	return p.add(n, Step{Kind: kind, Risk: risk, TimeoutSeconds: seconds(timeout), DataRestore: &r, Reason: words.Sentence(fmt.Sprintf(format, args...))})
}

// restoreDataAsked plans the restore of data into a swarm that lives, of which nothing
// else is touched.
func (p *planner) restoreDataAsked() {
	if len(p.busy) > 0 {
		return
	}
	goal := cluster.Goal{Value: "restore data of backup " + p.in.Restore}
	if p.in.Restore == "latest" && p.behind(goal) {
		return
	}
	if p.refusesTwoVersions(goal) {
		return
	}
	c, why := p.askedBackup()
	if c == nil {
		p.unmet(p.noBackup(goal, why))
		return
	}
	if why := p.unreadable(c); why != "" {
		p.unmet(Unmet{Code: diag.BackupUnfit, About: goal, Reason: why, Remedy: diag.Remedy(diag.BackupUnfit)})
		return
	}
	through := p.cluster.Through()
	if !p.cluster.Usable() || through == nil {
		p.unmet(Unmet{Code: diag.NotHealthy, About: goal, Reason: "No manager answers for the swarm, so the services that use the data can't be stopped.",
			Remedy: "Bring the swarm back first: requeen plan. Or restore the swarm together with its data: requeen plan -restore=" + c.Backup.ID})
		return
	}
	list, u := p.dataOf(c, p.wantsPart)
	if u != nil {
		p.unmet(*u)
		return
	}
	if !slices.ContainsFunc(c.Backup.Data, func(d state.BackupData) bool { return p.wantsPart(d.ID()) }) {
		p.unmet(Unmet{Code: diag.DataUnfit, About: goal, Reason: fmt.Sprintf("Backup %s holds none of the data that you asked for. It holds %s.", c.Backup.ID, words.Few(partsOf(c.Backup), mostParts)),
			Remedy: "Name something that it holds with -only, or leave out -exclude."})
		return
	}
	former, withheld, u := p.former(goal, list)
	if u != nil {
		p.unmet(*u)
		return
	}
	to := p.liveDestination(c.Backup)
	images := p.imageLoads(c.Backup, to, p.wantsPart, true)
	if len(list)+len(images) == 0 {
		p.allThere = "every node that needs them has the images of backup " + c.Backup.ID
		return
	}
	p.restoreDataSteps(dataRestore{id: p.newRestoreID(c), from: c, list: list, images: images, to: to, replace: true, through: through,
		why: "You asked for a data restore", withheld: withheld, inPlaceOf: former})
}

// newRestoreID names a restore of data as a recovery is named. Each has a name of its own:
// a host takes one of the same name for done.
func (p *planner) newRestoreID(c *lineage.Candidate) string {
	sum := sha256.Sum256([]byte(p.plan.Cluster + "\x00" + p.plan.SwarmID + "\x00" + p.plan.ConfigSHA256 + "\x00data\x00" + c.Backup.ID + "\x00" + p.plan.PlannedAt.Format(time.RFC3339Nano)))
	return p.plan.PlannedAt.Format(state.IDTime) + "-" + hex.EncodeToString(sum[:3])
}

// dataSummary names what is restored, and the steps in their order.
func (p *planner) dataSummary() string {
	var parts, sources []string
	backup, at := "", 0
	for _, s := range p.plan.Steps {
		r := s.DataRestore
		if r == nil {
			continue
		}
		backup = r.Backup
		switch s.Kind {
		case RestoreVolume, LoadImage:
			if sources = append(sources, "restore "+r.Kind+"."+r.Name+" on "+s.Node); len(sources) == 1 {
				at = len(parts)
			}
			parts = append(parts, sources[len(sources)-1])
		case Quiesce:
			parts = append(parts, strings.TrimSpace("quiesce "+words.List(r.Services)))
		case AwaitServices:
		case Adapt:
			parts = append(parts, "adapt services")
		default:
			parts = append(parts, "resume")
		}
	}
	if len(parts) == 0 {
		return ""
	}
	if len(sources) > 3 {
		parts = slices.DeleteFunc(parts, func(part string) bool { return slices.Contains(sources, part) })
		parts = slices.Insert(parts, at, fmt.Sprintf("restore %d sources", len(sources)))
	}
	return "data from backup " + backup + ": " + strings.Join(parts, ", ")
}

// brings tells whether a restore brings a source.
func brings(list []restoredData, source string) bool {
	return slices.ContainsFunc(list, func(d restoredData) bool { return d.held.ID() == source })
}

// former are the restores that were cut and that end with one which is asked for now, by
// their IDs, with the services that wait for them: it brings all that they were to bring.
// It is an unmet goal where one of them was to bring something else too, without which a
// service would start. What is excluded by name is waited for no more.
func (p *planner) former(goal cluster.Goal, list []restoredData) (ids, withheld []string, u *Unmet) {
	var services []string
	for _, d := range list {
		services = append(services, d.cfg.Quiesce...)
	}
	for _, r := range p.cluster.PendingRestores() {
		shares := func(what []string, with func(string) bool) bool { return slices.ContainsFunc(what, with) }
		waits := func(name string) bool { return slices.Contains(services, name) }
		if !shares(slices.Concat(r.Waiting, r.Again), waits) && !shares(r.Sources, func(source string) bool { return brings(list, source) }) {
			continue
		}
		for _, source := range r.Sources {
			isDispensable := r.Ending || NamedBy(p.in.Exclude, source) || strings.HasPrefix(source, state.DataImage+".")
			if isDispensable || brings(list, source) {
				continue
			}
			return nil, nil, &Unmet{Code: diag.DataUnfit, About: goal,
				Reason: fmt.Sprintf("An interrupted restore was also to bring back %s from backup %s. This one would start %s without it.", source, r.Backup, cmp.Or(who(r), "its services")),
				Remedy: fmt.Sprintf("Finish that restore first (requeen plan without -restore), or restore %s too (-only=%s), or go on without it (-exclude=%s).", source, source, source)}
		}
		ids, withheld = append(ids, r.ID), append(withheld, r.Waiting...)
	}
	return ids, withheld, nil
}
