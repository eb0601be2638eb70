package view

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

// judgedText is a backup that a step removes or leaves, with the reason.
func judgedText(j plan.Judged) string {
	return fmt.Sprintf("%s, taken %s: %s", j.ID, stamp(j.TakenAt), j.Why())
}

// fewBackups are shown one by one, each with all of its reason.
const fewBackups = 5

// pruned writes which backups a step removes, and which stay.
func (s Screen) pruned(list *plan.Prune) {
	if list == nil {
		return
	}
	place := map[string]int{} // of each backup among all of them, by time
	for i, j := range slices.SortedFunc(slices.Values(slices.Concat(list.Remove, list.Keep)), func(a, b plan.Judged) int {
		return cmp.Or(a.TakenAt.Compare(b.TakenAt), cmp.Compare(a.ID, b.ID))
	}) {
		place[j.ID] = i
	}
	s.judged("Deleted:", list.Remove, place)
	if s.Compact {
		s.paragraph("      ", words.Count(len(list.Keep), "backup stays", "backups stay"))
		return
	}
	s.judged("Kept:", list.Keep, place)
	if s.Reasons != "" && max(len(list.Remove), len(list.Keep)) > fewBackups {
		s.paragraph("      ", "To see the reason for each backup: "+s.Reasons)
	}
}

// judged writes backups that all go or all stay. Of many, those that follow each other and have the same
// reason take a line: no backup between the two that it names does otherwise.
func (s Screen) judged(title string, list []plan.Judged, place map[string]int) {
	s.printf("      %s\n", s.paint(bold, title))
	if len(list) <= fewBackups {
		for _, j := range list {
			s.hanging("        ", judgedText(j))
		}
		return
	}
	for first := 0; first < len(list); {
		last, why := first, list[first].Short()
		for last+1 < len(list) && list[last+1].Short() == why && abs(place[list[last+1].ID]-place[list[last].ID]) == 1 {
			last++
		}
		text := list[first].ID
		if last > first {
			text = fmt.Sprintf("%s to %s (%d)", list[first].ID, list[last].ID, last-first+1)
		}
		if why != "" {
			text += ": " + why
		}
		s.hanging("        ", text)
		first = last + 1
	}
}

func abs(n int) int { return max(n, -n) }

// pruned are the backups that go, and then those that stay.
func (m *markdown) pruned(p *plan.Plan) {
	var gone, kept []entry
	for _, s := range p.Steps {
		if s.Prune == nil {
			continue
		}
		for _, j := range s.Prune.Remove {
			gone = append(gone, entry{fmt.Sprintf("- step %d, %s: %s\n", s.ID, code(s.Backup+" in "+s.Repository), prose(judgedText(j), 600)), 0})
		}
		for _, j := range s.Prune.Keep {
			kept = append(kept, entry{fmt.Sprintf("- %s: %s\n", code(s.Backup+" in "+s.Repository), prose(judgedText(j), 600)), 0})
		}
	}
	m.folded(fmt.Sprintf("Backups that are deleted (%d)", len(gone)), gone, "backups that are deleted")
	m.folded(fmt.Sprintf("Backups that stay (%d)", len(kept)), kept, "backups that stay")
}

// pruned are a step's backups for the page.
func (step *pageStep) pruned(list *plan.Prune) {
	if list == nil {
		return
	}
	for _, j := range list.Remove {
		step.Gone = append(step.Gone, plain(judgedText(j)))
	}
	for _, j := range list.Keep {
		step.Kept = append(step.Kept, plain(judgedText(j)))
	}
}
