package raftdir

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// Suspect gives the reasons why a new backup is suspect beside earlier ones
// (safety rule 16): an empty swarm made on old certificates has the same
// cluster ID, and must never pass as a fresh backup that prunes the good ones.
// No reason is the empty list. It is pure; earlier may be in any order.
//
// Only earlier backups of the same cluster ID count that were verified, are
// whole (no Problem) and not suspect themselves. An imported one counts for nothing: the
// swarm may have been restored by hand since, without what it holds. The reasons are:
//
//   - the cluster object has another creation time than in one of this epoch: a later one was
//     opened by somebody who knew which swarm is to go on;
//   - the epoch is one that they had left: a later epoch's backup is there
//     after one of this epoch, or names it as its parent, or has a name where
//     this one has none;
//   - within the same epoch (term, index) of the last entry is before that of one
//     of them, or its index before what that one knew to be committed; equal is no
//     regress, for an idle swarm writes nothing;
//   - against the newest of them by TakenAt: the swarm looks emptied (state.Objects.HasLostMostServicesAndObjects),
//     or node entries were 5 or more and are now less than a fifth.
//
// emptied tells that somebody has said that the swarm was emptied on purpose: then its
// counts are no reason, and later backups are measured by this one.
func Suspect(r state.RaftReport, earlier []state.Backup, emptied bool) []string {
	base := lists.Filter(earlier, func(b state.Backup) bool {
		return b.Raft.ClusterID == r.ClusterID && b.Verified != "" && b.Problem == nil && len(b.Suspect) == 0 && b.Kind != state.KindImported
	})
	if len(base) == 0 {
		return nil
	}
	checks := []func(state.RaftReport, []state.Backup) string{otherCreation, leftEpoch, regress}
	if !emptied {
		checks = append(checks, fewerObjects, fewerNodes)
	}
	var reasons []string
	for _, check := range checks {
		if reason := check(r, base); reason != "" {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

func otherCreation(r state.RaftReport, base []state.Backup) string {
	for _, b := range base {
		if was := b.Raft.ClusterCreated; b.Raft.Epoch == r.Epoch && !was.IsZero() && !was.Equal(r.ClusterCreated) {
			return fmt.Sprintf("the swarm was created at %s, in backup %s at %s: it is another swarm under the same ID",
				clock(r.ClusterCreated), b.ID, clock(was))
		}
	}
	return ""
}

func leftEpoch(r state.RaftReport, base []state.Backup) string {
	var was time.Time // when this epoch was first backed up
	for _, b := range base {
		if b.Raft.Epoch == r.Epoch && (was.IsZero() || b.TakenAt.Before(was)) {
			was = b.TakenAt
		}
	}
	parents := epochsBefore(r, base)
	for _, b := range base {
		if b.Raft.Epoch == r.Epoch || parents[b.Raft.Epoch] {
			continue
		}
		followed := !was.IsZero() && b.TakenAt.After(was)
		child := b.Raft.Epoch != "" && b.ParentEpoch == r.Epoch
		// The manifest keeps this text, and the people of both versions read it.
		const trial = "If one of the two is only a trial on other machines, move the trial's backups out of the repository, then make a new backup: requeen apply -backup"
		switch {
		case child || r.Epoch == "":
			return fmt.Sprintf("its epoch %s was left: backup %s is of the later epoch %s. %s", epochName(r.Epoch), b.ID, epochName(b.Raft.Epoch), trial)
		case followed:
			return fmt.Sprintf("there are two versions of the swarm: this backup is of the epoch %s, and backup %s is of the epoch %s. %s", epochName(r.Epoch), b.ID, epochName(b.Raft.Epoch), trial)
		}
	}
	return ""
}

// epochsBefore are those out of which a log's epoch came, as the log itself and the backups
// tell. None of them is a later one, whatever a clock said that was wrong: the time of a backup
// does not change any more. The first epoch has no name.
func epochsBefore(r state.RaftReport, base []state.Backup) map[string]bool {
	if r.Epoch == "" {
		return nil
	}
	parent := map[string]string{}
	for _, b := range base {
		parent[b.Raft.Epoch] = b.ParentEpoch
	}
	list := map[string]bool{"": true}
	for epoch := r.ParentEpoch; !list[epoch] && epoch != r.Epoch; epoch = parent[epoch] {
		list[epoch] = true
	}
	return list
}

func regress(r state.RaftReport, base []state.Backup) string {
	var highest *state.Backup
	for i := range base {
		b := &base[i]
		if b.Raft.Epoch != r.Epoch || !wentBack(r, b.Raft) {
			continue
		}
		if highest == nil || before(highest.Raft, b.Raft) || !before(b.Raft, highest.Raft) && b.TakenAt.After(highest.TakenAt) {
			highest = b
		}
	}
	if highest == nil {
		return ""
	}
	return fmt.Sprintf("its log ends at term %d, index %d, that of backup %s at term %d, index %d: the swarm went back. "+
		"To bring back what that lost, and keep the applications' data as they are: %s. "+
		"To go on with what it has now, and have backups that count: %s, with the ID of this very backup",
		r.Term, r.Index, highest.ID, highest.Raft.Term, highest.Raft.Index,
		cmdline.PlanRestore(highest.ID, "swarm"), cmdline.PlanRestore(cmdline.AnyBackup, "swarm"))
}

// wentBack tells whether a log lacks what an earlier one of its epoch had for good. Managers that were
// put back to an older state elect a leader in a new term, which may be above every one before: what was
// committed tells it then, for that is never taken back.
func wentBack(r, earlier state.RaftReport) bool {
	return before(r, earlier) || r.Index < earlier.Commit
}

// before orders two logs of one epoch.
func before(a, b state.RaftReport) bool {
	if a.Term != b.Term {
		return a.Term < b.Term
	}
	return a.Index < b.Index
}

func fewerObjects(r state.RaftReport, base []state.Backup) string {
	b := newest(base)
	if !r.Objects.HasLostMostServicesAndObjects(b.Raft.Objects) {
		return ""
	}
	services := words.Count(r.Objects.Services, "service", "services")
	return fmt.Sprintf(state.ObjectCountSuspicionPrefix+"%s, backup %s held %d", services, b.ID, b.Raft.Objects.Services)
}

func fewerNodes(r state.RaftReport, base []state.Backup) string {
	b := newest(base)
	if was, is := b.Raft.Objects.Nodes, r.Objects.Nodes; state.HasCountFallenBelowFifth(was, is) {
		return fmt.Sprintf(state.ObjectCountSuspicionPrefix+"%s, backup %s held %d", words.Count(is, "node", "nodes"), b.ID, was)
	}
	return ""
}

func newest(base []state.Backup) state.Backup {
	return slices.MaxFunc(base, func(a, b state.Backup) int { return a.TakenAt.Compare(b.TakenAt) })
}

func clock(t time.Time) string {
	if t.IsZero() {
		return "an unknown time"
	}
	return t.UTC().Format(time.RFC3339)
}

func epochName(e string) string {
	if e == "" {
		return "without a name"
	}
	return e
}
