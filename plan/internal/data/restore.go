package data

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
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// How long the steps of a restore of data may take.
const (
	withholdTimeout    = 10 * time.Minute
	restoreDataTimeout = 12 * time.Hour
	ReleaseTimeout     = 5 * time.Minute
)

// Restore is a restore of data that is being planned.
type Restore struct {
	ID         string
	From       *lineage.Candidate
	List       []Restored
	Images     []ImageLoad
	Containers []Container
	To         *Destination
	Replace    bool
	Through    *cluster.Node // the manager by which the swarm is told
	Why        string
	// Withheld are the names of services that wait for it already, or will when
	// they are first there.
	Withheld         []string
	InPlaceOf        []string // the IDs of former restores that end with it
	Recovers         bool     // the swarm is restored before it, with its services withheld
	Continues        bool     // the swarm has a record of it, which ends with it
	WithObjects      bool     // services are adapted once they are restored
	BeforeDumps      func()   // plans what the services of its dumps need; may be nil
	BeforeContainers func()   // plans the swarm's networks, which containers may need; may be nil
	BeforeResume     func()   // plans what else its services wait for; may be nil
	RollsBack        bool     // whole applications wait for it, and not only the users of its data
	UpdatesServices  bool     // withheld services get other specs, so it is recorded even if it brings nothing
	Stopped          []string // the IDs of containers that are stopped for it, whatever they mount
	WithoutImages    bool     // the backup can't be read for them
}

// RestoreSteps plan a restore of data: its services are without tasks from before the
// first of them is touched until all are in their places. In a recovery apply starts an application as soon as
// its own data are back.
func (p *Planner) RestoreSteps(r Restore) {
	services := slices.Clone(r.Withheld)
	var files, dumps []Restored
	for _, d := range r.List {
		if d.IsDump() {
			d.Place.Quiesce = clientsOf(d.Place.Dump, r.To.Services)
			dumps = append(dumps, d)
		} else {
			files = append(files, d)
		}
		services = append(services, d.Place.Quiesce...)
	}
	slices.Sort(services)
	services = slices.Compact(services)
	inTheWay := p.containersInTheWay(r)
	brings := r.Brings() || r.UpdatesServices
	hasContainers := len(inTheWay)+len(r.Containers) > 0 || p.hasStoppedContainers(r)
	isRecorded := len(services)+len(dumps) > 0 || hasContainers // an interrupted dump is half restored, whoever waits for it
	if brings && !r.Recovers && isRecorded {
		how := "Notes the restore in the swarm"
		if which := "the services that use the data"; len(services) > 0 {
			if r.RollsBack {
				which = "the applications' services"
			}
			how = "Scales " + which + " to 0 (" + words.List(services) + "). The swarm remembers their scale"
		}
		p.Step(r.Through, document.Quiesce, document.Interrupts, withholdTimeout, document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID, Services: services, InPlaceOf: r.InPlaceOf},
			"%s. %s. If this run is interrupted, the next plan continues it", r.Why, how)
	}
	p.stopContainersSteps(r, inTheWay)
	for _, load := range r.Images {
		p.LoadImageStep(r, load)
	}
	if !r.WithObjects {
		p.AdaptStep(r, nil)
	}
	first := files
	if r.Recovers {
		first, dumps = startOrder(slices.Concat(files, dumps), r.To.Services)
	}
	p.mountSteps(r, nil, first)
	containers := r.Containers
	for i, d := range first {
		if r.Recovers && d.Held.Bytes >= largeData { // no proxy waits for a media library
			containers = p.ContainerSteps(r, containers, slices.Concat(first[i:], dumps))
		}
		if d.IsDump() {
			p.restoreDumpStep(r, d)
		} else {
			p.RestoreVolumeStep(r, d)
			p.mountSteps(r, &d, first[i+1:])
		}
	}
	if len(dumps) > 0 && r.BeforeDumps != nil {
		r.BeforeDumps()
	}
	for _, d := range dumps {
		p.restoreDumpStep(r, d)
	}
	if r.BeforeContainers != nil && len(containers) > 0 {
		r.BeforeContainers()
	}
	p.ContainerSteps(r, containers, nil)
	if r.BeforeResume != nil {
		r.BeforeResume()
	}
	p.earlierHazard(r)
	isInSwarm := brings && r.Recovers || isRecorded
	if isInSwarm || r.Continues && len(r.List) == 0 {
		words := "Scales the services back up, now that their data are restored"
		if r.RollsBack {
			words = "Scales the services back up, now that they are rolled back"
		}
		if len(inTheWay) > 0 || p.hasStoppedContainers(r) {
			words += ", and starts the containers that were stopped for them"
		}
		p.Step(r.Through, document.Resume, document.Safe, ReleaseTimeout, document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID, Services: services, InPlaceOf: r.InPlaceOf}, "%s", words)
	}
}

