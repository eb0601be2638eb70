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
	"github.com/requeen/requeen/plan/document"
)

// BlockedService is a service that should be running but has no running task.
type BlockedService struct {
	Name  string      `json:"name"`  // the name of the service
	Lacks health.Lack `json:"lacks"` // the kind of thing that the service needs in order to run
	// Detail names the missing image or path, or says why no node fits. The field is absent if that is unknown.
	Detail string `json:"detail,omitempty"`
}

// checkServiceHealth adds findings for the services and containers that package health considers unhealthy or scaled to
// zero.
func (j *judge) checkServiceHealth() {
	if !j.cluster.Quorum.IsSwarmUsable() {
		return
	}
	findings := health.Judge(j.in.State, forecast.HealthExpectations(j.cluster))
	j.awaitedHosts = map[string]string{}
	for _, f := range health.SortBySeverity(lists.Filter(findings, document.IsTrouble)) {
		j.awaitedHosts[f.Name] = f.AwaitedHost
		t, severity := document.TroubleOf(f), Note
		if f.IsProblem(!j.in.Config.Cluster.LenientStatus) {
			severity, t.GiveUp = NeedsHand, f.GiveUp
		}
		if j.r.Troubles = append(j.r.Troubles, t); j.isReportedElsewhere(f) {
			continue
		}
		remedies := lists.Filter([]string{t.Remedy, t.IfDisposable, health.AcceptProblemAdvice(f.State, t.GiveUp)},
			func(way string) bool { return way != "" })
		finding := Finding{
			Severity: severity, Code: t.Code, service: &f,
			Text: strings.TrimSpace(f.Subject() + " " + t.Text + " " + f.Copies), Remedy: strings.Join(remedies, "\n"),
		}
		if !f.Fails() && f.State != health.WithoutData { // those need a decision of their own
			finding.follows.unavailableNodeName = f.AwaitedHost
		}
		j.add(finding)
	}
	if idle := lists.Filter(findings, func(f health.Finding) bool { return f.State == health.Idle }); len(idle) > 0 {
		names := words.Few(lists.Map(idle, health.Finding.Subject), maxListedNames)
		j.find(Note, "", "", fmt.Sprintf("%s %s 0 replicas.", names, words.Plural(len(idle), "has", "have")), "")
	}
	for _, f := range findings {
		if j.r.Applications != nil && f.Lack != "" && f.Running == 0 {
			j.r.Applications.Blocked = append(j.r.Applications.Blocked, BlockedService{f.Name, f.Lack, f.Lacking})
		}
	}
}

// isReportedElsewhere reports whether a service's problem is already reported, with a better remedy, as a suspect copy
// or an unmet goal.
func (j *judge) isReportedElsewhere(f health.Finding) bool {
	if f.State == health.WithoutData {
		hasOtherCopy := slices.ContainsFunc(j.cluster.Homes.All().OfService(f.Name), func(h cluster.Home) bool {
			return len(h.MisplacedHosts)+len(h.ConflictingCopies) > 0
		})
		return f.DirectoryFault.LacksBackedUpData() && !hasOtherCopy && verdict.AreAllSourcesSuspect(j.flaws, f.Data)
	}
	waitsForExcludedData := func(r *cluster.PendingRestore) bool {
		return r.HasOnlyExcludedSources() && slices.Contains(r.Waiting, f.Name)
	}
	if f.State == health.Stopped && j.hasExcludedDataGoal() &&
		slices.ContainsFunc(cluster.PendingRestores(j.in.State), waitsForExcludedData) {
		return true
	}
	isItsGoal := func(u cluster.Unmet) bool {
		return u.Code == diag.ServiceWaits && f.Name != "" && u.About.Subject == f.Name
	}
	return slices.ContainsFunc(j.plan.Unmet, isItsGoal)
}

// hasExcludedDataGoal reports whether the plan says that workloads wait for excluded data, and how to end that.
func (j *judge) hasExcludedDataGoal() bool {
	return slices.ContainsFunc(j.plan.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.ExcludedDataMissing })
}
