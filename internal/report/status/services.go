package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// BlockedService is a service that is to run and has no running task.
type BlockedService struct {
	Name  string      `json:"name"`  // of the service
	Lacks health.Lack `json:"lacks"` // what keeps it from running
	// Detail is the image, the path, or why no node fits; absent where that is not known.
	Detail string `json:"detail,omitempty"`
}

// services reports the judge's findings on the services and containers.
func (j *judge) services() {
	if !j.cluster.Quorum.IsSwarmUsable() {
		return
	}
	findings := health.Judge(j.in.State, forecast.Expected(j.cluster))
	for _, f := range health.Worst(lists.Filter(findings, document.IsTrouble)) {
		t, severity := document.TroubleOf(f), Note
		if f.IsProblem(j.in.Config.Cluster.StrictStatus) {
			severity, t.GiveUp = NeedsHand, f.GiveUp
		}
		if j.r.Troubles = append(j.r.Troubles, t); j.isToldElsewhere(f) {
			continue
		}
		ways := lists.Filter([]string{t.Remedy, t.IfDisposable, health.GivingUp(f.State, t.GiveUp)}, func(way string) bool { return way != "" })
		j.find(severity, t.Code, "", strings.TrimSpace(f.Subject()+" "+t.Text+" "+f.Copies), strings.Join(ways, "\n"))
	}
	if idle := lists.Filter(findings, func(f health.Finding) bool { return f.State == health.Idle }); len(idle) > 0 {
		j.find(Note, "", "", fmt.Sprintf("%s %s 0 replicas.", words.Few(lists.Map(idle, health.Finding.Subject), mostNamed), words.Plural(len(idle), "has", "have")), "")
	}
	for _, f := range findings {
		if j.r.Applications != nil && f.Lack != "" && f.Running == 0 {
			j.r.Applications.Blocked = append(j.r.Applications.Blocked, BlockedService{f.Name, f.Lack, f.Lacking})
		}
	}
}

// isToldElsewhere reports whether a suspect copy or an unmet goal has a service's trouble, with a better remedy.
func (j *judge) isToldElsewhere(f health.Finding) bool {
	if f.State == health.WithoutData {
		hasOtherCopy := slices.ContainsFunc(j.cluster.Homes.All().OfService(f.Name), func(h cluster.Home) bool { return len(h.Away)+len(h.Left) > 0 })
		return f.DirectoryFault == state.DirectoryReplaced && !hasOtherCopy && verdict.AreSuspect(j.flaws, f.Data)
	}
	isItsGoal := func(u plan.Unmet) bool {
		return u.Code == diag.ServiceWaits && f.Name != "" && u.About.Subject == f.Name
	}
	return slices.ContainsFunc(j.plan.Unmet, isItsGoal)
}
