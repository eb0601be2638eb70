package data

import (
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

// Flags repeats a flag for each of its values.
func Flags(name string, values []string) string {
	return " -" + name + "=" + strings.Join(values, ",")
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
