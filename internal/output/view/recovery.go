package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

func recoveryText(r *document.Recovery) string {
	var parts []string
	switch r.Rung {
	case document.RungStart:
		if r.LosesFile {
			return "starts or unlocks the existing managers. A damaged file is set aside. ID " + r.ID + "."
		}
		return "starts or unlocks the existing managers. Nothing is replaced or lost. ID " + r.ID + "."
	case document.RungGrow:
		return "lets managers join the running swarm again. ID " + r.ID + "."
	case document.RungForce:
		parts = append(parts, fmt.Sprintf("builds a new cluster from %s (%s)", r.Node, r.Address))
	case document.RungRestore:
		parts = append(parts, fmt.Sprintf("restores backup %s from repository %q on %s (%s)", r.Backup, r.Repository,
			r.Node, r.Address))
	}
	if r.Autolock {
		parts = append(parts, "turns auto-lock on again at the end")
	}
	if r.FreshIdentity {
		parts = append(parts, "gives the manager a new node ID, because the backup is from another host")
	}
	return strings.Join(parts, ", ") + epochText(r) + "."
}

func epochText(r *document.Recovery) string {
	text := ". New epoch: " + r.ID
	if r.ParentEpoch != "" && r.ParentEpoch != r.ID {
		text += " (before: " + r.ParentEpoch + ")"
	}
	return text
}

func recoveryDetails(r *document.Recovery) layout.Block {
	if r == nil {
		return nil
	}
	endings := lists.Map(r.Containers, func(c document.Ending) layout.Row { return layout.Row{Cells: []string{endingText(c)}} })
	return layout.UntitledSection(layout.Paragraph{Label: "Recovery", Text: recoveryText(r)}, titled("Containers that stop", layout.Table{Rows: endings}))
}

// survivors compares the managers from which a new cluster could be made.
func (v planView) survivors() layout.Block {
	isInHazard := slices.ContainsFunc(v.Hazards, func(h document.Hazard) bool { return h.Code == diag.StateReplaced })
	if v.Recovery == nil || isInHazard && !v.isVerbose {
		return nil
	}
	return titled("Surviving managers", layout.Table{Rows: lists.Map(v.Recovery.Survivors, func(s document.Survivor) layout.Row {
		choice := "chosen"
		if !s.Chosen {
			choice = "with this one you would lose " + s.Loses
		}
		return layout.Row{Cells: []string{s.Node, fmt.Sprintf("term %d, index %d, commit %d", s.Term, s.Index, s.Commit), choice}}
	})})
}

// unfenced returns the managers that may still run, except those that a hazard names.
func (v planView) unfenced() (diff layout.Diff) {
	for _, u := range cmp.Or(v.Recovery, &document.Recovery{}).Unfenced {
		namesIt := func(h document.Hazard) bool {
			return h.Code == diag.ManagerUnfenced && names(h.Text, cmp.Or(u.Node, u.Address))
		}
		if v.isVerbose || !slices.ContainsFunc(v.Hazards, namesIt) {
			diff = append(diff, changeOf(layout.Alert, "", "Could not be stopped, and may still be running: "+unfencedText(u)+"."))
		}
	}
	return diff
}

// unfencedText names who can't be fenced. The step that makes the new cluster says that it is probed again.
func unfencedText(u document.Unfenced) string {
	name, said := u.Node, ""
	if name == "" {
		name = "not in the configuration"
	}
	if u.Acknowledged {
		said = ", listed in assume_dead"
	}
	return fmt.Sprintf("%s (%s)%s", name, u.Address, said)
}

// endingText says how a container ends.
func endingText(c document.Ending) string {
	name := cmp.Or(c.Name, c.Container[:min(12, len(c.Container))])
	text := fmt.Sprintf("container %s on %s is %s", name, c.Node, c.Fate)
	if c.Restarts {
		text += "; the swarm starts its service's tasks again"
	}
	if n := len(c.AnonymousVolumes); n > 0 {
		text += ", with " + words.Count(n, "anonymous volume", "anonymous volumes")
	}
	return text
}
