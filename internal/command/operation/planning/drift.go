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
		drift.Differs = append(drift.Differs, plan.Unmet{Code: diag.ScheduleDiffers, About: cluster.Goal{Value: goal},
			Node: node, Reason: reason, Remedy: "To install the declared settings: requeen apply"}.Worded())
	}
	value := func(parts []string) string { return cmp.Or(strings.Join(parts, ", "), "none") }
	for _, change := range planned.Protection {
		if !change.OldUnknown {
			add(fmt.Sprintf("backup %q has its declared %s", change.Backup, change.Setting), "",
				fmt.Sprintf("Applied: %s. Declared: %s.", value(change.Old), value(change.New)))
		}
	}
	for _, step := range planned.Steps {
		if step.Kind == plan.TakeSchedule {
			add(fmt.Sprintf("backup %q has its declared schedule", step.Schedule.Backup), step.Node, step.Reason)
		}
	}
	for _, b := range cfg.Backups {
		if problem := scheduleProblem(st, b); problem != "" {
			add(fmt.Sprintf("backup %q has its declared schedule", b.Name), b.Schedule.On, problem)
		}
	}
	return drift, nil
}

// scheduleProblem returns why a declared schedule does not run, or "". Another release on its host is no drift.
func scheduleProblem(st *state.State, b schema.Backup) string {
	if b.Schedule == nil {
		return ""
	}
	h := st.Host(b.Schedule.On)
	if h == nil || h.Looked != state.Present { // the report lists that host as not checked
		return ""
	}
	switch installed := h.Schedule(st.Cluster, b.Name); {
	case installed == nil:
		return "It is not installed on " + h.Name + "."
	case !installed.Sound():
		return "Its files on " + h.Name + " were changed, or its timer is not active."
	}
	return ""
}
