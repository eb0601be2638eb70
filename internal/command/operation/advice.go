package operation

import (
	"context"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
)

// RestoreChecker returns advice.Checker.Text for a command that reads only repositories. It contacts the hosts only to
// confirm a refusal, since they show whether a node was renamed, or its data have moved.
func (s *Session) RestoreChecker(ctx context.Context) func(message string) string {
	var offline *advice.Checker
	return func(message string) string {
		if readsOnlyRepositories := s.cfg == nil || len(s.cfg.Nodes) == 0; readsOnlyRepositories || s.AsOf != "" {
			return message
		}
		if s.inventoried != nil {
			return advice.ForLater(s.adviceInput(s.inventoried)).Text(message)
		}
		if offline == nil {
			st := &state.State{Cluster: s.cfg.Cluster.Name, Repositories: s.ObserveRepositories(ctx)}
			offline = advice.ForLater(s.adviceInput(st))
		}
		if offline.Text(message) == message {
			return message
		}
		if s.Open() == nil {
			_, _ = s.ObserveWith(ctx, observe.Options{Storage: true}) // without the hosts the refusal stands
		}
		if s.inventoried == nil {
			return offline.Text(message)
		}
		return advice.ForLater(s.adviceInput(s.inventoried)).Text(message)
	}
}

// checkedTasks returns hazards without the restores that the backups or the configuration rule out.
func (s *Session) checkedTasks(hazards []plan.Hazard) []plan.Hazard {
	if s.seen == nil || s.AsOf != "" {
		return hazards
	}
	return lists.Map(hazards, advice.ForLater(s.adviceInput(s.seen)).Hazard)
}

func (s *Session) adviceInput(st *state.State) plan.Input {
	return plan.Input{Config: s.cfg, State: st, Now: s.Now().UTC()}
}
