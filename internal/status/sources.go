package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// Source is how the swarm, a volume, a directory or an image of a backup block stands.
type Source struct {
	Name string `json:"name"` // swarm, or such as volume.pgdata
	Node string `json:"node,omitempty"`
	// BackupID is the newest backup that holds it, TakenAt when that was taken; absent
	// where none does.
	BackupID string    `json:"backup_id,omitempty"`
	TakenAt  time.Time `json:"taken_at,omitzero"`
	Late     bool      `json:"late"` // no backup younger than max_age holds it, though it is not new
	// Found reports that an applications block has found it.
	Found bool `json:"found,omitempty"`
	// Missing reports that the newest backup was made without this found source.
	Missing bool `json:"missing,omitempty"`
	// Bytes is the size of its newest copy, before that was compressed.
	Bytes int64 `json:"bytes,omitempty"`
	// ShrunkFrom is the size of its last good copy, where the newest has lost most of that.
	ShrunkFrom int64 `json:"shrunk_from,omitempty"`
}

// sources judges what a block backs up, each by itself: the swarm's backups may go on
// without a volume. A backup that can't be looked at now may hold all of it.
func (j *judge) sources(f plan.Freshness, b *Backup) {
	if !f.Looked {
		return
	}
	swarm := Source{Name: plan.PartSwarm, BackupID: b.NewestID, TakenAt: b.TakenAt, Late: !f.Unsure && (f.Newest == nil || j.in.Now.Sub(b.TakenAt) >= f.Block.MaxAge)}
	b.Sources = append(b.Sources, swarm)
	var lacking []*cluster.Source
	var shrunk []plan.SourceFreshness
	sources := j.cluster.SourcesOf(f.Block.Name)
	for i, s := range f.Sources {
		d := sources[i]
		isNew := j.isNew(d, f.Newest)
		waits := isNew && !f.Due
		out := Source{Name: s.ID, Node: s.Node, Late: s.Late && !f.Unsure && !waits, Found: d.Found}
		if s.Newest != nil {
			held := s.Newest.Source(s.ID)
			out.BackupID, out.TakenAt, out.Bytes, out.ShrunkFrom = s.Newest.ID, s.Newest.TakenAt, held.Bytes, held.ShrunkFrom
		}
		isLacking := f.Newest != nil && (out.BackupID != f.Newest.ID || s.Elsewhere)
		isKnownFound := d.Found && !isNew
		out.Missing = isLacking && isKnownFound && !f.Unsure
		b.Sources = append(b.Sources, out)
		switch {
		case out.Missing:
			lacking = append(lacking, d)
		case isLacking && !d.Found && out.Late:
			j.late(b.Name, s)
		}
		switch {
		case out.ShrunkFrom > 0:
			shrunk = append(shrunk, s)
		case s.Emptied != nil && s.Newest.HoldsAny(s.ID):
			j.find(Note, "", s.Node, fmt.Sprintf("The copy of %s in backup %s may be damaged: a service may have run before it was read to its end. Backup %s (%s) is the newest with a good copy, so requeen keeps it.", s.ID, s.Newest.ID, s.Emptied.ID, ago(j.in.Now, s.Emptied.TakenAt)),
				"To make a new one now: requeen apply -backup")
		case s.Emptied != nil:
			j.find(Note, "", s.Node, fmt.Sprintf("%s was empty in backup %s. Backup %s (%s) is the newest with data in it, so requeen keeps it.", s.ID, s.Newest.ID, s.Emptied.ID, ago(j.in.Now, s.Emptied.TakenAt)),
				"If it should not be empty, restore it: requeen plan -restore=latest -only="+s.ID)
		}
	}
	j.lacking(f, lacking)
	j.shrunk(shrunk)
}

// lacking names the found sources that the newest backup was made without, in one finding for all that
// have the same obstacle.
func (j *judge) lacking(f plan.Freshness, list []*cluster.Source) {
	for _, group := range words.Alike(list, func(d *cluster.Source) string { return d.Node + " " + j.cluster.DataObstacle(d).Text }) {
		ids := lists.Map(group, (*cluster.Source).ID)
		text := fmt.Sprintf("The newest %q backup was made without %s on %s.", f.Block.Name, words.Few(ids, mostNamed), group[0].Node)
		remedy := "The output of that run says why. Fix it, then: requeen apply -backup"
		o := j.cluster.DataObstacle(group[0])
		if o.Code != "" {
			text = fmt.Sprintf("The newest %q backup lacks %s on %s, which can't be read now: %s", f.Block.Name, words.Few(ids, mostNamed), group[0].Node, words.Sentence(o.Text))
			remedy = "Fix that, or add the source to exclude in the applications block. Then: requeen apply -backup"
		}
		j.add(Finding{Severity: NeedsHand, Code: diag.DataNotFresh, Node: group[0].Node, Text: text, Remedy: remedy, because: o.Because})
	}
}

// shrunk names the sources whose newest copy has lost most of its size.
func (j *judge) shrunk(list []plan.SourceFreshness) {
	if len(list) == 0 {
		return
	}
	var names, ids []string
	for _, s := range list {
		held := s.Newest.Source(s.ID)
		names, ids = append(names, fmt.Sprintf("%s (from %s to %s)", s.ID, words.Size(held.ShrunkFrom), words.Size(held.Bytes))), append(ids, s.ID)
	}
	text := fmt.Sprintf("%s lost most of %s size in backup %s.", words.Few(names, mostNamed), words.Plural(len(list), "its", "their"), list[0].Newest.ID)
	good, only := "latest", words.Argument(strings.Join(ids, ","))
	if last := list[0].Emptied; last != nil && !slices.ContainsFunc(list, func(s plan.SourceFreshness) bool { return s.Emptied != last }) {
		good, text = last.ID, text+fmt.Sprintf(" Backup %s (%s) is the newest with a good copy, so requeen keeps it.", last.ID, ago(j.in.Now, last.TakenAt))
	}
	if len(ids) > mostNamed {
		only = "NAME"
	}
	j.find(NeedsHand, diag.DataShrunk, "", text,
		fmt.Sprintf("If that was on purpose: requeen apply -backup -approve=%s. If data are lost: requeen plan -restore=%s -only=%s", diag.SuspectBackup, good, only))
}

// late tells of data without which a block's backups are made, with what the plan says of
// it: why it is not read, or that it is. Where it says neither, something else comes first.
func (j *judge) late(backup string, s plan.SourceFreshness) {
	text, remedy, because := s.Reason, "To see what has to happen first: requeen plan", cluster.Cause{}
	if j.reads(backup, s.ID) {
		text, remedy = s.Reason+" It can be read now.", "To make a new backup: requeen apply"
	}
	for _, u := range j.plan.Unmet {
		if u.About == s.About {
			text, remedy, because = u.Reason, u.Remedy, u.Because
		}
	}
	j.add(Finding{Severity: NeedsHand, Code: diag.DataNotFresh, Node: s.Node, Text: fmt.Sprintf("Backup %q does not contain %s. %s", backup, s.ID, text), Remedy: remedy, because: because})
}

// reads tells whether the plan reads a source of data for a backup.
func (j *judge) reads(backup, id string) bool {
	return slices.ContainsFunc(j.plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.ArchiveData && s.Backup == backup && slices.ContainsFunc(s.Data.Sources, func(d plan.DataSource) bool { return d.ID() == id && d.LeftOut == "" })
	})
}
