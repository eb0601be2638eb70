package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// fewBackups is how many deleted backups are listed singly.
const fewBackups = 5

// deletedBackups returns the diff of a prune step. Many backups become ranges, in which no backup is kept.
func deletedBackups(step document.Step) (diff layout.Diff) {
	list := step.Prune.Remove
	continues := func(a, b document.Judged) bool {
		isBetween := func(k document.Judged) bool { return !k.TakenAt.Before(a.TakenAt) && !k.TakenAt.After(b.TakenAt) }
		return len(list) > fewBackups && a.Short() == b.Short() && !slices.ContainsFunc(step.Prune.Keep, isBetween)
	}
	for first, last := 0, 0; first < len(list); first = last + 1 {
		for last = first; last+1 < len(list) && continues(list[last], list[last+1]); {
			last++
		}
		subject := "backup " + list[first].ID
		if last > first {
			subject = fmt.Sprintf("backups %s to %s (%d)", list[first].ID, list[last].ID, last-first+1)
		}
		note := fmt.Sprintf("deleted from repository %q: %s", step.Repository, list[first].Short())
		diff = append(diff, changeOf(layout.Remove, subject, strings.TrimSuffix(note, ": ")))
	}
	return diff
}

// retention returns why each backup is deleted or kept, or else the command that shows it.
func (v planView) retention(prune *document.Prune) layout.Block {
	row := func(j document.Judged) layout.Row { return layout.Row{Cells: []string{j.ID, j.Why()}} }
	switch {
	case prune == nil:
	case v.isVerbose:
		return layout.UntitledSection(titled("Deleted", layout.Table{Rows: lists.Map(prune.Remove, row)}),
			titled("Kept", layout.Table{Rows: lists.Map(prune.Keep, row)}))
	case v.reasons != "" && !v.isCompact && max(len(prune.Remove), len(prune.Keep)) > fewBackups:
		return layout.Paragraph{Text: "To see the reason for each backup: " + v.reasons}
	}
	return nil
}
