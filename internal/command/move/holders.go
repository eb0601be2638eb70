package move

import (
	"context"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
)

// releaseHolders removes the holders from some nodes once one side has the applications for good. The stages of a move
// leave them, because a return needs the volumes of the old side.
func (c *cutOver) releaseHolders(ctx context.Context, side *clusterView, nodes []string) {
	st, err := side.observe(ctx)
	if err != nil {
		side.Warn("Containers requeen-holder-* stay until the next run", err)
		return
	}
	var swarm state.Swarm
	if st.Swarm != nil {
		swarm.Services, swarm.Applications, swarm.Restores = st.Swarm.Services, st.Swarm.Applications, st.Swarm.Restores
	}
	scaler := effects.New(side.Effects()).Scaling
	for _, h := range hostsNamed(st, nodes) {
		if !answers(st, h.Name) {
			continue
		}
		owners, err := scaler.ListHolders(ctx, h.Name)
		if owners = lists.Filter(owners, func(o state.Holder) bool { return !swarm.KeepsStopped(o) }); len(owners) > 0 {
			err = scaler.ReleaseHolders(ctx, h.Name, owners)
		}
		if err != nil {
			side.Warn("Containers requeen-holder-* stay on "+h.Name+" until the next run", err)
		}
	}
}
