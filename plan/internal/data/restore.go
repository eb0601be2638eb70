package data

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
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

// stoppedBefore returns the IDs of the containers that an interrupted run has stopped for a restore, or for one that it ends.
func (p *Planner) stoppedBefore(r Restore) (ids []string) {
	for _, o := range p.cluster.PendingRestores() {
		if o.ID == r.ID || slices.Contains(r.InPlaceOf, o.ID) {
			ids = append(ids, o.Stopped...)
		}
	}
	return ids
}

func (p *Planner) restoreVolumeStep(r Restore, d Restored) {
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
	if r.Purpose != Recovery {
		what += p.finishedWords(d)
	}
	if links := d.Held.Links(); len(links) > 0 && d.Place.Path != "" {
		where += " (by a link to " + d.linkTarget() + ")"
	}
	moved, origin := "", document.Origin{Application: d.Held.Application, TakenAt: b.FirstRead()}
	if d.Held.Node != d.Place.Node {
		moved, origin.Node = fmt.Sprintf(", from %s", d.Held.Node), d.Held.Node
	}
	those := "those of"
	if old, into := state.SplitRenamed(d.Held.ID()); into != "" {
		moved, those = moved+", the copy of "+old, "those that "+old+" had"
	}
	id := p.Step(d.Node, document.RestoreVolume, risk, restoreDataTimeout, document.DataRestore{ID: r.ID, Backup: b.ID, Services: slices.Clone(d.Place.Quiesce),
		Kind: d.Place.Kind, Name: d.Place.Name, Volume: d.Place.Volume, Path: d.Place.Path, Inside: d.Held.Inside, ObjectSHA256: d.object.SHA256,
		Bytes: d.Held.Bytes, Files: d.Held.Files, Replace: r.Replace, Gone: gone},
		"Restores %s on %s from backup %s (%s old, %s in %s%s). %s",
		where, d.Place.Node, b.ID, words.Span(p.in.Now.Sub(b.FirstRead())), words.DecimalSize(d.Held.Bytes), words.Count(int(d.Held.Files), "file", "files"), moved, what)
	p.plan.Steps[id-1].Repository = p.Holder(r.From, d.Held.Earlier).Repository
	p.plan.Steps[id-1].Origin = &origin
	p.gradeHazards(id, r, d.Held)
	p.lackHazards(r, d.Held)
	p.readElsewhere(r.From, d.Held)
	if r.Purpose != Recovery && !back {
		p.findsNot(id, d)
	}
	other := ""
	if p.in.Restore == "latest" && r.Purpose != Recovery { // else the swarm's own restore tells of it
		other = p.builder.OtherBranch()
	}
	switch {
	case back:
	case displaced != "":
		p.hazard(diag.DataReplaced, id, d.Place.Node, "The current data of %s are replaced by those of %s ago (%s). %s", where, words.Span(p.in.Now.Sub(b.FirstRead())), words.Time(b.FirstRead()), displaced)
	case gone:
		p.builder.UsesOneBranch(r.From.Backup, other)
	case r.Replace:
		unseen := ""
		if p.in.Restore == "latest" {
			unseen = p.builder.UnseenRepositories() + other
		}
		p.hazard(diag.DataReplaced, id, d.Place.Node, "The current data of %s on %s are replaced by %s %s ago (%s). They are moved aside, not deleted%s",
			where, d.Place.Node, those, words.Span(p.in.Now.Sub(b.FirstRead())), words.Time(b.FirstRead()), unseen)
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

// Who are the services that a restore is about.
func Who(r *cluster.PendingRestore) string {
	names := slices.Concat(r.Waiting, r.Again)
	slices.Sort(names)
	return words.List(names)
}

// linkTarget names the directory that a path behind links stands for. A restore leaves a link that is there as it is.
func (d Restored) linkTarget() string {
	if d.Node != nil && d.Node.Host.Storage != nil {
		now := d.Node.Host.Storage.Path(d.Place.Path)
		if isRepointed := now != nil && !slices.Contains([]string{"", d.Place.Path, d.Held.RealPath()}, now.Real); isRepointed {
			return now.Real + "; at the backup it led to " + d.Held.RealPath()
		}
	}
	return d.Held.RealPath()
}

const inStackToo = "If a stack deploys it, write the constraint into the stack's file too (deploy.placement.constraints), or the next deployment removes it."

// readElsewhere tells where the newest copy is that was read on another machine.
func (p *Planner) readElsewhere(from *lineage.Candidate, held state.BackupData) {
	id, swarm := held.ID(), p.cluster.Observed.Swarm
	mayBeOfTrial := swarm != nil && from.Backup.Epoch != swarm.Epoch
	other := p.builder.NewestUsable(func(b *state.Backup) bool {
		isBeforeRecovery := !mayBeOfTrial && b.Epoch != from.Backup.Epoch && b.TakenAt.Before(from.Backup.TakenAt)
		wasRecovered := isBeforeRecovery && !held.IsSuspect() // a volume that the recovery left out has shrunk
		hasGoodCopy := b.HoldsAny(id) && !b.Source(id).IsSuspect()
		return hasGoodCopy && !wasRecovered && !b.Source(id).SamePlace(&held)
	})
	if held.Kind != schema.DataVolume || other == nil {
		return
	}
	copied := other.Backup.Source(id)
	here, there := held.Node, copied.Node
	if swarm != nil && swarm.Move.HasCarried(id, there, here) {
		return
	}
	switch n := p.cluster.Node(here); {
	case here != there:
	case n != nil && copied.Machine == state.MachineMark(n.Host.MachineID):
		here = "another machine called " + here
	default:
		there = "another machine of that name"
	}
	p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.ReadElsewhere,
		Text: fmt.Sprintf("Backup %s has %s as it was on %s. Backup %s (%s old) has it as it was on %s.",
			from.Backup.ID, id, here, other.Backup.ID, words.Span(p.in.Now.Sub(other.Backup.TakenAt)), there),
		Remedy: fmt.Sprintf("To restore that one instead: requeen plan -restore=%s -only=%s", other.Backup.ID, id)})
}

