package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// MergedFindings returns the report's findings for display, split into problems and notes, with related findings merged into
// one, and consequences listed under their cause. If all is set, findings are merged only if they differ in nothing but
// their node.
func (r *Report) MergedFindings(all bool) (problems, notes []Finding) {
	run := r.activeRunLock()
	shown := lists.Filter(r.Findings, func(f Finding) bool {
		isMinor := f.Code == diag.SingleManager || f.Code == diag.IdentityOnNode && r.Verdict == Attention
		isDetail := f.isDetail || f.Severity == Note && isMinor
		return !f.IsRedundant && (all || !isDetail)
	})
	var consequences map[rootCause][]Finding
	if !all {
		shown, consequences = splitConsequences(shown)
	}
	for _, group := range words.GroupBy(shown, func(f Finding) string {
		switch {
		case !all && f.isCausedByActiveRun(run):
			return "run"
		case !all && f.data != nil:
			return fmt.Sprint("data ", f.data.IsLeftBehind, f.Remedy)
		case !all && f.Severity == Note && f.topic != nil:
			return string(f.topic.kind)
		}
		return fmt.Sprint(f.Severity, "\n", f.Code, "\n",
			words.MaskNodeInMessage(f.Text, f.Node), "\n", words.MaskNodeInMessage(f.Remedy, f.Node))
	}) {
		f := group[0] // the most severe finding
		switch {
		case !all && f.isCausedByActiveRun(run) && f.Severity == Note:
			text := fmt.Sprintf("A run has been in progress for %s (%s).",
				words.ShortSpan(r.ObservedAt.Sub(run.CreatedAt)), run.Owner)
			f = Finding{Severity: Note, Text: text}
		case !all && f.isCausedByActiveRun(run):
		case !all && f.data != nil:
			f.Text = summarizeSetAsideDirectories(group)
		case !all && f.Severity == Note && f.topic != nil:
			f = collapseNotes(group)
		default:
			f.Text = words.AppendSameForNodesSentence(f.Text,
				words.NodeNamesExceptFirst(group, func(f Finding) string { return f.Node }))
		}
		var results []Finding
		for _, cause := range group {
			results = append(results, consequences[cause.explains]...)
		}
		if f = f.withConsequences(results); f.Severity == Note {
			notes = append(notes, f)
		} else {
			problems = append(problems, f)
		}
	}
	return problems, notes
}

// activeRunLock returns the lock of the run in progress, or nil if there is none. A run on this machine holds no cluster
// lock at its start and end, so the lock is then made up from its journal.
func (r *Report) activeRunLock() *state.Lock {
	if here := lists.FindPointer(r.Unfinished, func(u *Run) bool { return u.Running }); here != nil && r.Lock == nil {
		return &state.Lock{Owner: "on this machine", Run: here.Digest, CreatedAt: here.BeganAt}
	}
	return r.Lock
}

// isCausedByActiveRun reports whether the finding is only a side effect of the given run in progress. run may be nil.
func (f Finding) isCausedByActiveRun(run *state.Lock) bool {
	if run == nil {
		return false
	}
	const review = time.Hour // a restore gets its ID when it is planned, before its run begins
	isRestoring := f.data != nil && !f.data.Superseded && run.CreatedAt.Sub(lineage.EpochStart(f.data.Restore)) < review
	isRunning := f.Severity == Note && (f.Code == diag.RunInProgress || f.Code == diag.UnfinishedRun)
	return isRestoring || isRunning || f.lock != nil && f.lock.Run == run.Run
}

// summarizeSetAsideDirectories returns one summary for findings about directories that were set aside for the same
// reason.
func summarizeSetAsideDirectories(group []Finding) string {
	var bytes int64
	for _, f := range group {
		bytes += f.data.Bytes
	}
	a := group[0].data
	text := "Restores set aside " + words.Count(len(group), "directory", "directories")
	if a.IsLeftBehind {
		text = "requeen set aside " + words.Count(len(group), "directory", "directories")
	}
	if isMeasured := !slices.ContainsFunc(group, func(f Finding) bool { return f.data.Bytes == 0 }); isMeasured {
		text += " (" + words.RoundSize(bytes) + ")"
	}
	text += " on " + words.Few(lists.SortedUnique(lists.Map(group, func(f Finding) string { return f.Node })), maxListedNames)
	switch {
	case a.Superseded && a.IsLeftBehind:
		return text + " with data that services have left behind. These may hold writes that no backup has."
	case a.Superseded:
		return text + " that may be in no backup."
	case a.Superfluous && !a.IsLeftBehind:
		return text + " with data that was downloaded but never used."
	default:
		return text + ": " + a.Why + "."
	}
}

// Headline returns the one-line summary of the report, which counts the problems that MergedFindings returned. Without problems,
// the summary names the most serious caveat. isClear is true if there is neither a problem nor a caveat.
func (r *Report) Headline(problems []Finding) (text string, isClear bool) {
	certain := lists.Count(problems, func(f Finding) bool { return f.Severity == NeedsHand })
	open := len(problems) - certain
	failed := lists.Filter(r.Protection, func(a verdict.Application) bool { return a.Drills.HasFailed })
	found := words.Count(certain, "problem", "problems")
	unknown := words.Count(open, "thing", "things") + " could not be checked"
	switch {
	case certain > 0 && open > 0:
		return found + ", and " + unknown, false
	case certain > 0:
		return found, false
	case open > 0:
		return "No problems found, but " + unknown, false
	case len(r.Troubles) > 0:
		return "No problems found, but " + document.TroubleWords(r.Troubles), false
	case slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Code == diag.SourcesDamaged }):
		return "The newest backup is good, but earlier backups are damaged", false
	case len(failed) > 0:
		names := lists.Map(failed, func(a verdict.Application) string { return a.Name })
		return "The last drill of " + words.Few(names, maxListedNames) + " failed", false
	case dataCoverageCaveat(r.Applications) != "":
		return "No problems found, but " + dataCoverageCaveat(r.Applications), false
	}
	return "No problems found", true
}

// dataCoverageCaveat returns the caveat about application data that must accompany "No problems found", or "" if there
// is none.
func dataCoverageCaveat(a *Applications) string {
	switch {
	case a == nil:
	case len(a.Unprotected) > 0:
		return "some application data is not backed up"
	case len(a.Pending) > 0:
		return "some application data is not backed up yet"
	case len(a.NotChecked) > 0:
		return "the application data on some nodes was not checked"
	case len(a.Unused) > 0:
		return "some data in the last backup is no longer in use"
	}
	return ""
}
