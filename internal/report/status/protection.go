package status

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/rules/verdict"
)

// checkProtection computes whether the backups protect each application, stores that in the report, and adds findings
// for the flaws and data changes.
func (j *judge) checkProtection() {
	v := verdict.Judge(verdict.Input{Cluster: j.cluster, Needs: j.needs, Now: j.in.Now})
	for _, n := range j.needs {
		for _, c := range v.DatedDataLossWarnings(n.Block.Name) {
			j.noteDataChange(c)
		}
	}
	j.r.Protection, j.flaws = v.Applications, v.Flaws
	for _, f := range v.Flaws {
		severity := NeedsHand
		if f.RaisesNoAlarm {
			severity = Note
		}
		// These kinds are skipped, because the findings on backup blocks, unprotected sources and services cover them
		// in more detail.
		skippedKinds := []verdict.FlawKind{verdict.Overdue, verdict.NewApplication, verdict.NotIncluded, verdict.Misplaced}
		isUnmetGoal := f.Code == diag.ExcludedDataMissing && j.hasExcludedDataGoal()
		if !slices.Contains(skippedKinds, f.Kind) && !isUnmetGoal {
			j.add(Finding{
				Severity: severity, Code: f.Code, Node: f.Node, Text: f.Text() + ".",
				Remedy: f.Remedy(), because: f.ObservedCause,
				follows: j.rootCauseOfFlaw(f),
			})
		}
	}
}

// separateChangeNoteDays is how long a data change keeps its own note.
const separateChangeNoteDays = 3

// noteDataChange adds the note on a possibly intended loss of data. Older notes are merged. The note on a removed
// application ends by itself, because that is nearly always intended, and only "status -all" still shows it.
func (j *judge) noteDataChange(c verdict.DataLossWarning) {
	f := Finding{Severity: Note, Code: c.Code, Text: c.Text, Remedy: c.Remedy}
	recentUntil := c.DetectedAt.AddDate(0, 0, separateChangeNoteDays)
	switch isRecent := j.in.Now.Before(recentUntil); {
	case c.RemovedApplication != "":
		f.topic, f.isDetail = removedApplicationsSummary.topicAbout(c.RemovedApplication), !isRecent
		if isRecent {
			f.Text += " If you removed it on purpose, do nothing: this note ends on " + recentUntil.Format(time.DateOnly) + "."
		}
	case !isRecent:
		f.topic = earlierDataChangesSummary.topicAbout()
	}
	j.add(f)
}
