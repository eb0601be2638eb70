package status

import (
	"slices"

	"github.com/requeen/requeen/internal/rules/verdict"
)

// protection takes over the verdict, with a finding for each flaw.
func (j *judge) protection() {
	v := verdict.Judge(verdict.Input{Cluster: j.cluster, Needs: j.needs, Now: j.in.Now})
	for _, n := range j.needs {
		for _, c := range v.DatedChanges(n.Block.Name) {
			var about *topic
			if c.Removed != "" {
				about = removedApplications.of(c.Removed)
			} else if isRecent := c.At.After(j.in.Now.AddDate(0, 0, -3)); !isRecent {
				about = earlierChanges.of()
			}
			j.note(about, c.Code, "", c.Text, c.Remedy)
		}
	}
	j.r.Protection, j.flaws = v.Applications, v.Flaws
	for _, f := range v.Flaws {
		severity := NeedsHand
		if f.IsNotice {
			severity = Note
		}
		// The findings on the backup block, on the sources in no backup and on the services say the same, with their remedies or sizes.
		if !slices.Contains([]verdict.Kind{verdict.Overdue, verdict.New, verdict.Untaken, verdict.Away}, f.Kind) {
			j.add(Finding{Severity: severity, Code: f.Code, Node: f.Node, Text: f.Text() + ".", Remedy: f.Remedy(), because: f.Because})
		}
	}
}
