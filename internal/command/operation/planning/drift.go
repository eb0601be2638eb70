package planning

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// FindDrift compares the nodes, the backups and their installed schedules, retention and alerts with the configuration.
func (p *Planner) FindDrift(st *state.State, now time.Time) (*plan.Drift, error) {
	cfg := p.Workspace.Config()
	drift := plan.FindDrift(cfg, st, now)
	if st.Swarm == nil {
		return drift, nil
	}
	planned, err := p.newBuilder(Basis{}, Request{}).build(st, now)
	if err != nil {
		return nil, err
	}
	add := func(goal, node, reason string) {
		drift.Differs = append(drift.Differs, cluster.Unmet{Code: diag.ScheduleDiffers, About: cluster.Goal{Value: goal},
			Node: node, Reason: reason, Remedy: "To install the declared settings: requeen apply"}.Worded())
	}
	value := func(parts []string) string { return cmp.Or(strings.Join(parts, ", "), "none") }
	for _, change := range planned.Protection {
		if !change.OldUnknown {
			add(fmt.Sprintf("the %s of backup %q is as declared", change.Setting, change.Backup), "",
				fmt.Sprintf("The %s setting of backup %q differs from the configuration. Applied: %s. Declared: %s.",
					change.Setting, change.Backup, value(change.Old), value(change.New)))
		}
	}
	for _, step := range planned.Steps {
		if step.Kind == document.TakeSchedule {
			add(fmt.Sprintf("the schedule of backup %q is as declared", step.Schedule.Backup), step.Node, step.Reason)
		}
	}
	for _, b := range cfg.Backups {
		if problem := whyScheduleDoesNotRun(st, b); problem != "" {
			add(fmt.Sprintf("the schedule of backup %q is as declared", b.Name), b.Schedule.On, problem)
		}
	}
	return drift, nil
}

// whyScheduleDoesNotRun returns why a declared schedule does not run, or "". Another release on its host is no drift.
func whyScheduleDoesNotRun(st *state.State, b schema.Backup) string {
	if b.Schedule == nil {
		return ""
	}
	h := st.Host(b.Schedule.On)
	if h == nil || h.Looked != state.Present { // the report lists that host as not checked
		return ""
	}
	switch installed := h.Schedule(st.Cluster, b.Name); {
	case installed == nil:
		return fmt.Sprintf("The schedule of backup %q is not installed on %s.", b.Name, h.Name)
	case !installed.Sound():
		return fmt.Sprintf("The schedule of backup %q on %s has changed files, or an inactive timer.", b.Name, h.Name)
	}
	return ""
}
