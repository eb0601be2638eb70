package status

import (
	"slices"

	"github.com/requeen/requeen/internal/rules/verdict"
)

// checkProtection computes whether the backups protect each application, stores that in the report, and adds findings
// for the flaws and data changes.
func (j *judge) checkProtection() {
	v := verdict.Judge(verdict.Input{Cluster: j.cluster, Needs: j.needs, Now: j.in.Now})
	for _, n := range j.needs {
		for _, c := range v.DatedChanges(n.Block.Name) {
			var about *noteTopic
			if c.Removed != "" {
				about = removedApplications.about(c.Removed)
			} else if isRecent := c.At.After(j.in.Now.AddDate(0, 0, -3)); !isRecent {
				about = earlierChanges.about()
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
		// These kinds are skipped, because the findings on backup blocks, unprotected sources and services cover them
		// in more detail.
		if !slices.Contains([]verdict.Kind{verdict.Overdue, verdict.NewApplication, verdict.NotIncluded, verdict.Away}, f.Kind) {
			j.add(Finding{
				Severity: severity, Code: f.Code, Node: f.Node, Text: f.Text() + ".", Remedy: f.Remedy(), because: f.Because,
			})
		}
	}
}
