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
		if step.Kind == plan.PutSchedule || step.Kind == plan.TakeSchedule {
			add(fmt.Sprintf("backup %q has its declared schedule", step.Schedule.Backup), step.Node, step.Reason)
		}
	}
	return drift, nil
}