// hasStoppedContainers reports whether an interrupted run of the restore, or of one that it ends, has stopped containers.
func (p *Planner) hasStoppedContainers(r Restore) bool {
	return slices.ContainsFunc(p.cluster.PendingRestores(), func(o *cluster.PendingRestore) bool {
		return len(o.Stopped) > 0 && (o.ID == r.ID || slices.Contains(r.InPlaceOf, o.ID))
	})
}

// disturbed tells of data that are restored out of a copy of no one moment, and where a better one is.
func (p *Planner) disturbed(step int, from *lineage.Candidate, held state.BackupData) {
	if !held.IsDoubtful() && !held.Busy {
		return
	}
	better := ""
	if c := p.builder.NewestUsable(func(b *state.Backup) bool { return b.HoldsWhole(held.ID()) && !b.Source(held.ID()).Busy }); c != nil {
		better = fmt.Sprintf(". Backup %s (%s old) has a better copy: requeen plan -restore=%[1]s -only=%[3]s", c.Backup.ID, words.Span(p.in.Now.Sub(c.Backup.TakenAt)), held.ID())
	}
	if held.IsSuspect() {
		p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DataShrunk, Step: step, Remedy: "If that was not meant, restore the better copy afterwards, or name that backup with -restore.",
			Text: words.Sentence(fmt.Sprintf("The copy of %s in backup %s is suspect: %s%s", held.ID(), from.Backup.ID, held.Doubt(), better))})
		return
	}
	p.hazard(diag.DataWhileWritten, step, "", "The copy of %s in backup %s may be damaged: %s%s", held.ID(), from.Backup.ID, held.Doubt(), better)
}

func (p *Planner) RestoreVolumeStep(r Restore, d Restored) {
	b, where := holderOf(r.From.Backup, d.Held), fmt.Sprintf("volume %q", d.Place.Volume)
	if d.Place.Kind == schema.DataDirectory {
		where = d.Place.Path
	} else if d.Held.Anonymous != "" {
		where = "the anonymous volume " + state.SourceSubject(d.Held.Name)
	}
	gone := d.IsGone()
	r.Replace = r.Replace && !d.Fills
	was := p.cluster.Remembered(r.ID, d.Held.ID())
	back := was != nil && was.Phase == state.RestoreDone
	displaced := p.displacedWords(r, d)
	risk, what := document.Safe, "There are no data in that place now"
	switch {
	case back:
		what = "This was done before the interruption, and is not done again"
	case displaced != "":
		risk, what = document.Destructive, displaced
	case gone:
	case r.Replace:
		risk, what = document.Destructive, "The current data are moved aside, not deleted"
	default:
		what = "If there are data in that place, they are kept and nothing is restored"
	}
	if !r.Recovers {
		what += p.finishedWords(d)
	}
	if links := d.Held.Links(); len(links) > 0 && d.Place.Path != "" {
		where += " (by a link to " + d.Held.RealPath() + ")"
	}
	moved, origin := "", document.Origin{Application: d.Held.Application, TakenAt: b.TakenAt}
	if d.Held.Node != d.Place.Node {
		moved, origin.Node = fmt.Sprintf(", from %s", d.Held.Node), d.Held.Node
	}
	id := p.Step(d.Node, document.RestoreVolume, risk, restoreDataTimeout, document.DataRestore{ID: r.ID, Backup: b.ID, Services: slices.Clone(d.Place.Quiesce),
		Kind: d.Place.Kind, Name: d.Place.Name, Volume: d.Place.Volume, Path: d.Place.Path, ObjectSHA256: d.object.SHA256,
		Bytes: d.Held.Bytes, Files: d.Held.Files, Replace: r.Replace, Gone: gone},
		"Restores %s on %s from backup %s (%s old, %s in %s%s). %s",
		where, d.Place.Node, b.ID, words.Span(p.in.Now.Sub(b.TakenAt)), words.DecimalSize(d.Held.Bytes), words.Count(int(d.Held.Files), "file", "files"), moved, what)
	p.plan.Steps[id-1].Repository = r.From.Repository
	p.plan.Steps[id-1].Origin = &origin
	p.disturbed(id, r.From, d.Held)
	p.lackHazards(d.Held)
	p.readElsewhere(r.From, d.Held)
	if !r.Recovers && !back {
		p.findsNot(id, d)
	}
	other := ""
	if p.in.Restore == "latest" && !r.Recovers { // else the swarm's own restore tells of it
		other = p.builder.OtherBranch()
	}
	switch {
	case back:
	case displaced != "":
		p.hazard(diag.DataReplaced, id, d.Place.Node, "The current data of %s are replaced by those of %s ago (%s). %s", where, words.Span(p.in.Now.Sub(b.TakenAt)), words.Time(b.TakenAt), displaced)
	case gone:
		p.builder.UsesOneBranch(r.From.Backup, other)
	case r.Replace:
		unseen := ""
		if p.in.Restore == "latest" {
			unseen = p.builder.UnseenRepositories() + other
		}
		p.hazard(diag.DataReplaced, id, d.Place.Node, "The current data of %s on %s are replaced by those of %s ago (%s). They are moved aside, not deleted%s",
			where, d.Place.Node, words.Span(p.in.Now.Sub(b.TakenAt)), words.Time(b.TakenAt), unseen)
	default:
		p.hazard(diag.DataKept, id, d.Place.Node, "If %s on %s holds any data, they are kept and not restored. To replace them: requeen plan -restore=%s -only=%s",
			where, d.Place.Node, b.ID, d.Held.ID())
	}
}

