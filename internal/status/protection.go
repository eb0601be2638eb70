package status

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/verdict"
)

// protection takes over the verdict, with a finding for each flaw.
func (j *judge) protection() {
	v := verdict.Judge(verdict.Input{Cluster: j.cluster, Needs: j.needs, Now: j.in.Now})
	for _, n := range j.needs {
		recent := v.ChangesSince(n.Block.Name, j.in.Now.AddDate(0, 0, -3))
		for _, w := range v.Changes(n.Block.Name) {
			isRecent := slices.ContainsFunc(recent, func(o state.Problem) bool { return o.Remedy == w.Remedy })
			j.add(Finding{Severity: Note, Code: w.Code, Text: w.Text, Remedy: w.Remedy, isOldChange: !isRecent})
		}
	}
	j.r.Protection, j.flaws = v.Applications, v.Flaws
	for _, f := range v.Flaws {
		severity := NeedsHand
		if f.IsNotice {
			severity = Note
		}
		// The findings on the backup block and on the sources in no backup say the same, with the plan's remedy or the sizes.
		if f.Kind != verdict.Overdue && f.Kind != verdict.New && f.Kind != verdict.Untaken {
			j.add(Finding{Severity: severity, Code: f.Code, Node: f.Node, Text: f.Text() + ".", Remedy: f.Remedy(), because: f.Because})
		}
	}
}
