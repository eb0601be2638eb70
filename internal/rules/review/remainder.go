package review

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// Progress lists the IDs of the steps that a run has begun, and of those that have ended.
type Progress struct{ Tried, Done []int }

// CompareRemainder returns a sentence for each effect of a new plan that the approval of an interrupted one does not
// cover. The new plan may lack the steps that were begun. It may not replace anything a second time, or on another
// machine.
func CompareRemainder(interrupted *document.Plan, progress Progress, current *document.Plan) []string {
	reviewed, now := Of(interrupted), Of(current)
	for _, s := range interrupted.Steps {
		change, isDone := changeOf(s), slices.Contains(progress.Done, s.ID)
		isUsedUp := isDone && s.Replaces()
		isMade := (isDone || slices.Contains(progress.Tried, s.ID)) && !slices.Contains(now.Changes, change)
		if isUsedUp || isMade {
			reviewed.Changes = without(reviewed.Changes, []Change{change})
		}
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
