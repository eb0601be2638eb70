package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// backups judges every backup block.
func (j *judge) backups() {
	if len(j.in.Config.Backups) == 0 {
		j.find(NeedsHand, "", "", "No backups are configured: if the swarm is lost, it is lost for good.", "Add a repository and a backup block to the configuration.")
	}
	for _, f := range j.freshnesses {
		f.Due = f.Due && !j.isDueForNewSources(f)
		b := Backup{Name: f.Block.Name, Repository: f.Block.Repository, MaxAgeSeconds: int64(f.Block.MaxAge.Seconds()), Looked: f.Looked, Due: f.Due, Reason: f.Reason}
		if n := f.Newest; n != nil {
			b.NewestID, b.Node, b.TakenAt, b.UploadedAt, b.Verified, b.InClear = n.ID, n.Node, n.TakenAt, n.UploadedAt, n.Verified, n.PlainStored
			b.VerifiedAt = verifiedAt(n, j.in.Now)
			b.Bytes = n.Added()
		}
		j.copies(f, &b)
		j.sources(f, &b)
		j.drills(f, &b)
		j.collectDatabases(f, &b)
		j.collectWindows(f.Block, &b)
		j.backup(f, b)
		j.r.Backups = append(j.r.Backups, b)
	}
	j.reverted()
}

// reverted reports the restores that no backup has followed.
func (j *judge) reverted() {
	ids := lists.Map(j.cluster.Sources.RestoredPartsAwaitingBackup(j.in.Now), func(part state.RevertedPart) string { return part.ID })
	if len(ids) > 0 {
		f := Finding{Severity: NeedsHand, Remedy: "To make one now: requeen apply -backup",
			Text: "No backup was made after the restore of " + words.Some(ids) + ", so a recovery would lose the writes since then."}
		if blocks := j.in.Config.Backups; len(blocks) == 1 {
			f.follows.dueBackupBlock = blocks[0].Name
		}
		j.add(f)
	}
}

// isDueForNewSources reports whether a backup is due only because sources were found since the last one.
// Every deployment may bring one, so that is no problem before max_age.
func (j *judge) isDueForNewSources(f plan.Freshness) bool {
	n := *j.needs[slices.IndexFunc(j.needs, func(n *cluster.Need) bool { return n.Block.Name == f.Block.Name })]
	isYoung := n.Newest != nil && j.in.Now.Sub(n.Newest.TakenAt) < n.Block.MaxAge
	isWhole := n.Suspect == nil && len(n.Missing) == 0
	if !n.Lacks || !isYoung || !isWhole {
		return false
	}
	n.Due, n.Coverage = false, slices.DeleteFunc(slices.Clone(n.Coverage), func(s cluster.Coverage) bool {
		return j.cluster.Sources.IsNewSince(s.Source, n.Newest) || j.cluster.Homes.HasLegitimateNewDirectory(s.Source, n.Newest)
	})
	j.cluster.DueBackups.MarkDueForData(&n, j.in.Now)
	return !n.Due
}

// verifiedAt is when a backup was last proved to be what it is called verified for: when
// it was made, or by a check since. A check in the future was none: nobody signs what is
// recorded of them.
func verifiedAt(b *state.Backup, now time.Time) time.Time {
	if b.Checked != nil && b.Checked.Raft.After(b.VerifiedAt) && !b.Checked.Raft.After(now) {
		return b.Checked.Raft
	}
	return b.VerifiedAt
}

