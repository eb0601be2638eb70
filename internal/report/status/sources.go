package status

import (
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/state"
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
	// Suspect says why its newest copy does not continue the last good one.
	Suspect string `json:"suspect,omitempty"`
	// Disposable reports that its loss does no harm. It is then never late, missing or suspect.
	Disposable bool `json:"disposable,omitempty"`
}

// sources lists what a block backs up, each by itself: the swarm's backups may go on
// without a volume. A backup that can't be looked at now may hold all of it.
func (j *judge) sources(f plan.Freshness, b *Backup) {
	if !f.Looked {
		return
	}
	swarm := Source{Name: plan.PartSwarm, BackupID: b.NewestID, TakenAt: b.TakenAt, Late: !f.Unsure && (f.Newest == nil || j.in.Now.Sub(b.TakenAt) >= f.Block.MaxAge)}
	b.Sources = append(b.Sources, swarm)
	sources := j.cluster.Sources.OfBlock(f.Block.Name)
	for i, s := range f.Sources {
		d := sources[i]
		isNew := j.cluster.Sources.IsNewSince(d, f.Newest)
		waits := isNew && !f.Due
		out := Source{Name: s.ID, Node: s.Node, Late: s.Late && !f.Unsure && !waits, Found: d.IsDiscovered}
		if s.Newest != nil {
			held := s.Newest.Source(s.ID)
			out.BackupID, out.TakenAt, out.Bytes, out.ShrunkFrom = s.Newest.ID, s.Newest.TakenAt, held.Bytes, held.ShrunkFrom
			if held.IsSuspect() {
				out.Suspect = held.Doubt()
			}
		}
		isLacking := f.Newest != nil && (out.BackupID != f.Newest.ID || s.Elsewhere)
		isKnownFound := d.IsDiscovered && !isNew
		out.Missing = isLacking && isKnownFound && !f.Unsure
		if d.Durability.IsDisposable() {
			out.Late, out.Missing, out.Suspect, out.Disposable = false, false, "", true
		}
		b.Sources = append(b.Sources, out)
		hasFiles := func(b *state.Backup) bool { return b.HoldsAny(s.ID) }
		isEmptied := s.Emptied != nil && s.Newest.Source(s.ID).Empty() && j.cluster.History.NewestUsableBackupSince(s.Newest.TakenAt, j.in.Now, hasFiles) == nil
		if isEmptied && !out.Disposable && out.Suspect == "" && !s.Newest.Source(s.ID).MayShrink {
			j.find(Note, "", s.Node, fmt.Sprintf("%s was empty in backup %s. Backup %s (%s) is the newest with data in it, so requeen keeps it.", s.ID, s.Newest.ID, s.Emptied.ID, ago(j.in.Now, s.Emptied.TakenAt)),
				"If it should not be empty, restore it: "+j.cluster.Advisor.Offer(cmdline.PlanRestore(cmdline.Latest, s.ID)))
		}
	}
}
