package review

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// CompareRemainder returns a sentence for each effect of the current plan that the approval of an interrupted plan does
// not cover. done lists the IDs of the interrupted plan's completed steps. The current plan may omit or repeat those
// steps, but it may not overwrite anything a second time, or act on a different machine.
func CompareRemainder(interrupted *document.Plan, done []int, current *document.Plan) []string {
	reviewed, now := EffectsOf(interrupted), EffectsOf(current)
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
	if hasCluster && !current.Recovery.MakesCluster() { // The remaining steps represent the rest of the recovery.
		isOther := func(c Change) bool { return c.Text != recoveryChangeText }
		reviewed.Changes, now.Changes = lists.Filter(reviewed.Changes, isOther), lists.Filter(now.Changes, isOther)
	}
	differences := DescribeUnapprovedEffects(reviewed, now)
	for _, backup := range without(now.Deletions, reviewed.Deletions) {
		differences = append(differences, "The plan now deletes the backup "+backup+".")
	}
	for _, h := range current.Fingerprint.Hosts {
		was := lists.Find(interrupted.Fingerprint.Hosts, func(o document.HostPrint) bool { return o.Name == h.Name })
		if was.Name != "" && was.MachineID != h.MachineID {
			differences = append(differences, h.Name+" is now a different machine.")
		}
	}
	return differences
}
