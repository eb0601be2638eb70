package review

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// CompareRemainder returns a sentence for each effect of a new plan that the approval of an interrupted one does not
// cover. done lists the IDs of the steps that have ended. The new plan may lack or repeat those, but it may not replace
// anything a second time, or on another machine.
func CompareRemainder(interrupted *document.Plan, done []int, current *document.Plan) []string {
	reviewed, now := Of(interrupted), Of(current)
	for _, s := range interrupted.Steps {
		change := changeOf(s)
		isRepeated := !s.Replaces() && slices.Contains(now.Changes, change)
		if slices.Contains(done, s.ID) && !isRepeated {
			reviewed.Changes = without(reviewed.Changes, []Change{change})
		}
	}
	hasCluster := slices.ContainsFunc(interrupted.Steps, func(s document.Step) bool {
		return s.Kind == document.Init && slices.Contains(done, s.ID)
	})
	if hasCluster && !current.Recovery.MakesCluster() { // the remaining steps stand for the rest of the recovery
		isOther := func(c Change) bool { return c.Text != recoveryText }
		reviewed.Changes, now.Changes = lists.Filter(reviewed.Changes, isOther), lists.Filter(now.Changes, isOther)
	}
	differences := Compare(reviewed, now)
	for _, backup := range without(now.Deletions, reviewed.Deletions) {
		differences = append(differences, "The plan now deletes the backup "+backup+".")
	}
	for _, h := range current.Fingerprint.Hosts {
		was := lists.Find(interrupted.Fingerprint.Hosts, func(o document.HostPrint) bool { return o.Name == h.Name })
		if was.Name != "" && was.MachineID != h.MachineID {
			differences = append(differences, h.Name+" is another machine now.")
		}
	}
	return differences
}
