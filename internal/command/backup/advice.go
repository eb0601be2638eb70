package backup

import (
	"context"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
)

// hasCommitsAfter reports whether stored WAL continues a database in a backup's source.
func (s *Commands) hasCommitsAfter(ctx context.Context, b *state.Backup, sourceID string) bool {
	if s.Config() == nil || !cluster.StoresWAL(s.Config()) {
		return false
	}
	stored := &state.State{Cluster: s.Config().Cluster.Name, Repositories: s.planner.Observer.ObserveRepositoriesWithWAL(ctx)}
	return cluster.Join(s.Config(), stored).History.HasCommitsAfter(b, sourceID)
}

// restoreAdvisor returns the advisor for the restores that a command offers. inventory is an observation that includes
// the hosts' data, or nil. If it is nil, the hosts are contacted only to confirm a refusal, because they show whether a
// node was renamed or its data has moved.
func (s *Commands) restoreAdvisor(ctx context.Context, inventory *state.State) cmdline.Advisor {
	newChecker := func(st *state.State) *advice.Checker {
		return advice.NewCheckerForAfterRun(plan.Input{Config: s.Config(), State: st, Now: s.Now().UTC()})
	}
	var offline *advice.Checker
	return func(r cmdline.Restore) string {
		if hasNoNodes := s.Config() == nil || len(s.Config().Nodes) == 0; hasNoNodes || s.AsOf != "" {
			return ""
		}
		if inventory != nil {
			return newChecker(inventory).Refusal(r)
		}
		if offline == nil {
			repositories := s.planner.Observer.ObserveRepositories(ctx)
			offline = newChecker(&state.State{Cluster: s.Config().Cluster.Name, Repositories: repositories})
		}
		if offline.Refusal(r) == "" {
			return ""
		}
		if s.Open() == nil {
			inventory, _ = s.planner.Observer.Observe(ctx, observe.Options{Storage: true})
		}
		if inventory == nil { // the hosts could not be observed, so the refusal stands
			return offline.Refusal(r)
		}
		return newChecker(inventory).Refusal(r)
	}
}
