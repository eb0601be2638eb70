package view

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/plan"
)

// recovery writes what a plan brings back and on which evidence: the survivors
// with what choosing another would lose, and who can't be fenced.
func (s Screen) recovery(r *plan.Recovery) {
	if r == nil {
		return
	}
	text := recoveryText(r)
	if !s.Verbose { // the steps have the address
		text = strings.NewReplacer(epochText(r), "", " ("+r.Address+")", "").Replace(text)
	}
	s.labelled("", "Recovery:", text)
	if len(r.Survivors) > 0 {
		s.printf("%s\n", s.paint(bold, "Managers that are left:"))
		s.survivors(r.Survivors)
	}
	if len(r.Unfenced) > 0 {
		s.printf("%s\n", s.paint(bold, "Could not be stopped (may still be running):"))
	}
	for _, u := range r.Unfenced {
		s.hanging("  ", unfencedText(u))
	}
}

func recoveryText(r *plan.Recovery) string {
	var parts []string
	switch r.Rung {
	case plan.RungStart:
		if r.LosesFile {
			return "starts or unlocks what is there. A damaged file is set aside. ID " + r.ID + "."
		}
		return "starts or unlocks what is there. Nothing is replaced, nothing is lost. ID " + r.ID + "."
	case plan.RungGrow:
		return "lets managers join the running swarm again. ID " + r.ID + "."
	case plan.RungForce:
		parts = append(parts, fmt.Sprintf("builds a new cluster from %s (%s)", r.Node, r.Address))
	case plan.RungRestore:
		parts = append(parts, fmt.Sprintf("restores backup %s from %q on %s (%s)", r.Backup, r.Repository, r.Node, r.Address))
	}
	if r.Autolock {
		parts = append(parts, "turns auto-lock on again at the end")
	}
	if r.FreshIdentity {
		parts = append(parts, "gives it a new node ID, because the backup is from another host")
	}
	text := strings.Join(parts, ", ") + epochText(r)
	if !r.Expires.IsZero() {
		text += ". Valid until " + stamp(r.Expires) + ", for one run"
	}
	return text + "."
}

func epochText(r *plan.Recovery) string {
	text := ". New epoch: " + r.ID
	if r.ParentEpoch != "" && r.ParentEpoch != r.ID {
		text += " (before: " + r.ParentEpoch + ")"
	}
	return text
}

// survivors are a line each where that fits, else what is lost goes below.
func (s Screen) survivors(list []plan.Survivor) {
	width := 0
	for _, v := range list {
		width = max(width, len([]rune(v.Node)))
	}
	for _, v := range list {
		at := fmt.Sprintf("term %d, index %d, commit %d", v.Term, v.Index, v.Commit)
		word := s.paint(green, "chosen")
		if !v.Chosen {
			word = "with this one you would lose " + v.Loses
		}
		name := fmt.Sprintf("%-*s", width, v.Node)
		if line := "  " + name + "  " + at + "; " + word; v.Chosen || s.Width < 20 || len([]rune(line)) <= s.Width {
			s.printf("  %s  %s; %s\n", s.paint(bold, name), at, word)
			continue
		}
		s.printf("  %s  %s\n", s.paint(bold, name), at)
		s.paragraph("      ", word)
	}
}