// findsNot tells of a service that may not find the data which come back for it. Of what it has written on another
// node, which stays there, somebody has to approve. A service with several tasks is passed over, and so is a
// replica: each of them has a volume of its own.
func (p *Planner) findsNot(step int, d Restored) {
	to := d.Node.Entry
	if p.cluster.Observed.Swarm == nil || to == nil {
		return
	}
	users := cluster.UsersOf(p.cluster.Observed.Swarm, d.Place.Quiesce, d.Place.Volume, state.Home(to.ID), state.Home(d.Held.NodeID))
	if slices.ContainsFunc(users, func(s *state.ServiceScale) bool { return len(s.RunsOn) > 1 || s.Replicas > 1 }) {
		return
	}
	for _, s := range users {
		away, elsewhere := state.Unfulfilled(to, s.Constraints), len(s.RunsOn) > 0 && !slices.Contains(s.RunsOn, to.ID)
		start := p.LetStart(d.Node, away, s.Name, len(s.RunsOn) == 0 && s.Replicas == 0 && s.Scale == "")
		switch {
		case elsewhere:
			on := p.cluster.Names(s.RunsOn)
			p.plan.Steps[step-1].Risk = document.Destructive
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DataReplaced, Step: step, Node: d.Place.Node,
				Text: fmt.Sprintf("%s works on %s, on a volume of its own there. What it has written since the backup stays on %[2]s. After the restore it starts on %[3]s, with the restored data.", s.Name, on, d.Place.Node),
				Remedy: fmt.Sprintf("To take that along, stop it (docker service scale %s=0), declare %s on %s once more, and back it up (requeen apply -backup). Then declare it on %s again, and plan this anew.",
					s.Name, d.Held.ID(), on, d.Place.Node)})
			if len(away) > 0 || !to.TakesTasks() && !to.Down() {
				p.plan.Hazards[len(p.plan.Hazards)-1].Remedy += " " + start
			}
		case len(away) > 0:
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.NotAsItWas, Node: d.Place.Node, Remedy: start,
				Text: fmt.Sprintf("%s can't start on %s, which gets its data: %s %s it away.", s.Name, d.Place.Node, words.List(away), words.Plural(len(away), "keeps", "keep"))})
		case !to.TakesTasks() && !to.Down():
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.NotAsItWas, Node: d.Place.Node, Remedy: "After the apply: docker node update --availability active " + to.Hostname,
				Text: fmt.Sprintf("%s can't start on %s, which gets its data and takes no tasks now.", s.Name, d.Place.Node)})
		case len(s.RunsOn) == 0 && s.Replicas == 0 && s.Scale == "" && state.FitsElsewhere(p.cluster.Observed.Swarm.Nodes, s.Constraints, to.ID):
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DataLeftBehind, Node: d.Place.Node, Remedy: start,
				Text: fmt.Sprintf("%s is scaled to 0, and stays so. When you start it, the swarm may choose another node than %s, and it begins there without its data.", s.Name, d.Place.Node)})
		}
	}
}

// LetStart says how a service starts on a node, and on no other, once its data are there; scaled tells that it was
// scaled to 0 by hand.
func (p *Planner) LetStart(n *cluster.Node, away []string, service string, scaled bool) string {
	on, text := n.Entry, "After the apply, let it start on "+n.Declared.Name+": "
	if !on.TakesTasks() && !on.Down() {
		text += "docker node update --availability active " + on.Hostname + ", then "
	}
	text += "docker service update"
	for _, c := range away {
		text += " --constraint-rm " + words.Argument(c)
	}
	text += " --constraint-add " + p.cluster.Observed.Swarm.Tie(on)
	if scaled {
		text += " --replicas 1"
	}
	return text + " " + service + ". " + inStackToo
}