// stored counts what the repository holds of a block, of which newest is the newest backup.
func (j *judge) stored(b *Backup, newest *state.Backup) {
	r := j.in.State.Repository(b.Repository)
	if r == nil {
		return
	}
	j.unread(r, newest)
	for i := range r.Backups {
		s := &r.Backups[i]
		switch {
		case s.Problem != nil && s.Problem.Code == diag.BackupNotSigned:
			j.find(NeedsHand, s.Problem.Code, "", fmt.Sprintf("Backup %s in repository %q is suspect: %s", s.ID, r.Name, words.Sentence(s.Problem.Text)), s.Problem.Remedy)
		case s.Problem != nil && s.Problem.Code == diag.BackupUnread:
		case s.Problem != nil:
			j.find(NeedsHand, cmp.Or(s.Problem.Code, diag.BackupDamaged), "", fmt.Sprintf("Backup %s in repository %q is damaged: %s", s.ID, r.Name, words.Sentence(s.Problem.Text)), s.Problem.Remedy)
		case s.Backup != b.Name || s.Kind != state.KindRegular:
			continue
		case len(s.Suspect) > 0:
			severity, remedy := NeedsHand, "Inspect it: requeen backup show "+s.ID+". If it failed a drill, make a new backup: requeen apply -backup. If you emptied the swarm on purpose, confirm that once: requeen apply -backup "+cmdline.Approve(diag.SuspectBackup)
			if newest != nil && newest.TakenAt.After(s.TakenAt) {
				severity, remedy = Note, "To inspect it: requeen backup show "+s.ID
			}
			j.find(severity, diag.SuspectBackup, "", fmt.Sprintf("Backup %s in repository %q is suspect: %s", s.ID, r.Name, words.Sentence(s.Suspect[0])), remedy)
		}
		if s.Backup == b.Name {
			b.Stored++
			if s.Problem != nil || len(s.Suspect) > 0 {
				b.NoUse++
			}
		}
	}
}

// unread tells of the backups of which the storage does not give the manifests now. Where
// all are older than the newest of a block, as in cold storage, nothing hangs on them.
func (j *judge) unread(r *state.Repository, newest *state.Backup) {
	var first *state.Backup
	count := 0
	for i := range r.Backups {
		s := &r.Backups[i]
		if s.Problem == nil || s.Problem.Code != diag.BackupUnread {
			continue
		}
		if count++; first == nil || s.TakenAt.After(first.TakenAt) {
			first = s
		}
	}
	if first == nil {
		return
	}
	severity, which := CannotTell, "Backup "+first.ID
	if newest != nil && newest.TakenAt.After(first.TakenAt) {
		severity = Note
	}
	if count > 1 {
		which = fmt.Sprintf("%d backups (the newest is %s)", count, first.ID)
	}
	j.find(severity, diag.BackupUnread, "", fmt.Sprintf("%s in repository %q can't be read now: %s", which, r.Name, words.Sentence(first.Problem.Text)), first.Problem.Remedy)
}

func (j *judge) backup(f plan.Freshness, b Backup) {
	switch {
	case !f.Looked:
		j.add(Finding{Severity: CannotTell, Code: diag.RepositoryUnusable, Text: f.Reason, Remedy: f.Remedy,
			because: cluster.Cause{Of: cluster.StorageProblem, Name: b.Repository}})
		return
	case f.Unsure:
		j.find(CannotTell, diag.FreshnessUnknown, "", fmt.Sprintf("Backup %q: %s", b.Name, f.Reason), f.Remedy)
	case f.Due:
		due := Finding{Severity: NeedsHand, Text: fmt.Sprintf("Backup %q is overdue: %s.", b.Name, f.Reason), Remedy: "To make one now: requeen apply"}
		if isRecent := f.Newest != nil && j.in.Now.Sub(f.Newest.TakenAt) < f.Block.MaxAge; isRecent && len(f.Lacks) > 0 {
			due.Text = fmt.Sprintf("Backup %q lacks a copy: %s.", b.Name, f.Reason)
		}
		due.explains.dueBackupBlock = b.Name
		for _, u := range j.plan.Unmet {
			if u.About == f.About {
				due.explains = rootCause{}
				due.Code, due.Text, due.Remedy, due.because = u.Code, fmt.Sprintf("Backup %q is overdue, but can't be made now. %s", b.Name, u.Reason), u.Remedy, u.Because
			}
		}
		j.add(due)
	}
	if f.Newest == nil || f.Newest.PlainStored {
		return
	}
	switch age := j.in.Now.Sub(b.OpenedAt); {
	case b.OpenedAt.IsZero():
		j.find(NeedsHand, diag.NeverOpened, "", fmt.Sprintf("Backup %q has never been test-decrypted. Check that you still have the key.", b.Name), "Set identity in the repository block, then: requeen backup verify latest")
	case age > j.in.Thresholds.OpenedAge:
		j.find(NeedsHand, diag.NeverOpened, "", fmt.Sprintf("Backup %q was last test-decrypted %s (limit %s). Check that you still have the key.", b.Name, ago(j.in.Now, b.OpenedAt), words.ShortSpan(j.in.Thresholds.OpenedAge)), "To test it: requeen backup verify latest")
	}
}
