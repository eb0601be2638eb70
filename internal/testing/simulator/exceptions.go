package simulator

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// Exception permits what an invariant would otherwise report.
type Exception struct {
	Name      string
	Invariant Invariant
	Reason    string
	applies   func(*Run, breach) bool
}

// breach is a violation that an exception may permit. Each invariant sets the fields that it knows.
type breach struct {
	service *service
	// alarm is the output of the command that has failed, and plan the plan that this command has applied.
	alarm string
	plan  *savedPlan
	// stopped is the task that a command has stopped.
	stopped Task
}

// Exceptions are all permitted exceptions to the invariants. README.md has the same table.
var Exceptions = []Exception{
	{"not-backed-up", FalseSuccess, "No backup block covers the data, so requeen promises nothing about them.",
		func(r *Run, b breach) bool { return !r.isCovered(b.service) }},
	{"not-yet-seen", FalseSuccess, "No successful `apply` or backup has met the service yet.",
		func(_ *Run, b breach) bool { return !b.service.isKnown }},
	{"copy-is-off", FalseSuccess, "The only unreported writes are on a host that is switched off.", isSecondCopyOff},
	{"mirror-hides-writes", FalseSuccess, "In a mirrored directory, only the service's container proves a write, and that is gone.",
		isHiddenByMirror},
	{"first-mirror", FalseAlarm, "A first mirror looks like a brief failover. RQ188 may ask until it is approved once.",
		func(_ *Run, b breach) bool { return b.service.mirror.mayAlarm() && b.hasCode(diag.DataLeftBehind) }},
	{"announced-outcome", FalseAlarm, "The plan of a restore has said that the backup's definition leaves the service down or without its data.",
		isAnnouncedOutcome},
	{"choice-not-backed-up", FalseAlarm, "A recovery may ask again which of two copies counts, since its backup may predate the answer.",
		func(_ *Run, b breach) bool {
			return b.isRecovery() && b.hasCode(diag.DataLeftBehind) && (b.service.wasMovedByHand || b.service.hasNewApproval)
		}},
	{"deployed-afresh", FalseAlarm, "Until its first backup, a service that was deployed afresh can only be compared with its predecessor.",
		func(r *Run, b breach) bool {
			return b.service.isAfresh && len(b.service.backedUp) == 0 && (b.isRecovery() || r.event == "migrate-disk")
		}},
	{"backup-stops-manager", Surprise, "In the configurations `minimal` and `swarm-only`, each backup stops a manager's engine.",
		func(r *Run, b breach) bool {
			return (r.usesDefaults || !r.backsUpData) && r.host(b.stopped.Host).isManager
		}},
	{"moved-by-hand", StaleAdvice, "requeen can't verify that a copy which was made by hand is complete.",
		func(_ *Run, b breach) bool { return b.service.wasMovedByHand }},
}

// isPermitted reports whether an exception to an invariant applies.
func (r *Run) isPermitted(invariant Invariant, b breach) bool {
	e := lists.Find(Exceptions, func(e Exception) bool { return e.Invariant == invariant && e.applies(r, b) })
	if e.Name != "" {
		r.log("permitted: " + e.Name + " of " + b.service.name)
		r.Permitted = lists.AppendIfAbsent(r.Permitted, e.Name)
	}
	return e.Name != ""
}

// isAlarmPermitted reports whether an exception permits the alarm of a command for any service. The plan may be nil.
func (r *Run) isAlarmPermitted(alarm string, p *savedPlan) bool {
	return slices.ContainsFunc(r.services, func(s *service) bool {
		return mentions(alarm, s.name) && r.isPermitted(FalseAlarm, breach{service: s, alarm: alarm, plan: p})
	})
}

func (b breach) hasCode(code string) bool { return strings.Contains(b.alarm, code) }
func (b breach) isRecovery() bool         { return b.plan != nil && b.plan.Recovery != nil }

func isSecondCopyOff(r *Run, b breach) bool {
	isAnyOff := slices.ContainsFunc(r.hosts, func(h *host) bool { return h.isOff })
	return isAnyOff && r.causeOfProblem(b.service) == unreportedCopy && len(intersection(b.service.diverged, r.storedWrites())) == 0
}

func isHiddenByMirror(r *Run, b breach) bool {
	s := b.service
	hasContainer := func(t Task) bool { return r.backend.Docker(t.Host, "container", "inspect", t.ID) == nil }
	provesWrite := func(write string) bool { return r.host(s.writers[write].Host) != nil && hasContainer(s.writers[write]) }
	return s.mirror != notMirrored && r.causeOfProblem(s) == unreportedCopy && !slices.ContainsFunc(s.diverged, provesWrite)
}

// isAnnouncedOutcome permits no outcome that the plan could have avoided, by a constraint or by the data that it restores.
func isAnnouncedOutcome(r *Run, b breach) bool {
	if b.plan == nil || r.event != "restore" && !b.isRecovery() {
		return false
	}
	s := b.service
	switch f := forecastOf(b.plan.Plan, s); f.Outcome {
	case document.WithoutData:
		hasNoChoice := !f.MayKeepData || s.replicas > 1
		return r.event == "restore" && hasNoChoice && (!replacesData(b.plan.Plan, s) || hasHazard(b.plan.Plan, diag.ReadElsewhere, s))
	case document.Waits:
		return true
	default:
		return f.Outcome.IsTrouble() && len(f.Before) == 0 && len(r.tasksOf(s)) == 0
	}
}
