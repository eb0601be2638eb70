package backup

import (
	"context"

	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
)

// restoreAdviceRewriter returns a function that rewrites a message by replacing the restore commands that the planner
// would refuse. inventory is an observation that includes the hosts' data, or nil. If it is nil, the hosts are
// contacted only to confirm a refusal, because they show whether a node was renamed or its data has moved.
func (s *Commands) restoreAdviceRewriter(ctx context.Context, inventory *state.State) func(message string) string {
	newChecker := func(st *state.State) *advice.RestoreCommandChecker {
		return advice.NewCheckerForAfterRun(plan.Input{Config: s.Config(), State: st, Now: s.Now().UTC()})
	}
	var offline *advice.RestoreCommandChecker
	return func(message string) string {
		if hasNoNodes := s.Config() == nil || len(s.Config().Nodes) == 0; hasNoNodes || s.AsOf != "" {
			return message
		}
		if inventory != nil {
			return newChecker(inventory).ReplaceRefusedCommands(message)
		}
		if offline == nil {
			repositories := s.planner.Observer.ObserveRepositories(ctx)
			offline = newChecker(&state.State{Cluster: s.Config().Cluster.Name, Repositories: repositories})
		}
		if offline.ReplaceRefusedCommands(message) == message {
			return message
		}
		if s.Open() == nil {
			inventory, _ = s.planner.Observer.Observe(ctx, observe.Options{Storage: true})
		}
		if inventory == nil { // the hosts could not be observed, so the refusal stands
			return offline.ReplaceRefusedCommands(message)
		}
		return newChecker(inventory).ReplaceRefusedCommands(message)
	}
}
