package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// These limits keep a notification readable on a phone. "requeen status" shows the rest.
const (
	maxTitleBytes  = 200 // bytes
	maxLineBytes   = 400
	maxListedFlaws = 3
)

// TitleAndBody returns the title and the body lines of the notification for a backup run. New flaws, new warnings and solved
// problems come first, followed by a few flaws that were reported earlier.
func (n Notification) TitleAndBody() (title string, lines []string) {
	add := func(flaws []Flaw) {
		for _, f := range flaws {
			text := truncateToSentences(f.Text(), f)
			if title == "" {
				if title, text = splitSentence(text); len(title) > maxTitleBytes {
					title, text = shortTitle(f), truncateToSentences(f.Text(), f)
				}
			}
			lines = slices.Concat(lines, []string{text, n.lastGoodBackupLine(f)}, remedyLines(f.Remedy()))
		}
	}
	add(n.Flaws[:n.newFlawCount])
	for _, w := range n.OneTimeWarnings {
		if title == "" {
			title, w.Text = splitSentence(w.Text)
		}
		lines = append(append(lines, w.Text), remedyLines(w.Remedy)...)
	}
	damage := lists.FindPointer(n.Report.Flaws, func(f *Flaw) bool { return f.Kind == OldDamage && f.BackupBlockName == n.Block })
	ended := lists.AppendIfAbsent(nil, lists.Map(n.EndedProblems, func(t Trouble) string { return t.Text })...)
	for _, text := range ended {
		lasts := damage != nil && slices.ContainsFunc(n.EndedProblems, func(t Trouble) bool {
			return t.Text == text && t.isDamage
		})
		if first, _ := splitSentence(text); len(first) <= maxLineBytes && !lasts {
			lines = append(lines, "Solved: "+words.Sentence(first))
		}
	}
	if title == "" && len(n.Flaws) > 0 && len(n.applicationsProtectedAgain()) > 0 {
		title = n.successTitle() + ", but other problems remain"
	}
	shown := max(n.newFlawCount, min(len(n.Flaws), maxListedFlaws))
	add(n.Flaws[n.newFlawCount:shown])
	if more := len(n.Flaws) - shown; more > 0 {
		var names []string
		for _, f := range n.Flaws[shown:] {
			names = lists.AppendIfAbsent(names, f.Applications...)
		}
		text := "And " + words.Count(more, "earlier problem", "earlier problems")
		if len(names) > 0 {
			text += ", affecting " + words.Few(names, 2*maxListedNames)
		}
		lines = append(lines, text+": requeen status")
	}
	if title == "" {
		if title = n.successTitle(); damage != nil {
			title += ", but earlier backups are still damaged"
			lines = append(lines, damage.Text()+".", damage.Remedy())
		}
	}
	lines = append(lines, fmt.Sprintf("Cluster %s, backup %s.", n.Cluster, n.Block))
	return diag.Hide(title), lists.Map(slices.DeleteFunc(lines, func(line string) bool { return line == "" }), diag.Hide)
}

// remedyLines splits a remedy into lines, with each command on a line of its own.
func remedyLines(remedy string) (lines []string) {
	for remedy != "" {
		before, command, after := words.CutSuggestedCommand(remedy)
		lines, remedy = append(lines, cmp.Or(words.Capital(before), "Next:"), command), after
	}
	return lines
}

func (n Notification) successTitle() string {
	if again := n.applicationsProtectedAgain(); len(again) > 0 {
		return words.Few(again, maxListedNames) + " " + words.Plural(len(again), "is", "are") + " protected again"
	}
	if len(n.EndedProblems) > 0 {
		return fmt.Sprintf("%s: backup %s is good again", n.Cluster, n.Block)
	}
	return fmt.Sprintf("%s: backup %s is good", n.Cluster, n.Block)
}

// lastGoodBackupLine returns the notification line with the age of the last good backup of a flaw's applications, or ""
// for a flaw of a repository.
func (n Notification) lastGoodBackupLine(f Flaw) string {
	at := cmp.Or(f.lastGoodCopyAt, n.Report.EarliestRestorePoint(f.Applications))
	switch {
	case f.State == "":
		return ""
	case len(f.Applications) == 0 || n.Report.unreadableBlocks[n.Block]:
		at = n.NextHistory.LastGood
	}
	if at.IsZero() {
		return "Last good backup: none with all " + words.Plural(max(len(f.Applications), 1), "its", "their") + " data."
	}
	return "Last good backup: " + words.Span(max(n.Now.Sub(at), 0).Round(time.Second)) + " ago."
}

// shortTitle returns a short title for a flaw whose first sentence is too long to be one.
func shortTitle(f Flaw) string {
	if f.State == "" {
		return "Backup " + f.BackupBlockName + " needs attention"
	}
	return f.AffectedApplicationsClause()
}

// splitSentence returns the first sentence of a text without its period, and the remaining sentences.
func splitSentence(text string) (first, rest string) {
	first, rest, _ = strings.Cut(text, ". ")
	return words.Clause(first), rest
}

// truncateToSentences shortens a flaw's text to the whole sentences that fit in maxLineBytes bytes. If even the first
// sentence is too long, it returns the flaw's headline instead.
func truncateToSentences(text string, f Flaw) string {
	for len(text) > maxLineBytes {
		at := strings.LastIndex(text, ". ")
		if at < 0 {
			return shortTitle(f) + ". The cause is in the output of the run."
		}
		text = text[:at]
	}
	return words.Clause(text) + "."
}
