package move

import (
	"context"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
)

// removeVolumeHolderContainers removes the containers that protect volumes from pruning (holders) from the named nodes, once it
// is final where the applications run. The stages of a move keep the holders, because a return needs the volumes on the
// old nodes. On the view's other nodes it removes only the holders of restores, since a stage also loads images onto
// nodes that do not move.
func (c *cutOverRun) removeVolumeHolderContainers(ctx context.Context, m *state.Move, view *clusterView, nodes []string) {
	st, err := view.observe(ctx)
	if err != nil {
		view.Warn("The requeen-holder-* containers stay until the next run", err)
		return
	}
	var swarm state.Swarm
	if st.Swarm != nil {
		swarm.Services = st.Swarm.Services
		swarm.Applications = st.Swarm.Applications
		swarm.Restores = st.Swarm.Restores
	}
	scaler := effects.New(view.EffectsOptions()).Scaling
	for _, h := range st.Hosts {
		if !didDockerAnswer(st, h.Name) {
			continue
		}
		isUnneeded := func(o state.PlaceholderContainerOwner) bool {
			isMoved := m.Whole || m.ReplacesNodes() || slices.ContainsFunc(m.Services, func(s state.MovedService) bool {
				return s.Name == o.TemporarilyStoppedService
			})
			if !isMoved && st.NodeNeedsHolder(h.Name, o) {
				return false
			}
			return (slices.Contains(nodes, h.Name) || o.RestoreID != "") && !swarm.RecordsOwnerAsStopped(o)
		}
		owners, err := scaler.ListHolders(ctx, h.Name)
		if owners = lists.Filter(owners, isUnneeded); len(owners) > 0 {
			err = scaler.ReleaseHolders(ctx, h.Name, owners)
		}
		if err != nil {
			view.Warn("The requeen-holder-* containers stay on "+h.Name+" until the next run", err)
		}
	}
}
