package simulator

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/plan/document"
)

// exclusionEvents leave a service's data out of an apply or a restore. That gives up none of its writes.
var exclusionEvents = []event{
	{usage: "leave-out apply|swarm|application|missing SERVICE", weight: 4, run: (*Run).leaveOut,
		requires: func(r *Run, a arguments) bool { return r.isCovered(a.service) && len(a.service.backedUp) > 0 }},
	{usage: "give-up SERVICE", weight: 2, run: func(r *Run, a arguments) { r.apply(acceptFlag + a.service.source()) },
		requires: func(r *Run, a arguments) bool {
			return a.service.wasLeftOut && r.isDown(a.service) && r.manager() != nil
		}},
}

func (r *Run) leaveOut(a arguments) {
	flags := map[string][]string{
		"swarm":       {"-restore=latest"},
		"application": {"-restore=latest", "-only=application." + a.service.name},
		"missing":     {"-restore=latest", "-only=missing"},
	}[a.words[0]]
	r.apply(append(flags, "-exclude="+a.service.source())...)
}

// checkExclusionGivesNothingUp checks that a plan which excludes a service's data has not started the service on an
// empty copy, and that latest still has the data. before are the tasks from before the plan.
func (r *Run) checkExclusionGivesNothingUp(p *savedPlan, s *service, before []Task, approvals []string) {
	if !slices.Contains(strings.Split(flagValue(p.flags, "-exclude="), ","), s.source()) {
		return
	}
	s.wasLeftOut = true
	isApproved := acceptsDataOf(approvals, s) || slices.Contains(document.CodesNeedingApproval(p.Plan), diag.DataLeftBehind)
	if isApproved || !r.isCovered(s) || len(s.backedUp) == 0 {
		return
	}
	r.checkLatestHas(s, s.backedUp)
	hadTask := slices.ContainsFunc(before, func(t Task) bool { return t.Service == s.name })
	isEmpty := func(t Task) bool { return len(t.writes()) == 0 }
	isMissing := len(without(s.backedUp, r.storedWrites())) > 0 // else a restored constraint may lead away from it
	if isMissing && !hadTask && len(p.Steps) > 0 && slices.ContainsFunc(r.tasksOf(s), isEmpty) {
		r.report(FalseSuccess, s, "excluded", "-exclude has let "+s.name+" start without its data")
	}
}
