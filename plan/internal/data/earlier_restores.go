package data

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/wal"
)

// This file keeps a plan that brings lost data back from silently undoing an earlier restore that no backup has followed.

// restoreToRepeat returns the earlier restore that has discarded the WAL after the copy held of a backup, or nil. No WAL
// since that restore can be replayed, so the plan repeats it.
func (p *Planner) restoreToRepeat(backup string, held state.BackupData) *state.RestoreNote {
	if !p.finder.KeepsEarlierRestores() || p.finder.RequestsAllWAL() || wal.GoesElsewhere(held) {
		return nil
	}
	chooser, b := p.finder.Chooser(), p.finder.ManifestOf(backup, held.ID())
	if b == nil {
		return nil
	}
	n := chooser.RestoreSince(b, held.ID())
	// A restore of only a part of the source may have left the database alone.
	isRepeatable := n != nil && n.From == backup && n.IsComplete && n.Doubt == ""
	if !isRepeatable || n.HasReplayedAll || chooser.PointOf(b, held, true).LeadsPast(n) {
		return nil
	}
	return n
}

// WarnOfEarlierRestores says which earlier restores the finished plan repeats, and requires an approval for those that it
// undoes.
func (p *Planner) WarnOfEarlierRestores() {
	if !p.finder.KeepsEarlierRestores() {
		return
	}
	chooser := p.finder.Chooser()
	for _, s := range p.Plan.Steps {
		b, held := p.sourceOfStep(s)
		if b == nil || !p.bringsBackLostSource(s, *held) {
			continue
		}
		for _, dump := range b.Data { // The files have the database as it was before the dump was loaded.
			if n := chooser.RestoreSince(b, dump.ID()); n != nil && p.Places.isDumpOf(b, dump, *held) && !p.restoresPart(dump.ID()) {
				p.RequireApprovalOfUndoneRestore(dump.ID(), b, n)
			}
		}
		n, isReplayed := chooser.RestoreSince(b, held.ID()), len(s.Replays()) > 0
		switch {
		case n == nil || chooser.PointOf(b, *held, isReplayed).LeadsPast(n):
		case n.From != b.ID || replaysDiscardedWAL(s, n):
			p.RequireApprovalOfUndoneRestore(held.ID(), b, n)
		case n.OutdatedAt.After(b.TakenAt) || !n.HasReplayedAll && len(wal.Planner{Draft: p.Draft}.DatabasesIn(b.ID, *held)) > 0:
			p.NoteRepeatedRestore(held.ID(), n)
		}
	}
}

// replaysDiscardedWAL reports whether a step may replay more WAL than an earlier restore of the same backup did.
func replaysDiscardedWAL(s document.Step, n *state.RestoreNote) bool {
	return !n.HasReplayedAll && slices.ContainsFunc(s.Replays(), func(r document.Replay) bool {
		until := cmp.Or(r.Target, r.StoredUntil)
		return until.IsZero() || until.After(n.ReplayTarget)
	})
}

// bringsBackLostSource reports whether a step restores a source to its newest state. An interrupted restore keeps the choice
// that was approved.
func (p *Planner) bringsBackLostSource(s document.Step, held state.BackupData) bool {
	d := s.DataRestore
	_, into := state.SplitSourceAndRestoreTarget(d.Name)
	isLost := p.Plan.Recovery != nil || d.Gone || !d.Replace
	isContinued := slices.ContainsFunc(cluster.PendingRestores(p.Cluster.Observed), func(r *cluster.PendingRestore) bool {
		return r.ID == d.ID && slices.Contains(r.Sources, d.Kind+"."+d.Name)
	})
	return isLost && !isContinued && into == "" && !p.Cluster.Durability.IsDisposableInBackup(held)
}

func (p *Planner) restoresPart(id string) bool {
	return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.RestoreVolume && s.DataRestore.Kind+"."+s.DataRestore.Name == id
	})
}

// NoteRepeatedRestore explains why a source or an application does not come from its newest backup.
func (p *Planner) NoteRepeatedRestore(part string, n *state.RestoreNote) {
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
		Text: fmt.Sprintf("%s comes from backup %s, because it was restored from that backup after its newest backup was made.",
			part, n.From),
		Remedy: "To use another backup, restore it after this plan."})
}

// RequireApprovalOfUndoneRestore adds the hazard that the copy of a source or an application in b is from before its last
// restore.
func (p *Planner) RequireApprovalOfUndoneRestore(part string, b *state.Backup, n *state.RestoreNote) {
	hazard := document.Hazard{Code: diag.OlderCopyUsed, Remedy: "Approve this, and repeat that restore afterwards.",
		Text: fmt.Sprintf("No backup was made after the last restore of %s. Restoring backup %s undoes that restore.", part, b.ID)}
	switch {
	case n.ID == "":
		hazard.Text = fmt.Sprintf("Something was restored at %s, after backup %s was made. This plan may undo that: %s.",
			words.Time(n.At), b.ID, n.Doubt)
	case n.Doubt != "":
		hazard.Text += " requeen does not repeat it, because " + n.Doubt + "."
	}
	if from, _, _ := strings.Cut(n.From, "@"); n.IsComplete && p.finder.ManifestOf(from, "") != nil {
		if !n.ReplayTarget.IsZero() {
			from = state.TimeArgument(n.ReplayTarget)
		} else if n.HasReplayedAll {
			from = cmdline.WithWAL(from)
		}
		hazard.Remedy = "Approve this. To repeat that restore afterwards: " + cmdline.PlanRestore(from, cmp.Or(n.ID, part)).String()
	}
	if !slices.ContainsFunc(p.Plan.Hazards, func(h document.Hazard) bool { return h.Text == hazard.Text }) {
		p.Plan.Hazards = append(p.Plan.Hazards, hazard)
	}
}
