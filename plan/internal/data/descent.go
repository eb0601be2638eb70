package data

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

// descendsFromCopy reports whether the manifests show that the later copy of a source descends from the earlier copy.
// The later copy must have all database instances of the earlier one or, if there are none, four fifths of its sampled
// files.
func descendsFromCopy(later, earlier *state.BackupData) bool {
	if len(earlier.Instances) > 0 {
		isGone := func(i state.Instance) bool { return !slices.Contains(later.Instances, i) }
		return !slices.ContainsFunc(earlier.Instances, isGone)
	}
	if later.Lasting == nil || earlier.Lasting == nil {
		return false
	}
	compared := earlier.Lasting.Sample.TruncatedToRangeOf(later.Lasting.Sample)
	return compared.Len() > 0 && later.Lasting.Sample.Lacking(compared)*5 <= compared.Len()
}

// hasDataOf reports whether a later copy of a source has the files and rows of an earlier one, as after a restore.
func hasDataOf(later, earlier *state.BackupData) bool {
	lacksRows := func(was state.Contents) bool {
		now := later.ContentsLike(was)
		return now == nil || len(verdict.FindRowDrops(was, *now)) > 0
	}
	isUncounted := len(earlier.Instances) > 0 && len(earlier.Contents) == 0
	return descendsFromCopy(later, earlier) && !isUncounted && !slices.ContainsFunc(earlier.Contents, lacksRows)
}

// repairedCopy returns the backup after a suspect one whose copy of a source has all data from before the loss again, or
// nil. Unlike the backup before the loss, it also has the writes since the repair.
func (p *Planner) repairedCopy(suspect, beforeLoss *state.Backup, id string) *lineage.Candidate {
	isRepaired := func(b *state.Backup) bool {
		return b.TakenAt.After(suspect.TakenAt) && b.Holds(id) && hasDataOf(b.Source(id), beforeLoss.Source(id))
	}
	if !beforeLoss.Holds(id) {
		return nil
	}
	return p.finder.Choose(restorepoint.Of(restorepoint.ByID(id), restorepoint.Protection).OnlyFit().In(isRepaired)).Candidate()
}
