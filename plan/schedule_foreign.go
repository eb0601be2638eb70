package plan

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
)

// addScheduleStep adds a step that installs or removes a schedule. If the schedule that is there
// protects something that this configuration does not, the step needs an approval.
func (p *planner) addScheduleStep(n *cluster.Node, s Step) {
	why := p.foreignSchedule(n.Host.Schedule(p.cluster.Declared.Cluster.Name, s.Schedule.Backup))
	if why == "" {
		p.add(n, s)
		return
	}
	verb := "replaces"
	if s.Kind == TakeSchedule {
		verb = "removes"
	}
	s.Risk = Destructive
	p.hazard(diag.ScheduleForeign, p.add(n, s), n.Declared.Name, "The schedule of backup %q on %s %s. This plan %s that schedule", s.Schedule.Backup, n.Declared.Name, why, verb)
}

// foreignSchedule says why an installed schedule may be another configuration's, or returns "". have may be nil.
func (p *planner) foreignSchedule(have *state.HostSchedule) string {
	if have == nil {
		return ""
	}
	cfg := p.cluster.Declared
	b := cfg.Backup(have.Backup)
	isItsRepository := func(name string) bool {
		r := cfg.Repository(name)
		return r != nil && r.Location() == have.StoresIn
	}
	switch {
	case b == nil:
		return "has no backup block in this configuration"
	case have.StoresIn == "" || slices.ContainsFunc(b.Places(), isItsRepository):
		return ""
	}
	return fmt.Sprintf("stores in %s, and this configuration does not", have.StoresIn)
}
