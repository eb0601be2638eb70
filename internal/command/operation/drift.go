package operation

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

// findDrift compares the nodes, the backups and their installed schedules, retention and alerts with the configuration.
func (s *Session) findDrift(st *state.State, now time.Time) (*plan.Drift, error) {
	drift := plan.FindDrift(s.cfg, st, now)
	if st.Swarm == nil {
		return drift, nil
	}
	p, err := s.planned(st, now, Request{})
	if err != nil {
		return nil, err
	}
	add := func(goal, node, reason string) {
		drift.Differs = append(drift.Differs, plan.Unmet{Code: diag.ScheduleDiffers, About: cluster.Goal{Value: goal}, Node: node,
			Reason: reason, Remedy: "To install the declared settings: requeen apply"}.Worded())
	}
	value := func(parts []string) string { return cmp.Or(strings.Join(parts, ", "), "none") }
	for _, c := range p.Protection {
		if !c.OldUnknown {
			add(fmt.Sprintf("backup %q has its declared %s", c.Backup, c.Setting), "",
				fmt.Sprintf("Applied: %s. Declared: %s.", value(c.Old), value(c.New)))
		}
	}
	for _, step := range p.Steps {
		if step.Kind == plan.TakeSchedule {
			add(fmt.Sprintf("backup %q has its declared schedule", step.Schedule.Backup), step.Node, step.Reason)
		}
	}
	for _, b := range s.cfg.Backups {
		if fault := scheduleFault(st, b); fault != "" {
			add(fmt.Sprintf("backup %q has its declared schedule", b.Name), b.Schedule.On, fault)
		}
	}
	return drift, nil
}

// scheduleFault says why a declared schedule does not run, or returns "". Another release on its host is no drift.
func scheduleFault(st *state.State, b schema.Backup) string {
	if b.Schedule == nil {
		return ""
	}
	h := st.Host(b.Schedule.On)
	if h == nil || h.Looked != state.Present { // it is listed as not checked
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