func (p *Planner) Step(n *cluster.Node, kind document.Kind, risk document.Risk, timeout time.Duration, r document.DataRestore, format string, args ...any) int {
	return p.builder.Add(n, document.Step{Kind: kind, Risk: risk, TimeoutSeconds: seconds(timeout), DataRestore: &r, Reason: words.Sentence(fmt.Sprintf(format, args...))})
}

// NewRestoreID names a restore of data as a recovery is named. Each has a name of its own:
// a host takes one of the same name for done.
func (p *Planner) NewRestoreID(c *lineage.Candidate) string { return p.restoreID(c, "data") }

// ContainersRestoreID names a restore of containers alone, beside one of data from the same backup.
func (p *Planner) ContainersRestoreID(c *lineage.Candidate) string {
	return p.restoreID(c, "containers")
}

func (p *Planner) restoreID(c *lineage.Candidate, purpose string) string {
	sum := sha256.Sum256([]byte(p.plan.Cluster + "\x00" + p.plan.SwarmID + "\x00" + p.plan.ConfigSHA256 + "\x00" + purpose + "\x00" + c.Backup.ID + "\x00" + p.plan.PlannedAt.Format(time.RFC3339Nano)))
	return p.plan.PlannedAt.Format(state.IDTime) + "-" + hex.EncodeToString(sum[:3])
}

// brings tells whether a restore brings a source.
func brings(list []Restored, source string) bool {
	return slices.ContainsFunc(list, func(d Restored) bool { return d.Held.ID() == source })
}

// Former are the restores that were cut and that end with one which is asked for now, by
// their IDs, with the services that wait for them: it brings all that they were to bring.
// It is an unmet goal where one of them was to bring something else too, without which a
// service would start. What is excluded by name is waited for no more.
func (p *Planner) Former(goal cluster.Goal, list []Restored) (ids, withheld []string, u *cluster.Unmet) {
	var services []string
	for _, d := range list {
		services = append(services, d.Place.Quiesce...)
	}
	for _, r := range p.cluster.PendingRestores() {
		shares := func(what []string, with func(string) bool) bool { return slices.ContainsFunc(what, with) }
		waits := func(name string) bool { return slices.Contains(services, name) }
		if !shares(slices.Concat(r.Waiting, r.Again), waits) && !shares(r.Sources, func(source string) bool { return brings(list, source) }) {
			continue
		}
		if r.Rollback != nil && !r.Ending && !p.in.RollsBack {
			return nil, nil, UnfinishedRollback(goal, r)
		}
		for _, source := range r.Sources {
			isData := !state.NamedBy([]string{state.DataImage + ".*", state.ContainerPart + ".*", "service.*"}, source)
			isDispensable := r.Ending || state.NamedBy(p.in.Exclude, source) || !isData
			if isDispensable || brings(list, source) {
				continue
			}
			return nil, nil, &cluster.Unmet{Code: diag.DataUnfit, About: goal,
				Reason: fmt.Sprintf("An interrupted restore was also to bring back %s from backup %s. This one would start %s without it.", source, r.Backup, cmp.Or(Who(r), "its services")),
				Remedy: fmt.Sprintf("Finish that restore first (requeen plan without -restore), or restore %s too (-only=%s), or go on without it (-exclude=%s).", source, source, source)}
		}
		ids, withheld = append(ids, r.ID), append(withheld, r.Waiting...)
	}
	return ids, withheld, nil
}

// Who are the services that a restore is about.
func Who(r *cluster.PendingRestore) string {
	names := slices.Concat(r.Waiting, r.Again)
	slices.Sort(names)
	return words.List(names)
}

// Flags repeats a flag for each of its values.
func Flags(name string, values []string) string {
	return " -" + name + "=" + strings.Join(values, ",")
}
